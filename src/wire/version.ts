/** The version for `--version`, clustat and the API. A test verifies that it matches package.json. */
export const VERSION = '0.1.0';

/** Defined by tools/bundle.ts. */
declare const PICKET_COMMIT: string | undefined;

/** Undefined when running from source, and empty if the bundle was not built from a clone. */
export const BUNDLED_COMMIT: string | undefined =
  typeof PICKET_COMMIT === 'string' ? PICKET_COMMIT : undefined;
