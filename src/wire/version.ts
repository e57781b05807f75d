/** Identifies this build. The version number is set only in package.json. */
import manifest from '../../package.json' with { type: 'json' };

export const VERSION: string = manifest.version;

/** Defined by tools/bundle.ts. */
declare const PICKET_COMMIT: string | undefined;

/** Undefined when running from source, and empty if the sources of the bundle had no known commit. */
export const BUNDLED_COMMIT: string | undefined =
  typeof PICKET_COMMIT === 'string' ? PICKET_COMMIT : undefined;
