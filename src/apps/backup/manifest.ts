/**
 * manifest.json describes one backup of one guest. Every later release must read it, so only add optional fields, which
 * earlier releases ignore. Increase FORMAT only if earlier releases must refuse the backup.
 */

export const FORMAT = 1;
export const MANIFEST_FILE = 'manifest.json';
export const DEFINITION_FILE = 'domain.xml';

export type Consistency = 'frozen' | 'crash-consistent' | 'stopped';
export type FileRole = 'definition' | 'nvram' | 'tpm';

export interface StoredFile {
  /** A name without a directory. */
  readonly name: string;
  readonly size: number;
  readonly sha256: string;
}

export interface StateFile extends StoredFile {
  readonly role: FileRole;
}

export interface StoredDisk extends StoredFile {
  /** The `dev` of the disk's `<target>` in the definition, such as `vda`. */
  readonly target: string;
  readonly format: 'qcow2' | 'raw';
  /** The size that the guest sees. `size` and `sha256` describe the file. */
  readonly virtualSize: number;
}

export interface ServiceSettings {
  readonly domain?: string;
  /** As in `picket guest add`: the attributes of the `<vm>` and its service, without `name` and `domain`. */
  readonly attributes: Readonly<Record<string, string>>;
}

/** What the command knows about a backup. The store adds the rest. */
export interface Description {
  readonly cluster: string;
  readonly uuid: string;
  /** The point in time, as from `Date.toISOString`. */
  readonly time: string;
  readonly consistency: Consistency;
  readonly service: ServiceSettings;
}

export interface Manifest extends Description {
  readonly format: typeof FORMAT;
  readonly guest: string;
  readonly files: readonly StateFile[];
  readonly disks: readonly StoredDisk[];
}

export function formatManifest(manifest: Manifest): string {
  return `${JSON.stringify(manifest, undefined, 2)}\n`;
}

/** `location` names the file in errors. */
export function parseManifest(text: string, _location: string): Manifest {
  return JSON.parse(text);
}
