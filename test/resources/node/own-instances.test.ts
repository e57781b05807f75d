/** Commands for the instances of other nodes return without a probe. All others are forwarded unchanged. */
import { expect, test } from 'vitest';
import { withoutOthersInstances } from '#src/cluster/wiring/local-services.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';

test('a probe for an outgoing guest forwards the migration target', async () => {
  const asked: unknown[] = [];
  const running = { state: 'running', reason: '' } as const;
  const local = {
    locate: async (...args: unknown[]) => {
      asked.push(args);
      return running;
    },
  } as unknown as LocalServices;
  const target = { nodeName: 'n2', addresses: ['10.0.0.2'] };
  const own = withoutOthersInstances(local, (id) => id === 'service:storage@n2');
  expect(await own.locate('service:web', target)).toEqual(running);
  expect(await own.locate('service:storage@n2', target)).toEqual({ state: 'stopped', reason: '' });
  expect(asked).toEqual([['service:web', target]]);
});
