/** The daemon's configuration sources: cluster.xml, the last active version, and the stored history. */
import { chmod } from 'node:fs/promises';
import { checksum } from '#src/base/checksum.ts';
import { type Files, HostError, type Log } from '#src/base/ports.ts';
import { decodeText } from '#src/base/xml/decode.ts';
import { withVersion } from '#src/base/xml/version.ts';
import { type ConfigStore, createConfigStore } from '#src/cluster/base/config-store.ts';
import type { Configuration, ConfigurationSource, ReadFile } from '#src/cluster/base/configuration.ts';
import { configRecord } from '#src/cluster/ledger/config-record.ts';
import { toLedger } from '#src/membership/ledger.ts';
import type { DurableState } from '#src/membership/ledger-store.ts';
import { complete, parse, readAtStart } from './config-reader.ts';
import { SettingsError } from './settings.ts';

const OLD_CONFIG = '/etc/cluster/cluster.conf';
export const DEFAULT_CONFIG = '/etc/picket/cluster.xml';
/** Any version may contain passwords or secret URLs. */
const ONLY_OWNER = 0o600;

/**
 * `path` is the file, and `directory` stores the versions. The last active version takes precedence over a newer file,
 * which must be pushed first. Throws SettingsError if there is no usable configuration, and LaterFormatError if the
 * stored data was written by a newer version of Picket.
 */
export async function openConfiguration(
  files: Files,
  log: Log,
  path: string,
  directory: string,
  { records }: DurableState,
): Promise<ConfigurationSource> {
  const store = createConfigStore(files, directory, log);
  await store.open();
  const activeText = await storedVersion(store.get, configRecord(toLedger(records))?.digest);
  const file = await readFile(files, path, (text, name) =>
    readAtStart({ text, name, restore: { inForce: activeText?.text, isNew: false } }),
  );
  const first = activeText ?? file.configuration;
  if (first === undefined) throw new SettingsError(file.problems);
  if (file.hasSecrets === true) await restrict(files, log, path);
  await restrict(files, log, `${path}.old`);
  return {
    first,
    file,
    store,
    path,
    parse,
    complete: (text, name, current) => complete(text, name, current, true),
    withVersion,
    readFile: (activeText) => readFile(files, path, (text, name) => complete(text, name, activeText, false)),
    writeFile: (text) => writeFile(files, store, path, text),
  };
}

/** Removes the access of other users from a file that was written manually, or by an earlier release. Never rejects. */
async function restrict(files: Files, log: Log, path: string): Promise<void> {
  try {
    const { mode = 0 } = (await files.stat(path)) ?? {};
    if ((mode & 0o007) === 0) return;
    await chmod(path, mode & 0o770);
    log.info({ path }, 'removed the access of other users, because the file may contain secrets');
  } catch (error) {
    log.warn({ path, error }, 'cannot remove the access of other users');
  }
}

async function storedVersion(
  get: (digest: string) => Promise<string | undefined>,
  digest: string | undefined,
): Promise<Configuration | undefined> {
  const text = digest === undefined ? undefined : await get(digest);
  return text === undefined ? undefined : (await readAtStart({ text, name: 'cluster.xml' })).configuration;
}

/** Reads and validates cluster.xml. If the default file is missing, it falls back to cluster.conf. Never rejects. */
async function readFile(files: Files, path: string, read: ConfigurationSource['parse']): Promise<ReadFile> {
  try {
    let name = path;
    let bytes = await files.read(path);
    if (bytes === undefined && path === DEFAULT_CONFIG) {
      name = OLD_CONFIG;
      bytes = await files.read(OLD_CONFIG);
    }
    if (bytes !== undefined) return read(decodeText(bytes), name);
    const problem = `${path} does not exist. Create it (see cluster.xml.example), or use --config FILE`;
    return { configuration: undefined, problems: [problem] };
  } catch (error) {
    if (error instanceof HostError) return { configuration: undefined, problems: [error.message] };
    throw error;
  }
}

/** Writes cluster.xml. The old file is backed up unless it is in the history or differs only in masked values. */
async function writeFile(files: Files, store: ConfigStore, path: string, text: string): Promise<void> {
  const bytes = await files.read(path);
  const before = decodeText(bytes ?? new Uint8Array());
  const digest = checksum(before);
  const isKnown =
    (await store.history()).some((entry) => entry.digest === digest) ||
    (await complete(before, path, text, false)).configuration?.text === text;
  if (bytes !== undefined && !isKnown) await files.writeDurably(`${path}.old`, bytes, ONLY_OWNER);
  await files.writeDurably(path, Buffer.from(text), ONLY_OWNER);
}
