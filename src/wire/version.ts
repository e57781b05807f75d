/** The version for `--version`, clustat and the API. A test verifies that it matches package.json. */
export const VERSION = '0.1.0';
