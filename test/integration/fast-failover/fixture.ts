import { expect } from 'vitest';
import { createQueue } from '#src/base/queue.ts';
import { followEvents, getStatus } from '#test/lab/control.ts';
import { bmcsFor, bootScript, type Initialized, initialize } from '#test/lab/initialized.ts';
import { SOCKET } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { type Duel, startDuel } from '../fencing/duel.ts';
import { fenceOf, powerOrders, wentOff } from '../support/fence-fixture.ts';
import { monotonicMs, overlaps } from '../support/witnessed.ts';

export type FastCluster = Omit<Initialized, 'services'>;

/** A long deadtime would otherwise turn these defaults off. */
export const FAST = 'fast_failover="yes" keepalive="500ms"';
/** This deadtime exceeds the timeouts of the tests, so only evidence can explain a failover. */
export const ONLY_EVIDENCE: FastCluster = { heartbeat: `${FAST} deadtime="300s" initdead="600s"` };

/** Several clusters that start together starve their BMCs, and a daemon then withdraws its timer for five minutes. */
const oneAtATime = createQueue();

function start(cluster: FastCluster): Promise<Duel> {
  return startDuel(bmcsFor(cluster), async (lab, services) => {
    await initialize(lab, { ...cluster, services });
    for (const node of lab.nodes) await lab.install(node, bootScript(lab, node));
  });
}

/** Runs the test on a new cluster with one service on each node, so that n1 has the higher fencing priority. */
export async function withCluster(cluster: FastCluster, run: (duel: Duel) => Promise<void>): Promise<void> {
  const duel = await oneAtATime(() => start(cluster));
  try {
    await duel.place({ a: 'n1', b: 'n2' });
    if (cluster.bmcWatchdog === true) await timersAnnounced(duel);
    await run(duel);
    expect(overlaps(await duel.runs())).toEqual([]);
  } catch (error) {
    console.error(await duel.logs());
    throw error;
  } finally {
    await duel.destroy();
  }
}

/** A daemon does not wait for its BMC before it joins. */
async function timersAnnounced({ lab }: Duel): Promise<void> {
  const isFed = async (node: string): Promise<boolean> => {
    const { timing } = await getStatus(await lab.inside(node, SOCKET));
    return timing?.failover?.every(({ bmcWatchdog }) => bmcWatchdog === 'yes') === true;
  };
  for (const node of lab.nodes) await until('the BMC timers', async () => (await isFed(node)) || undefined);
}

/**
 * Makes the node fail, and asserts that its peer takes over only after the power is off. Resolves with the evidence on
 * which the node was declared dead, or with undefined if the deadtime expired.
 */
export async function failOver(duel: Duel, node: string, failure: 'powerOff' | 'kill'): Promise<unknown> {
  const { lab } = duel;
  const survivor = node === 'n1' ? 'n2' : 'n1';
  const events = followEvents(await lab.inside(survivor, SOCKET));
  try {
    await lab.setBootDelay(node, 'never');
    const failed = await lab[failure](node);
    await duel.takenOverBy(survivor);
    const off = (await wentOff(lab, node, failed)) - Date.now() + monotonicMs();
    const isTakenOver = async (): Promise<boolean> =>
      (await duel.runs()).some((run) => run.node === survivor && run.from > off);
    await until('the takeover', async () => (await isTakenOver()) || undefined);
    const fence = await fenceOf(events, node);
    const starts = events.seen.filter(({ name, at }) => name === 'resource.starting' && at >= failed);
    expect(starts[0]?.sequence).toBeGreaterThan(fence.sequence);
    expect(await powerOrders(lab, survivor, failed)).toEqual([]);
    return events.seen.findLast(({ name }) => name === 'peer.dead')?.data?.['evidence'];
  } finally {
    events.close();
  }
}
