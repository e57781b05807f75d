/**
 * Persists the promised epoch, the promised members, the installed view and the ledger.
 *
 * The store is a single file that is replaced atomically. A torn or corrupt file is moved aside, and the node starts
 * with empty state, which makes it wait for the other nodes. A file in a newer format is not corrupt. It contains
 * operators' directives, so the node refuses to start without it.
 */
import type { Files, Log } from '#src/base/ports.ts';
import { valueText } from '#src/wire/epochs.ts';
import { LaterFormatError, readStored, writeStored } from '#src/wire/stored.ts';
import type { DurableDirectory } from './durable-directory.ts';
import type { Epoch, LedgerRecord, Member, View } from './types.ts';

export interface DurableState {
  readonly promised: Epoch | undefined;
  /** Members of the installed view and of every proposal accepted since. */
  readonly known: readonly Member[];
  readonly view: View | undefined;
  /** Number of the last change applied in `view`. */
  readonly version: number;
  readonly records: readonly LedgerRecord[];
}

export const NOTHING_KNOWN: DurableState = {
  promised: undefined,
  known: [],
  view: undefined,
  version: 0,
  records: [],
};

export interface LedgerStore {
  /**
   * Reads the file. If it was corrupt, `problem` describes that and names the backup. Rejects with LaterFormatError,
   * or with HostError if the file cannot be read.
   */
  load(): Promise<{ readonly state: DurableState; readonly problem: string | undefined }>;
  /** Resolves when the state is on disk. Rejects with HostError, keeping the old state. Calls must not overlap. */
  save(state: DurableState): Promise<void>;
}

const TITLE = 'picket-ledger';
const FORMAT = 1;
const NAME = 'ledger';
const ALTERNATIVE_REMEDY =
  'or, only if another cluster node is running, move the file aside so that this node recovers its state from that node';

export function createLedgerStore(files: Files, directory: DurableDirectory, log: Log): LedgerStore {
  const path = `${directory.path}/${NAME}`;
  return {
    async load() {
      const bytes = await files.read(path);
      if (bytes === undefined) return { state: NOTHING_KNOWN, problem: undefined };
      const stored = readStored(TITLE, FORMAT, bytes);
      if (stored.kind === 'later') throw new LaterFormatError(path, FORMAT, stored.later, ALTERNATIVE_REMEDY);
      if (stored.kind === 'whole') return { state: asState(stored.value), problem: undefined };
      const kept = await moveAside(files, directory.path);
      log.error({ file: path, kept }, 'the ledger file is corrupt; starting with an empty ledger');
      return {
        state: NOTHING_KNOWN,
        problem: `the ledger file ${path} was corrupt and has been moved to ${kept}`,
      };
    },
    save: (state) => directory.write(NAME, (size) => encode(state, size)),
  };
}

/** Caches the JSON of each record, after a comma. Records are immutable, and most do not change between saves. */
const written = new WeakMap<LedgerRecord, string>();

function writeRecord(record: LedgerRecord): string {
  const { key, stamp } = record;
  return `,{"key":${JSON.stringify(key)},"stamp":${JSON.stringify(stamp)},"value":${valueText(record)}}`;
}

export function encode({ records, ...head }: DurableState, size = 0): Uint8Array {
  const texts = records.map((record) => written.getOrInsertComputed(record, writeRecord));
  const first = `${JSON.stringify(head).slice(0, -1)},"records":[${texts.shift()?.slice(1) ?? ''}`;
  return writeStored(TITLE, FORMAT, [first].concat(texts, ']}'), size);
}

/** Returns undefined for anything but the complete output of `encode`. */
export function decode(bytes: Uint8Array): DurableState | undefined {
  const stored = readStored(TITLE, FORMAT, bytes);
  return stored.kind === 'whole' ? asState(stored.value) : undefined;
}

function asState(value: unknown): DurableState {
  const { promised, known, view, version, records } = value as DurableState;
  return { promised, known, view, version, records };
}

async function moveAside(files: Files, directory: string): Promise<string> {
  const names = new Set(await files.list(directory));
  let number = 1;
  while (names.has(`${NAME}.corrupt.${number}`)) number++;
  const kept = `${directory}/${NAME}.corrupt.${number}`;
  await files.rename(`${directory}/${NAME}`, kept);
  return kept;
}
