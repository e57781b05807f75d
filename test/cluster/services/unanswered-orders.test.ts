/** A refused order or a lost reply must not harm a healthy guest. */
import { expect, it } from 'vitest';
import type { Performed } from '#src/cluster/base/cluster-rpc.ts';
import { toLedger } from '#src/membership/ledger.ts';
import { type Bench, bench, type ServicesPlan } from '#test/cluster/support/services.ts';
import { epoch } from '#test/membership/support/samples.ts';

const WEB = 'service:web';
const RUNNING: Performed = { kind: 'done', ok: true, reason: '', state: 'running' };
const UNCLEAR: Performed = { ...RUNNING, state: 'may-run' };
const HANDED_OVER: Performed = { ...RUNNING, state: 'stopped', handover: 'running' };
const REFUSED: Performed = { kind: 'unknown', reason: 'the daemon restarts' };

/** Starts a guest on node 1. Orders such as `pause@2` then get the listed answers in turn, and the last one repeats. */
async function guest(answers: Record<string, Performed[]>): Promise<Bench> {
  let isStarted = false;
  const answer: ServicesPlan['answer'] = (operation, node) => {
    const list = isStarted ? answers[`${operation}@${node}`] : undefined;
    return list?.length === 1 ? list[0] : list?.shift();
  };
  const cluster = bench({ nodes: 2, services: [{ name: 'web' }], guests: true, answer });
  cluster.controller.begin();
  await cluster.pass();
  expect(cluster.where()).toBe('web@1');
  isStarted = true;
  return cluster;
}

function refusals(count: number): Performed[] {
  return Array.from({ length: count }, () => REFUSED);
}

async function foundOnNode2(answers: Record<string, Performed[]>): Promise<Bench> {
  const cluster = await guest({ 'probe@2': [RUNNING], ...answers });
  cluster.controller.strayFound(WEB, 2, 'vm:web');
  await cluster.pass(20_000);
  return cluster;
}

it.each([
  ['the first reply is lost', [RUNNING, REFUSED, RUNNING]],
  ['its node stops answering later', [RUNNING, RUNNING, REFUSED]],
])("the owner's copy keeps running if the second copy is paused and %s", async (_title, answers) => {
  const { orders, controller } = await foundOnNode2({ 'pause@2': answers });
  expect(controller.entry(WEB)?.state).toBe('error');
  expect(orders).not.toContain(`pause ${WEB}@1`);
});

it("the second copy keeps running once the owner's copy has been paused in its place", async () => {
  const failed = { ...RUNNING, ok: false };
  const { orders } = await foundOnNode2({ 'pause@2': [failed, failed, RUNNING] });
  expect(orders.slice(orders.indexOf(`pause ${WEB}@1`))).not.toContain(`pause ${WEB}@2`);
});

it('a new coordinator keeps the copy that its predecessor kept', async () => {
  const { controller } = await foundOnNode2({ 'pause@2': [{ ...RUNNING, ok: false }] });
  // A new view reports both copies as running.
  const { entry: value } = controller.apply(WEB, { type: 'conflict', nodes: [1, 2] });
  const ledger = toLedger([{ key: WEB, stamp: { epoch: epoch(1), version: 1 }, value }]);
  const next = bench({ nodes: 2, services: [{ name: 'web' }], guests: true, ledger, answer: () => RUNNING });
  next.controller.begin();
  await next.pass();
  expect(next.orders.filter((order) => order.startsWith('pause'))).toEqual([`pause ${WEB}@1`]);
  expect(next.controller.entry(WEB)?.why).toContain('Picket paused the copy on node1');
});

it('a pause is forgotten once the error has been cleaned up', async () => {
  const answers = { 'pause@2': [{ ...RUNNING, ok: false }] };
  const { controller, orders, pass } = await foundOnNode2(answers);
  controller.apply(WEB, { type: 'disable' });
  await pass();
  answers['pause@2'].splice(0, 1, { ...RUNNING, ok: true });
  const before = orders.length;
  controller.apply(WEB, { type: 'conflict', nodes: [1, 2] });
  await pass();
  expect(orders.slice(before).filter((order) => order.startsWith('pause'))).toEqual([`pause ${WEB}@2`]);
});

