/** A change of a peer's sshd triggers a test of the migration connections. */
import { expect, test, vi } from 'vitest';
import { createHostWatch } from '#src/reporting/diagnostics/host-watch.ts';
import { fakeContext } from '../fake-context.ts';

test('a restart of sshd causes one test, and a reboot causes none', async () => {
  const { context } = fakeContext([], () => '');
  const peer = { boot: 'a', sshdStart: 1 };
  const retestConnections = vi.fn();
  const stat = async (path: string) => ({ changed: path === '/run/sshd.pid' ? peer.sshdStart : 0 });
  const remote = createHostWatch({
    ...context,
    ports: { files: { stat } },
    status: () => ({ view: null, nodes: [], services: [], conditions: [], waits: [], warnings: [] }),
  } as never);
  const watch = createHostWatch({
    ...context,
    core: { retestConnections },
    state: { view: { members: [{ id: 2, incarnation: peer }] } },
    rpc: () => ({
      ask: async () => ({ logins: (await remote.summary({ reinspect: false }, {} as never)).logins }),
    }),
  } as never);
  const counts: number[] = [];
  for (const change of [{}, {}, { sshdStart: 2 }, {}, { boot: 'b', sshdStart: 3 }]) {
    Object.assign(peer, change);
    await watch.compare({ silent: [], skewed: [], blocked: [] });
    counts.push(retestConnections.mock.calls.length);
  }
  watch.stop();
  expect(counts).toEqual([0, 0, 1, 1, 1]);
});
