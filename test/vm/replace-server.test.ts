/** A server of the reference pair is replaced under a new name, on the kernel's DRBD, while a client writes to its guest. */
import { readFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { BMC_USER } from '#test/lab/bmc.ts';
import { bootsDuring, longestGap, startClient } from '#test/lab/pair/client.ts';
import { GUESTS } from '#test/lab/pair/guest.ts';
import { HOSTS } from '#test/lab/pair/pair.ts';
import { failoverReady } from '#test/lab/pair/trial.ts';
import { until } from '#test/lab/until.ts';
import { asOperator, DEVICE, shell } from './bare-hosts.ts';
import { lastConsoles, statusWhen, WAIT_MS } from './cluster.ts';
import { SPARE } from './lab.ts';
import { createVirtualPair } from './virtual-pair.ts';

test('n3 replaces n2 and takes over its cable, without a restart or a lost write', {
  timeout: 90 * 60_000,
}, async () => {
  // Three hosts on two CPUs would otherwise miss Picket's fixed timeouts.
  const pair = await createVirtualPair('pair', console.log, { spare: true, slowdown: 3, guests: ['web0'] });
  const { lab } = pair;
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await lastConsoles(lab, 8_000));
    await lab.destroy();
  });
  await failoverReady(pair);
  await shell(lab, 'n1', 'picket migrate web0 n2');
  const client = startClient(`${lab.prefix}client`, GUESTS['web0'] ?? '');
  onTestFinished(() => void client.close());
  async function writes(): Promise<void> {
    const { length } = client.acknowledged;
    await until('writes of the guest', () => client.acknowledged.length > length + 5 || undefined, WAIT_MS);
  }
  const missingOn = async (node: string, records: readonly string[]) => {
    const disk = await readFile(`${lab.directory}/nodes/${node}/drbd0`, 'latin1');
    const found = new Set(disk.match(/[\da-f-]{36}-\d+\./g));
    return records.filter((record) => !found.has(record));
  };
  const records = () => client.acknowledged.map(({ record }) => record);

  await lab.cut(SPARE, 'lan1');
  await lab.powerOn(SPARE);
  await lab.reach(SPARE);
  await shell(lab, SPARE, 'virsh domcapabilities');
  await shell(lab, 'n1', `ssh-keyscan -T 60 ${SPARE} ${lab.address(SPARE, 'lan0')} >>/root/.ssh/known_hosts`);
  const login = `--bmc ${lab.bmcAddress(SPARE)} --bmc-user ${BMC_USER} --bmc-password-file /shared/bmc-password`;
  console.log(await asOperator(lab, `picket node add ${SPARE} ${login} --yes 2>&1`));
  const added = await shell(lab, 'n1', 'picket status');
  console.log(added);
  expect.soft(added).not.toMatch(/cannot start on n3|no copy|has no effect/);
  await writes();

  const early = records();
  const command = `picket node rebuild ${SPARE} --replaces n2 --device ${DEVICE} --yes`;
  const log = () => readFile(`${lab.shared}/rebuild.log`, 'utf8').catch(() => '');
  const rebuild = asOperator(lab, `${command} >/shared/rebuild.log 2>&1`, 3 * WAIT_MS).catch(String);
  const prompt = async () => (await log()).match(/Move the cable of link|^picket: /m) ?? undefined;
  await until('the request to move the cable', prompt, 2 * WAIT_MS, log, 2_000);
  await writes();
  await lab.cut('n2', 'lan1');
  await lab.heal(SPARE, 'lan1');
  await rebuild;
  console.log(await log());
  expect(await log()).toContain('picket node remove n2');
  expect.soft(JSON.parse(await asOperator(lab, `${command} --json`))).toMatchObject({ ok: true, steps: [] });

  console.log(await asOperator(lab, 'picket node remove n2 --yes 2>&1'));
  await lab.powerOff('n2');
  await statusWhen(lab, 'n1', '"Failover ready"', ({ readiness }) => readiness?.state === 'ready');
  expect.soft(await shell(lab, 'n1', 'picket config show')).not.toContain(' nodes=');
  await shell(lab, 'n1', `picket migrate web0 ${SPARE}`);
  await writes();

  client.readBack();
  expect(await until('the records of the guest', () => client.lost(), WAIT_MS)).toEqual([]);
  expect(bootsDuring(client.acknowledged)).toBe(0);
  console.log(`${client.acknowledged.length} writes, longest gap ${longestGap(client.acknowledged)} ms`);
  expect([
    await missingOn('n1', records()),
    await missingOn(SPARE, records()),
    await missingOn('n2', early),
  ]).toEqual([[], [], []]);
  expect(await Promise.all([...HOSTS, SPARE].map((node) => lab.orders(node)))).not.toContainEqual(
    expect.arrayContaining([expect.objectContaining({ order: 'set power 0' })]),
  );
});
