/** Unresponsive peers are detected on time regardless of other traffic, but not because this node stalled. */
import { describe, expect, test } from 'vitest';
import type { Clock } from '#src/base/ports.ts';
import { Detector, type PeerChange } from '#src/membership/detector.ts';
import { createVerdicts } from '#src/membership/verdicts.ts';
import { createTimeline } from '#src/sim/clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { heartbeat, incarnation, member } from './support/samples.ts';

const TIMING = { keepalive: 500, warntime: 2_000, deadtime: 5_000 };

/** Node 1, which received heartbeats from nodes 2 and 3 at 0 ms. */
function node1() {
  const timeline = createTimeline();
  const changes: PeerChange[] = [];
  let skipped = 0;
  let sequence = 0;
  const clock: Clock = {
    now: () => timeline.now + skipped,
    wall: () => timeline.now + skipped,
    after: (delay, fn) => timeline.after(delay, fn),
  };
  const detector = new Detector(member(1), [2, 3], 1, TIMING);
  const verdicts = createVerdicts({
    detector,
    ...TIMING,
    clock,
    log: SILENT,
    changed: (change) => void changes.push(change),
  });

  /** With `deaf`, the peer has received no heartbeat since it sent its previous one. */
  function speaks(id: number, deaf = false): void {
    const echoed = deaf ? sequence : sequence + 1;
    sequence += 1;
    detector.sent(sequence, clock.now());
    const echoes = [{ node: 1, incarnation: incarnation(1), sequence: echoed }];
    detector.heard(heartbeat({ sender: id, incarnation: incarnation(id), sequence, echoes }), 0, clock.now());
    verdicts.arm();
  }
  speaks(2);
  speaks(3);

  return {
    speaks,
    /** Stalls the process: its clock advances, but its timers are late. */
    standsStill: (ms: number): void => {
      skipped += ms;
    },
    /** Advances time, optionally with a heartbeat from node 3 every `every` ms. */
    async run(ms: number, every = Infinity): Promise<void> {
      const end = timeline.now + ms;
      while (timeline.now < end) {
        if (every !== Infinity) speaks(3);
        await timeline.run(Math.min(every, end - timeline.now), () => {});
      }
    },
    states: (id: number): readonly string[] =>
      changes.filter((change) => change.id === id).map(({ to }) => to),
  };
}

describe('a peer that stops sending heartbeats', () => {
  test.each([10, 100, 400])('is late, then dead, while another peer sends every %i ms', async (every) => {
    const node = node1();
    await node.run(TIMING.deadtime + 200, every);
    expect(node.states(2)).toEqual(['late', 'dead']);
    expect(node.states(3)).toEqual([]);
  });

  test.each([10, 100, 400])(
    'is also detected after this node stalled, while another peer sends every %i ms',
    async (every) => {
      const node = node1();
      node.standsStill(20_000);
      await node.run(2 * TIMING.warntime + TIMING.keepalive, every);
      expect(node.states(2)).toContain('dead');
      expect(node.states(3)).toEqual([]);
    },
  );

  test('is not declared dead while its heartbeats are queued in the sockets of a stalled node', async () => {
    const node = node1();
    node.standsStill(20_000);
    // The timers fire first, then the socket is read.
    await node.run(TIMING.warntime);
    await node.run(TIMING.keepalive * 4, 100);
    expect(node.states(3)).toEqual([]);
  });

  test('gets time to receive and echo the heartbeats of a node that stalled', async () => {
    const node = node1();
    node.standsStill(20_000);
    node.speaks(3, true);
    await node.run(TIMING.warntime + TIMING.keepalive + 20);
    node.speaks(3);
    await node.run(TIMING.keepalive * 4, 100);
    expect(node.states(3)).toEqual([]);
  });
});
