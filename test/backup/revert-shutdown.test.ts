/** The limit on the shutdown in a revert. The disks that the guest leaves have the only copy of its recent writes. */
import { readFileSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { boundedShutdown } from '#src/admin/backup/snapshot/shutdown.ts';
import { good } from '#src/admin/setup/cluster-files.ts';
import { manualClock } from '#test/host/manual-clock.ts';

const EXAMPLE = readFileSync('examples/guest-per-drbd/cluster.xml', 'utf8');

test.each([
  ['<vm name="db"/>', 20_000, [20]],
  ['<vm name="db"/><vm name="app" depend="vm:db"/>', 20_000, [50]],
  ['<service name="db"><drbd name="db" resource="db"><vm name="db"/></drbd></service>', 20_000, [20]],
  ['<vm name="db" no_kill="1"/>', 5_000, [5]],
])(
  'with %s and the timeout %s, a hung guest is powered off after %j s',
  async (services, timeout, expected) => {
    const id = services.startsWith('<vm') ? 'vm:db' : 'service:db';
    const clock = manualClock();
    const destroyed: number[] = [];
    const client = {
      status: async () => ({
        services: [
          { id, state: 'stopping', owner: 'n1' },
          { id: 'vm:app', state: clock.now() < 30_000 ? 'stopping' : 'stopped' },
        ],
      }),
      async service() {
        while (clock.now() < 120_000) clock.advance(await setImmediate(500));
        return { code: 'SUCCESS' };
      },
    };
    const nodes = [{ name: 'n1', attempt: async () => void destroyed.push(clock.now() / 1_000) }];
    const config = good(EXAMPLE.replace(/<rm\b.*<\/rm>/s, `<rm>${services}</rm>`));
    await boundedShutdown({ client, clock, config, nodes } as never, 'db', id, timeout).run(() => {});
    expect(destroyed).toEqual(expected);
  },
);
