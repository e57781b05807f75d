/** Publishes this node's memory figures, and measures them again periodically and whenever a guest changes. */

import type { Cancel, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { guestRecord } from '#src/cluster/ledger/guest-records.ts';
import { MEMORY } from '#src/cluster/ledger/memory-records.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { NodeMemory } from '#src/resources/rules/memory.ts';

export interface MemoryWatchDeps
  extends Pick<NodeContext, 'clock' | 'config' | 'ledger' | 'epoch' | 'publisher'> {
  /** Never rejects. */
  readonly measure: (config: ClusterConfig) => Promise<NodeMemory>;
}

export interface MemoryWatch {
  /** Call this when the ledger, the view or the configuration has changed. */
  follow(): void;
  stop(): void;
}

/** This is how long an unmanaged guest can run before it is counted. */
const INTERVAL: Millis = 20_000;

export function createMemoryWatch({ config, ledger, measure, ...deps }: MemoryWatchDeps): MemoryWatch {
  let figures: NodeMemory | undefined;
  let measured: { readonly config: ClusterConfig; readonly digests: string } | undefined;
  let isBusy = false;
  let timer: Cancel = () => {};
  let stopped = false;
  const published = deps.publisher.add(MEMORY, () => figures);

  function follow(): void {
    if (isBusy || stopped || deps.epoch() === undefined) return;
    const digests = [...guestsOf(config()).keys()]
      .map((guest) => guestRecord(ledger(), guest)?.digest)
      .join();
    if (measured?.config === config() && measured.digests === digests) return;
    measured = { config: config(), digests };
    isBusy = true;
    timer();
    void measure(config()).then((found) => {
      isBusy = false;
      figures = found;
      if (stopped) return;
      published.update();
      timer = deps.clock.after(INTERVAL, () => {
        measured = undefined;
        follow();
      });
      follow();
    });
  }

  return {
    follow,
    stop() {
      stopped = true;
      timer();
    },
  };
}
