/**
 * manifest.json describes one backup of one guest. Every later release must read it, so only add optional fields, which
 * earlier releases ignore. Add a format only if earlier releases must refuse the backup.
 */
import * as v from 'valibot';
import { checksum } from '#src/base/checksum.ts';
import { errorMessage, HostError } from '#src/base/ports.ts';
import { oneLine, shortened } from '#src/base/safe-text.ts';
import { fail } from '../storage/node.ts';

export const FORMAT = 1;
/** Only a backup with a parent has this format, so version 0.2.0 still restores every full backup. */
export const INCREMENTAL_FORMAT = 2;
export const MANIFEST_FILE = 'manifest.json';
export const DEFINITION_FILE = 'domain.xml';
export const CONFIG_FILE = 'cluster.xml';
export const CHECKSUM_FILE = 'SHA256SUMS';
/** The limit for the files other than disks, which are read into memory. The UEFI variables of an ARM guest take 64 MiB. */
export const LARGEST_STATE_FILE: number = 128 << 20;
export const USE_ANOTHER = 'Use another backup, or another copy of this one';
/** The code of an error which proves that a backup is damaged, and not merely unavailable. */
export const DAMAGED = 'EBADMSG';

const CONSISTENCIES = ['frozen', 'crash-consistent', 'stopped'] as const;
const ROLES = ['definition', 'nvram', 'tpm'] as const;

export type Consistency = (typeof CONSISTENCIES)[number];
export type FileRole = (typeof ROLES)[number];

export type Manifest = Readonly<v.InferOutput<typeof schema>>;
/** The part of the manifest that the command provides. The store adds the rest. */
export type Description = Omit<Manifest, 'format' | 'parent' | 'guest' | 'files' | 'disks' | 'config'>;
export type ParentReference = NonNullable<Manifest['parent']>;
export type ServiceSettings = Manifest['service'];
export type StateFile = Manifest['files'][number];
export type StoredDisk = Manifest['disks'][number];
export type StoredFile = Pick<StateFile, 'name' | 'size' | 'sha256'>;

/** Such a name is neither a path nor an option, and `sha256sum` does not escape it. */
const PLAIN_NAME = /^\w[\w.-]{0,127}$/;

const matching = (pattern: RegExp, rule: string) => v.message(v.pipe(v.string(), v.regex(pattern)), rule);
const oneOf = <const T extends string>(values: readonly T[]) =>
  v.picklist(values, `must be one of ${values.join(', ')}`);
const object = <E extends v.ObjectEntries>(entries: E) => v.object(entries, 'must be an object');
const list = <S extends v.GenericSchema>(item: S) => v.pipe(v.array(item, 'must be an array'), v.readonly());
const bytes = (least: number, most: number) =>
  v.message(
    v.pipe(v.number(), v.integer(), v.minValue(least), v.maxValue(most)),
    `must be a whole number from ${least} to ${most}`,
  );

const label = matching(/^\P{Cc}{1,256}$/u, 'must be a name of 1 to 256 printable characters');
const fileName = matching(PLAIN_NAME, 'must be a file name without a directory');
const sha256 = matching(/^[\da-f]{64}$/, 'must be 64 hexadecimal digits in lowercase');

const schema = object({
  format: v.picklist([FORMAT, INCREMENTAL_FORMAT], `must be ${FORMAT} or ${INCREMENTAL_FORMAT}`),
  /** The original name of the parent's directory, and its `tracking.id`. */
  parent: v.exactOptional(object({ name: fileName, id: label })),
  /** Present if this backup can be a parent. `id` also names QEMU's bitmaps, if any, and `sequence` counts such backups. */
  tracking: v.exactOptional(object({ id: label, sequence: bytes(0, Number.MAX_SAFE_INTEGER) })),
  cluster: label,
  /** Absent if the command or the coordinator had version 0.2.0. */
  clusterId: v.exactOptional(label),
  guest: v.pipe(label, v.excludes('/', 'must not contain a slash')),
  uuid: matching(/^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i, 'must be a UUID'),
  /** The point in time, as from `Date.toISOString`. */
  time: v.message(v.pipe(v.string(), v.check(isTime)), 'must be a time such as 2026-01-31T02:00:00.000Z'),
  consistency: oneOf(CONSISTENCIES),
  service: object({
    domain: v.exactOptional(matching(/^\P{Cc}*$/u, 'must be the name of a failover domain')),
    /** As in `picket guest add`: the attributes of the `<vm>` and its service, without `name` and `domain`. */
    attributes: v.pipe(
      // Valibot's record would also accept an array.
      v.custom<Record<string, string>>((value) => !Array.isArray(value), 'must be an object'),
      v.record(
        matching(/^[\p{L}_][\p{L}\d_.:-]*$/u, 'must be the name of an attribute'),
        v.string('must be a string'),
        'must be an object',
      ),
    ),
  }),
  files: list(object({ role: oneOf(ROLES), name: fileName, size: bytes(0, LARGEST_STATE_FILE), sha256 })),
  /** cluster.xml without its secrets. It is not in `files`, because version 0.2.0 refuses unknown roles. */
  config: v.exactOptional(object({ name: fileName, size: bytes(0, LARGEST_STATE_FILE), sha256 })),
  disks: list(
    object({
      /** The `dev` of the disk's `<target>` in the definition. */
      target: matching(/^[a-z]\w{1,31}$/, 'must be a device name such as vda'),
      format: oneOf(['qcow2', 'raw']),
      /** The size that the guest sees. `size` and `sha256` describe the file. */
      virtualSize: bytes(1, Number.MAX_SAFE_INTEGER),
      name: fileName,
      size: bytes(1, Number.MAX_SAFE_INTEGER),
      sha256,
      /** The modification time of an image that can become a backing file. */
      modified: v.exactOptional(label),
    }),
  ),
});

