/** Identifies this run of the daemon by the kernel's boot ID and a persistent start counter. */
import { type Files, HostError, readText } from '#src/base/ports.ts';
import type { DiskCheck } from './durable-box.ts';
import { type DurableDirectory, isDiskFull, isDiskReadOnly } from './durable-directory.ts';
import type { Incarnation } from './types.ts';

export interface StartCounter {
  readonly files: Files;
  readonly directory: DurableDirectory;
  /** A directory in memory, which holds a copy of the counter until the host reboots. */
  readonly runDirectory: string;
}

export interface Start {
  readonly incarnation: Incarnation;
  /** Set if the disk has refused the new count. The first heartbeat must report that, or the peers fence this node. */
  readonly refusal?: DiskCheck;
}

const NAME = 'starts';
/**
 * The number of starts that are possible while the disk refuses writes. A start without the copy in memory skips them.
 * A leading zero in the file reserves them. Version 0.3.0 writes none, and peers would report a skip as a crash loop.
 */
const SPARE_STARTS = 20;

/**
 * Increments the start counter and resolves when it is stored. `known` lists this node's incarnations in the ledger,
 * from which counting resumes if the counter was lost. Rejects with HostError if the counter cannot be updated.
 *
 * The copy in memory is enough only if an earlier daemon has run in this boot, because its services may be running. Such
 * a daemon promises nothing, and joins no view, until it can store its ledger.
 */
export async function nextIncarnation(
  { files, directory, runDirectory }: StartCounter,
  boot: string,
  known: readonly Incarnation[] = [],
): Promise<Start> {
  const copyPath = `${runDirectory}/${NAME}`;
  const text = await readText(files, `${directory.path}/${NAME}`);
  const stored = countIn(text, '');
  const reserved = text?.startsWith('0') ? stored + SPARE_STARTS : stored;
  const copied = countIn(await readText(files, copyPath), `${boot} `);
  const used = known.filter((one) => one.boot === boot).map(({ count }) => count);
  // Reusing a count within one boot would impersonate the previous daemon.
  const count = Math.max(copied === 0 ? reserved : stored, copied, ...used) + 1;
  const copy = (): Promise<void> => files.writeDurably(copyPath, Buffer.from(`${boot} ${count}\n`), 0o600);
  try {
    await directory.write(NAME, () => Buffer.from(`0${count}\n`));
    // Without the copy, only a start on a read-only disk fails.
    void copy().catch(() => {});
    return { incarnation: { boot, count } };
  } catch (error) {
    const isRefusal = error instanceof HostError && (isDiskReadOnly(error) || isDiskFull(error));
    if (!isRefusal || count > reserved) throw error;
    await copy();
    return { incarnation: { boot, count }, refusal: { isFull: isDiskFull(error), failure: error } };
  }
}

/** A torn or unrecognized file is ignored. */
function countIn(text: string | undefined, prefix: string): number {
  const rest = text?.startsWith(prefix) ? text.slice(prefix.length) : '';
  return /^\d{1,9}\n$/.test(rest) ? Number(rest) : 0;
}
