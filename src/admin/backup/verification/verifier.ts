/** Reads backups for the retention and the schedule. Each is read once per run, and so is an image that several share. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { parseJson } from '#src/base/json.ts';
import { errorMessage, type Millis } from '#src/base/ports.ts';
import { errorCode } from '#src/host/host-error.ts';
import { DAMAGED } from '../manifest.ts';
import type { BackupStore, ListedBackup } from '../store.ts';

export interface Verifier {
  /**
   * Rejects if the whole store is unavailable, because that proves nothing about the backup. A result with a `purpose` is
   * recorded, so that the hourly retries do not read the backup for that purpose again.
   */
  isIntact(backup: ListedBackup, purpose?: string): Promise<boolean>;
  /** Whether a failure is recorded. */
  hasFailed(backup: ListedBackup, purpose: string): Promise<boolean>;
  /** The cause for each source that is not intact. */
  readonly failures: ReadonlyMap<string, string>;
}

/** The place for the results of a schedule on this node. They expire with the period, which its start identifies. */
export interface Journal {
  readonly file: string;
  readonly period: Millis;
}

/** The cause of a failure, or null for an intact backup. */
type Results = Readonly<Record<string, string | null>>;

export function createVerifier(
  store: BackupStore,
  signal: AbortSignal,
  report: (line: string) => void,
  journal?: Journal,
): Verifier {
  const failures = new Map<string, string>();
  const results = new Map<string, string | null>();
  const images = new Set<string>();

  async function verify({ source, guest, open }: ListedBackup): Promise<string | null> {
    const read = async (): Promise<null> => (await open()).verify({ signal }, images).then(() => null);
    report(`Verifying ${source}`);
    return read().catch(async (first: unknown) => {
      signal.throwIfAborted();
      if (errorCode(first) === DAMAGED) return errorMessage(first);
      // The connection may have been lost, or another command may have removed the backup.
      if (!(await store.list([guest])).some((one) => one.source === source)) throw first;
      return read().catch((second: unknown) => {
        signal.throwIfAborted();
        return errorMessage(second);
      });
    });
  }

  return {
    failures,
    async isIntact(backup, purpose) {
      const { source } = backup;
      const key = `${purpose} ${source}`;
      const recorded = await readJournal(journal);
      let result = results.has(source) ? results.get(source) : recorded[key];
      if (result === undefined) result = await verify(backup);
      results.set(source, result);
      if (result !== null) failures.set(source, result);
      if (journal !== undefined && purpose !== undefined && recorded[key] !== result)
        await writeJournal(journal, { ...recorded, [key]: result });
      return result === null;
    },
    hasFailed: async ({ source }, purpose) => Boolean((await readJournal(journal))[`${purpose} ${source}`]),
  };
}

async function readJournal(journal: Journal | undefined): Promise<Results> {
  if (journal === undefined) return {};
  const text = await readFile(journal.file, 'utf8').catch(() => '');
  return parseJson<Record<Millis, Results> | null>(text)?.[journal.period] ?? {};
}

/** A full system disk must not prevent the removal of old backups. */
async function writeJournal({ file, period }: Journal, results: Results): Promise<void> {
  await mkdir(dirname(file), { recursive: true, mode: 0o700 })
    .then(() => writeFile(file, JSON.stringify({ [period]: results })))
    .catch(() => {});
}
