/** Publishes this node's memory figures, and measures them again periodically and whenever a guest changes. */

import { sameItems } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { createTask, type Monitor } from '#src/cluster/base/monitor.ts';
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

export type MemoryWatch = Required<Pick<Monitor, 'follow' | 'stop'>>;

/** This is how long an unmanaged guest can run before it is counted. */
const INTERVAL: Millis = 20_000;

export function createMemoryWatch({ config, ledger, measure, ...deps }: MemoryWatchDeps): MemoryWatch {
  let figures: NodeMemory | undefined;
  let measured: readonly unknown[] | undefined;
  const published = deps.publisher.add(MEMORY, () => figures);
  const inputs = (): readonly unknown[] => [
    config(),
    ...guestsOf(config())
      .keys()
      .map((guest) => guestRecord(ledger(), guest)?.digest),
  ];
  const task = createTask(deps.clock, async () => {
    measured = deps.epoch() && inputs();
    if (measured === undefined) return undefined;
    figures = await measure(config());
    if (!task.stopped.aborted) published.update();
    return INTERVAL;
  });

  return {
    follow() {
      if (deps.epoch() === undefined || sameItems(inputs(), measured)) return;
      task.wake();
      task.start();
    },
    stop: task.stop,
  };
}