it.each(['a periodic probe', 'a new view'])(
  'a partial copy that %s found is stopped only after it has been paused',
  async (finder) => {
    const { controller, orders, pass } = await guest({
      'probe@2': [{ ...UNCLEAR, active: true }],
      'pause@2': [REFUSED, REFUSED, RUNNING],
    });
    if (finder === 'a new view') controller.doubt(WEB, 2);
    else controller.strayFound(WEB, 2, 'vm:web');
    await pass();
    const beforeStop = orders.slice(0, orders.indexOf(`stop ${WEB}@2`) + 1);
    expect(beforeStop.filter((order) => order === `pause ${WEB}@2`)).toHaveLength(3);
  },
);

it('a second copy is not shut down because the reply to a probe was lost', async () => {
  const { controller, orders, pass } = await guest({ 'probe@2': [REFUSED, RUNNING] });
  controller.doubt(WEB, 2);
  await pass();
  expect(orders).toContain(`pause ${WEB}@2`);
  expect(orders).not.toContain(`stop ${WEB}@2`);
});

it("a second copy is paused if the owner's libvirt does not answer while its QEMU is alive", async () => {
  const { orders, controller } = await foundOnNode2({ 'probe@1': [{ ...UNCLEAR, active: true }] });
  expect(orders).toContain(`pause ${WEB}@2`);
  expect(orders).not.toContain(`stop ${WEB}@1`);
  expect(controller.entry(WEB)?.state).toBe('error');
});

it('a guest that was moved manually is adopted even if its former owner refuses a probe', async () => {
  const { where } = await foundOnNode2({ 'probe@1': [REFUSED, { ...RUNNING, state: 'stopped' }] });
  expect(where()).toBe('web@2');
});

async function migrating(answers: Record<string, Performed[]>): Promise<Bench> {
  const cluster = await guest(answers);
  cluster.controller.apply(WEB, { type: 'migrate', target: 2 });
  return cluster;
}

it('a guest that has arrived is not destroyed while the target refuses to resume it', async () => {
  const resumes = [...refusals(40), RUNNING];
  const answers = { 'probe@1': [HANDED_OVER], 'probe@2': [UNCLEAR], 'resume@2': resumes };
  const { orders, pass } = await migrating(answers);
  await pass(15_000);
  expect(orders).toContain(`resume ${WEB}@2`);
  expect(orders).not.toContain(`stop ${WEB}@2`);
});

it('a guest that is stopped just after it has arrived is resumed first, so that it shuts down cleanly', async () => {
  const answers: Record<string, Performed[]> = { 'probe@1': [REFUSED], 'resume@2': [REFUSED, RUNNING] };
  const { controller, orders, pass } = await migrating(answers);
  await pass(1_200);
  answers['probe@1'] = [REFUSED, HANDED_OVER];
  controller.apply(WEB, { type: 'disable' });
  await pass(20_000);
  expect(orders.filter((order) => /^(resume|stop) .*@2/.test(order))).toEqual([
    `resume ${WEB}@2`,
    `resume ${WEB}@2`,
    `stop ${WEB}@2`,
  ]);
});

it('a guest is not started while another member refuses to probe for it', async () => {
  const answers: Record<string, Performed[]> = {};
  const { controller, orders, pass } = await guest(answers);
  controller.apply(WEB, { type: 'disable' });
  await pass(5_000);
  answers['probe@2'] = [...refusals(200), RUNNING];
  const before = orders.length;
  controller.apply(WEB, { type: 'enable', target: 1 });
  controller.evaluate();
  await pass(120_000);
  expect(orders.slice(before)).not.toContain(`start ${WEB}@1`);
  expect(controller.entry(WEB)).toMatchObject({ state: 'started', owner: 2 });
});
