/** The faults of the recommended setup whose outcome depends on a real kernel and its watchdog drivers. */
import { expect } from 'vitest';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { conditionsOf } from '#src/views/conditions.ts';
import { followEvents } from '#test/lab/control.ts';
import { silence } from '#test/lab/faults.ts';
import { guestsOn, HOSTS, peerOf } from '#test/lab/pair/pair.ts';
import type { Row } from '#test/lab/pair/rows.ts';
import { until } from '#test/lab/until.ts';
import type { VirtualPair } from './virtual-pair.ts';

/** The host stays in the panic instead of rebooting. The delay lets the SSH command return first. */
const PANIC = 'echo 0 >/proc/sys/kernel/panic; (sleep 1; echo c >/proc/sysrq-trigger) >/dev/null 2>&1 &';
const FENCE_MS = 180_000;
const SLOW_BMC_MS = 300_000;

/** Runs `fault`, which resolves when it has taken effect. Resolves with the peer's events until it has fenced the host. */
async function fenceAfter(
  { lab }: VirtualPair,
  host: string,
  what: string,
  fault: () => Promise<unknown>,
): Promise<(name: string) => ClusterEvent | undefined> {
  const peer = peerOf(host);
  const since = Number(await lab.must(peer, ['date', '+%s%3N']));
  const events = followEvents(lab.socket(peer));
  try {
    await fault();
    const failed = Date.now();
    const fenced = await events.wait(
      'the fence',
      ({ name, at }) => name === 'node.fenced' && at >= since,
      FENCE_MS,
    );
    console.log(`figure: fenced ${Date.now() - failed} ms after ${what}: ${fenced.message}`);
    return (wanted) => events.seen.find(({ name, at }) => name === wanted && at >= since);
  } finally {
    events.close();
  }
}

/** A busy emulated host feeds its BMC slowly, and then withdraws the timer as evidence for five minutes. */
async function timerIsAnnounced(pair: VirtualPair, host: string): Promise<void> {
  const isAnnounced = async () => {
    const status = await pair.status(host);
    return (status && !conditionsOf(status).some(({ code }) => code.startsWith('watchdog.'))) || undefined;
  };
  await until(`the watchdog warnings of ${host} to clear`, isAnnounced, 2 * SLOW_BMC_MS);
}

/**
 * The daemon repeats any ping that took too long. On one emulated CPU, a trial start and DRBD's handlers would therefore
 * delay its verdict beyond the deadtime. The default weight is 100.
 */
function setCpuWeight(pair: VirtualPair, host: string, weight: number): Promise<unknown> {
  const script = `for unit in system.slice picket; do systemctl set-property --runtime $unit CPUWeight=${weight}; done`;
  return pair.shell(host, script);
}

/** Pulls or plugs in the cables of the host and of its BMC. The direct cable loses its carrier at both ends. */
async function setCables(pair: VirtualPair, host: string, state: 'up' | 'down'): Promise<void> {
  await silence(pair.prefix, state === 'up' ? [] : [pair.lab.bmcAddress(host)]);
  await Promise.all([
    pair.setLink(host, 'lan0', state),
    ...HOSTS.map((one) => pair.setLink(one, 'lan1', state)),
  ]);
}

/** This row begins with row 3, and verifies the guests' writes before the reset. */
export const PULLED_CORDS: Row<VirtualPair> = {
  number: 14,
  fault: 'all power cords of a host are pulled, and the sole survivor is then reset',
  guest: 'restarts',
  async inject(pair, host) {
    const event = await fenceAfter(pair, host, 'the power loss', async () => {
      // The BMC goes first, so that it never reports off.
      await silence(pair.prefix, [pair.lab.bmcAddress(host)]);
      await pair.powerOff(host);
      await pair.setLink(peerOf(host), 'lan1', 'down');
    });
    expect.soft(event('node.fenced')?.message).toContain('reset by its watchdog');
  },
  async restartPeer({ lab }, peer) {
    await lab.reset(peer);
    await lab.reach(peer);
  },
  async undo(pair, host) {
    await silence(pair.prefix, []);
    await pair.setLink(peerOf(host), 'lan1', 'up');
    await pair.powerOn(host);
  },
};

/** The peer cannot distinguish this from a power loss. With `none`, the chip has no effect, and SysRq resets the host. */
export function cutOff(action: 'reset' | 'none'): Row<VirtualPair> {
  return {
    number: 3,
    fault: `a running host and its BMC are cut off from all networks${action === 'none' ? ', and its watchdog never fires' : ''}`,
    guest: 'restarts',
    async inject(pair, host) {
      const peer = peerOf(host);
      const own = await guestsOn(pair, peer);
      await pair.lab.setWatchdogAction(host, action);
      const machine = await pair.lab.machineEvents(host);
      try {
        await fenceAfter(pair, host, 'the reset', async () => {
          await setCables(pair, host, 'down');
          const cut = Date.now();
          expect((await machine.wait('WATCHDOG', FENCE_MS)).data).toEqual({ action });
          await machine.wait('RESET', FENCE_MS);
          console.log(`figure: reset ${Date.now() - cut} ms after the cables were pulled`);
          expect(await guestsOn(pair, peer), 'the guests of the peer after the reset').toEqual(own);
        });
      } finally {
        machine.close();
      }
    },
    async undo(pair, host) {
      await pair.lab.setWatchdogAction(host, 'reset');
      await setCables(pair, host, 'up');
      await pair.lab.reach(host);
    },
  };
}

export const WATCHDOG_ROWS: readonly Row<VirtualPair>[] = [
  {
    number: 2,
    fault: 'a kernel crashes',
    guest: 'restarts',
    async inject(pair, host) {
      await timerIsAnnounced(pair, host);
      const { length } = await pair.lab.console(host);
      const hasPanicked = async () =>
        (await pair.lab.console(host)).includes('Kernel panic', length) || undefined;
      await setCpuWeight(pair, peerOf(host), 10_000);
      const event = await fenceAfter(pair, host, 'the panic', async () => {
        await pair.shell(host, PANIC);
        await until('the panic', hasPanicked, pair.deadline);
      });
      await setCpuWeight(pair, peerOf(host), 100);
      const log = await pair.shell(peerOf(host), 'journalctl -u picket -o short-precise -n 60');
      expect.soft(event('peer.dead')?.data?.['evidence'] ?? 'none', log).toMatch(/BMC timer/);
      expect((await pair.orders(host)).map(({ order }) => order)).toContain('set power 0');
    },
    undo: (pair, host) => pair.powerOn(host),
  },
  cutOff('reset'),
];
