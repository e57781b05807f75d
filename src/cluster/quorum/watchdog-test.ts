/**
 * `picket drill --watchdog` on the tested host, after it has left the cluster and its feeder has exited. The daemon
 * opens the device, never feeds it, and keeps recording on disk how long the host has survived. The next daemon judges
 * that record. A new boot ID alone proves nothing, because software or an operator can reset a host too.
 */
import { type Infer, number, object, optional, text } from '#src/api/types/schema.ts';
import { errorMessage, type Files, type Millis, pause, type Watchdog, waitAtMost } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import { fenceFacts, isInvalidFence } from '#src/cluster/ledger/records.ts';
import { latestReset, WatchdogTestResult } from '#src/cluster/ledger/watchdog-terms.ts';
import { DMI_DIRECTORY } from '#src/fencing/drivers/identity.ts';
import type { Incarnation } from '#src/membership/types.ts';
import { readStored, writeStored } from '#src/wire/stored.ts';

export interface WatchdogTestDeps extends Pick<NodeContext, 'clock' | 'log' | 'ledger' | 'epoch'> {
  readonly incarnation: Incarnation;
  readonly files: Pick<Files, 'read' | 'writeDurably'>;
  readonly path: string;
  readonly dmiDirectory?: string | undefined;
}

export interface WatchdogTest {
  /** Never rejects. */
  load(): Promise<void>;
  /** The last test that proved anything. An interrupted test does not replace it. */
  result(): WatchdogTestResult | undefined;
  /** Resolves if the host outlives the timeout, and rejects with HostError. In both cases, it disarms the device. */
  run(device: Watchdog): Promise<void>;
}

type Progress = Infer<typeof Progress>;
const Progress = object({
  target: object({ boot: text(), count: number() }),
  identity: text(),
  timeout: number(),
  survived: number(),
});

type State = Infer<typeof State>;
const State = object({
  result: optional(WatchdogTestResult),
  progress: optional(Progress),
  /** The mainboard that was tested. The disk with this file can outlive it, or be cloned. */
  board: optional(text()),
});

const NAME = 'picket-watchdog-test';
const FORMAT = 1;
const INTERVAL_MS: Millis = 200;
/** The allowance for an inexact timer. */
const TOLERANCE_MS: Millis = 1_000;
/** How far the record on disk may lag behind. */
const LAG_MS: Millis = 1_500;

function limitOf(device: Pick<Watchdog, 'identity' | 'timeout'>): Millis {
  return 1.02 * latestReset(device) + TOLERANCE_MS;
}

function judge(progress: Progress, wasReset: boolean): WatchdogTestResult | undefined {
  const { timeout, ...facts } = progress;
  if (progress.survived > limitOf(progress)) return { ...facts, passed: false };
  // A record that ends earlier does not show what stopped the host, or when.
  const earliest = Math.max(timeout / 2, 0.9 * timeout - LAG_MS);
  return wasReset && progress.survived >= earliest ? { ...facts, passed: true } : undefined;
}

export function encodeTestState(state: State): Uint8Array {
  return writeStored(NAME, FORMAT, JSON.stringify(state));
}

/** Returns an empty text if the firmware does not identify the mainboard. */
async function readBoard({ files, dmiDirectory = DMI_DIRECTORY }: WatchdogTestDeps): Promise<string> {
  const read = async (name: string): Promise<string> =>
    Buffer.from((await files.read(`${dmiDirectory}/${name}`).catch(() => undefined)) ?? []).toString();
  return `${await read('product_uuid')}${await read('board_serial')}`.trim();
}

export function createWatchdogTest(deps: WatchdogTestDeps): WatchdogTest {
  const { clock, files, path, incarnation } = deps;
  let state: State = {};
  let board = '';
  const write = (next: State): Promise<void> => files.writeDurably(path, encodeTestState({ ...next, board }));
  const warn = (error: unknown): undefined =>
    void deps.log.warn(
      { path, error: errorMessage(error) },
      'cannot access the result of the watchdog drill',
    );

  function conclude(progress: Progress, wasReset: boolean): void {
    const result = judge(progress, wasReset) ?? state.result;
    state = result === undefined ? {} : { result };
    deps.log.info({ ...progress, wasReset }, 'the watchdog drill has ended');
    write(state).catch(warn);
  }

  return {
    async load() {
      board = await readBoard(deps);
      const bytes = await files.read(path).catch(warn);
      if (bytes === undefined) return;
      const stored = readStored(NAME, FORMAT, bytes);
      if (stored.kind === 'whole' && conforms(State, stored.value)) state = stored.value;
      else warn('the file is damaged or has a newer format; repeat the drill');
      if ((state.board ?? board) !== board) state = {};
      if (state.progress?.target.boot === incarnation.boot) conclude(state.progress, false);
    },
    result() {
      const { progress } = state;
      // Only the ledger of a new view shows whether a peer powered this host off during the test.
      if (progress !== undefined && deps.epoch() !== undefined) {
        const { boot } = progress.target;
        const wasFenced = fenceFacts(deps.ledger()).some(({ id, record }) =>
          isInvalidFence(deps.ledger(), id)
            ? (record.boot ?? boot) === boot
            : record.boot === boot && record.state === 'fenced',
        );
        conclude(progress, !wasFenced);
      }
      return state.result;
    },
    async run(device) {
      const { identity, timeout } = device;
      // Opening has started a real device, but a file that stands for one needs a write.
      await device.feed(Infinity).catch(() => {});
      const began = clock.now();
      const duration = limitOf(device) + LAG_MS;
      async function record(): Promise<void> {
        for (let survived = 0; survived < duration;) {
          await pause(clock, INTERVAL_MS);
          survived = Math.round(clock.now() - began);
          await write({ ...state, progress: { target: incarnation, identity, timeout, survived } });
        }
      }
      const recording = record();
      // A slow disk must not delay the disarming, or a late reset would appear to be in time.
      try {
        await waitAtMost(clock, duration, recording);
      } finally {
        await device.close(true);
      }
      await recording;
    },
  };
}