function isTime(text: string): boolean {
  return /^\d{4}-/.test(text) && new Date(text).toJSON() === text;
}

export function failDamaged(subject: string, problem: string): never {
  throw new HostError(DAMAGED, `${subject} is damaged: ${problem}. ${USE_ANOTHER}`);
}

/** Throws unless a store can use the name. */
export function stateFile(role: FileRole, name: string, data: Uint8Array): StateFile {
  if (!PLAIN_NAME.test(name) || isReserved(name))
    fail(`cannot store a file named ${quoted(name)} in a backup. Remove or rename that file`);
  return { role, name, size: data.length, sha256: checksum(data) };
}

export function configFile(data: Uint8Array): StoredFile {
  return { name: CONFIG_FILE, size: data.length, sha256: checksum(data) };
}

/** Returns the files other than disks. */
export function smallFiles({ files, config }: Manifest): readonly StoredFile[] {
  return config === undefined ? files : [...files, config];
}

function isReserved(text: string): boolean {
  return text === MANIFEST_FILE || text === CHECKSUM_FILE;
}

/**
 * Returns the checksum list and the manifest, which a store writes last and in this order. Throws if `parseManifest` would
 * refuse the result, so that the fault appears before the backup is needed.
 */
export function closingFiles(manifest: Manifest): ReadonlyMap<string, Buffer> {
  const checked = validate(manifest, (problem) => fail(`cannot write the backup's manifest: ${problem}`));
  const text = Buffer.from(`${JSON.stringify(checked, undefined, 2)}\n`);
  const listed = [...smallFiles(checked), ...checked.disks, { name: MANIFEST_FILE, sha256: checksum(text) }];
  const checksums = Buffer.from(listed.map((file) => `${file.sha256}  ${file.name}\n`).join(''));
  return new Map([
    [CHECKSUM_FILE, checksums],
    [MANIFEST_FILE, text],
  ]);
}

/** `location` names the file in errors. */
export function parseManifest(text: string, location: string): Manifest {
  const refuse = (problem: string): never => failDamaged(location, problem);
  if (text.trim() === '') refuse('the file is empty');
  let value: unknown;
  try {
    value = JSON.parse(text.replace(/^\uFEFF/, ''));
  } catch (error) {
    refuse(`it is not valid JSON (${shortened(oneLine(errorMessage(error)), 200)})`);
  }
  if (v.is(v.object({ format: v.pipe(v.number(), v.safeInteger(), v.gtValue(INCREMENTAL_FORMAT)) }), value))
    fail(
      `${location} has format ${value.format}, but this version of Picket reads only formats up to ${INCREMENTAL_FORMAT}. Upgrade Picket to the version that made the backup`,
    );
  return validate(value, refuse);
}

function validate(value: unknown, refuse: (problem: string) => never): Manifest {
  const result = v.safeParse(schema, value, { abortEarly: true });
  if (!result.success) return refuse(describe(result.issues[0]));
  const { format, parent, files, disks } = result.output;
  if ((format === INCREMENTAL_FORMAT) !== (parent !== undefined))
    refuse(parent === undefined ? '"parent" is missing' : `"parent" requires format ${INCREMENTAL_FORMAT}`);
  if (parent !== undefined && disks.some((disk) => disk.format !== 'qcow2'))
    refuse('the disks of an incremental backup must have the format qcow2');
  const names = [...smallFiles(result.output), ...disks].map((file) => file.name);
  const clash = names.find(isReserved) ?? repeated(names);
  if (clash !== undefined) refuse(`the file name ${clash} is used twice`);
  const target = repeated(disks.map((disk) => disk.target));
  if (target !== undefined) refuse(`"disks" lists ${target} twice`);
  const count = (role: FileRole): number => files.filter((file) => file.role === role).length;
  if (count('definition') !== 1) refuse('"files" must have exactly one entry with the role definition');
  if (count('nvram') > 1) refuse('"files" must have at most one entry with the role nvram');
  return result.output;
}

function repeated(values: readonly string[]): string | undefined {
  return values.toSorted().find((value, index, sorted) => value === sorted[index + 1]);
}

function describe({ path, input, message }: v.BaseIssue<unknown>): string {
  const keys = (path ?? []).map(({ key }) => (typeof key === 'number' ? `[${key}]` : `.${String(key)}`));
  const field = keys.length === 0 ? 'the content' : quoted(keys.join('').slice(1));
  return input === undefined ? `${field} is missing` : `${field} ${message}, but is ${quoted(input)}`;
}

function quoted(value: unknown): string {
  // A deeply nested value would overflow the stack.
  if (typeof value === 'object' && value !== null) return Array.isArray(value) ? 'an array' : 'an object';
  return shortened(oneLine(JSON.stringify(value)), 80);
}
