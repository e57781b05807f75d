/** A publisher for unit tests. Its coordinator accepts every report, and passes it to `received`. */
import type { Clock } from '#src/base/ports.ts';
import { createPublisher, type Publisher } from '#src/cluster/base/publisher.ts';
import type { Ledger } from '#src/membership/types.ts';
import { epoch } from '#test/membership/support/samples.ts';

export function publisherOf(
  self: number,
  clock: Clock,
  received: (key: string, json: string) => unknown = () => {},
  ledger: () => Ledger = () => new Map(),
): Publisher {
  return createPublisher({
    self,
    clock,
    epoch: () => epoch(1),
    ledger,
    committed: ledger,
    isInput: (key) => !key.startsWith('service:'),
    changeWithin: async () => {},
    async sendReport({ service, reason }) {
      received(service, reason);
      return true;
    },
  });
}
