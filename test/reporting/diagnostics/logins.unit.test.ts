/** A change of a peer's sshd or libvirt triggers a test of the migration connections. */
import { expect, test, vi } from 'vitest';
import { createHostWatch } from '#src/reporting/diagnostics/host-watch.ts';
import { fakeContext } from '../fake-context.ts';

test.each(['sshd', 'libvirtd'])(
  'a restart of %s causes one test, and a reboot causes none',
  async (daemon) => {
    const { context } = fakeContext([], () => '');
    const peer = { boot: 'a', started: 1 };
    const retest = vi.fn();
    const stat = async (path: string) => ({ changed: path === `/run/${daemon}.pid` ? peer.started : 0 });
    const remote = createHostWatch({
      ...context,
      ports: { files: { stat } },
      recentStatus: () => ({ view: null, nodes: [], services: [], conditions: [], waits: [], warnings: [] }),
    } as never);
    const watch = createHostWatch({
      ...context,
      use: (_: string, call: (part: object) => void) => call({ retest }),
      state: { view: { members: [{ id: 2, incarnation: peer }] } },
      rpc: () => ({
        ask: async () => ({ logins: (await remote.summary({ reinspect: false }, {} as never)).logins }),
      }),
    } as never);
    const counts: number[] = [];
    for (const change of [{}, {}, { started: 2 }, {}, { boot: 'b', started: 3 }]) {
      Object.assign(peer, change);
      await watch.compare({ silent: [], skewed: [], blocked: [] });
      counts.push(retest.mock.calls.length);
    }
    watch.part.stop?.();
    expect(counts).toEqual([0, 0, 1, 1, 1]);
  },
);
