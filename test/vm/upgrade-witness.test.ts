/** The upgrade of the recommended setup. The feeder and the reset timer of the release keep running, and must still work. */
import { writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { silence } from '#test/lab/faults.ts';
import { WITNESS } from '#test/lab/lab.ts';
import { recordDrill } from '#test/lab/passed-drill.ts';
import { createBareHosts, runInit, shell } from './bare-hosts.ts';
import { lastConsoles, statusWhen } from './cluster.ts';
import { DESIGNS } from './designs.ts';
import { drbdFiles, drbdOf } from './drbd.ts';
import type { VmLab } from './lab.ts';
import { peerOf } from './scenarios.ts';
import {
  expectBuilds,
  GUEST,
  installRelease,
  type Observation,
  observe,
  onBoth,
  TIMING,
  upgrade,
} from './upgrade-scenario.ts';

/** The chip expires 90 s after the last acknowledgment, and the software reset follows 30 s later. */
const WATCHDOG = 'timeout="30s" lease="60s"';
const RESET_MS = 240_000;

let lab: VmLab;
let before: Observation;
let released: readonly string[];

/** The PIDs of each host's feeder and reset timer. The keeper is replaced when the last node has been upgraded. */
const residents = (): Promise<string[]> =>
  onBoth(lab, 'for name in feeder reset; do pgrep -ox --runstates=R,S,D picket-$name || :; done');

/** Returns the guest's service. The storage commands would take several minutes, and upgrade.test.ts uses them. */
async function createGuest(): Promise<string> {
  const { guest, disk, services, fill } = DESIGNS.drbd;
  await writeFile(`${lab.shared}/${GUEST}.xml`, guest.definition(GUEST, disk));
  await writeFile(`${lab.shared}/${GUEST}.console`, '');
  for (const [path, text] of Object.entries(await drbdFiles({ rate: '4M', fenceTimeout: 85 })))
    await onBoth(lab, `cat >/disk/${path} <<'END'\n${text}END`);
  const drbd = drbdOf(lab);
  await drbd.create();
  await drbd.drbdadm('n1', 'primary', 'r0');
  await fill(lab, 'tick.raw');
  await drbd.drbdadm('n1', 'secondary', 'r0');
  return services(GUEST).replace(/ domain=".*?"/, '');
}

/** With the default grace period, a host that is cut off would stop its guest in time, and would need no reset. */
function adapt(initialized: string, service: string): string {
  return initialized
    .replace(/ (keepalive|warntime|deadtime|initdead)=".*?"/g, '')
    .replace('<heartbeat', `$& ${TIMING}`)
    .replace(/<watchdog .*?\/>/, `<watchdog ${WATCHDOG}/>`)
    .replace('<cman', '$& no_quorum_grace="600s"')
    .replace(/<rm (.*?)\/>/, `<rm $1>${service}</rm>`);
}

/** Resolves when the peer would rely on the host's watchdog, which also requires that the witness is in use. */
function isSelfFencing(host: string): Promise<unknown> {
  return statusWhen(
    lab,
    peerOf(host),
    `self-fencing of ${host}`,
    ({ nodes, witness }) =>
      witness?.reachable === true &&
      nodes.find(({ name }) => name === host)?.fencing?.powerLoss?.survives === 'yes',
    RESET_MS,
  );
}

beforeAll(async () => {
  lab = await createBareHosts({ recommended: true, diskMiB: DESIGNS.drbd.size });
  // The kernel polls the BMC at the lowest priority, and the guest will compete for the only CPU.
  await onBoth(lab, 'renice -n -10 -p "$(pgrep -x kipmi0)"');
  await installRelease(lab, [...lab.nodes, WITNESS]);
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lastConsoles(lab, 12_000));
});
afterAll(() => lab?.destroy());

test('the release runs a guest, with a witness and armed watchdogs', async () => {
  await runInit(lab, `--bmc-agent fence_ipmi --witness ${lab.address(WITNESS, 'lan0')} --watchdog-fallback`);
  const xml = adapt(await shell(lab, 'n1', 'cat /etc/picket/cluster.xml'), await createGuest());
  await writeFile(`${lab.shared}/cluster.xml`, xml);
  await onBoth(
    lab,
    `cat /shared/cluster.xml >/etc/picket/cluster.xml; ${recordDrill('i6300ESB timer')}; systemctl enable --now picket`,
  );
  before = await observe(lab);
  released = await residents();
  await expectBuilds(lab, []);
  expect.soft(released).toEqual(lab.nodes.map(() => expect.stringMatching(/^\d+\n\d+\n$/)));
  expect(before).toMatchObject({ brokenCounts: [], fences: [], watchdogs: ['active\n', 'active\n'] });
});

test('the hosts are upgraded one after the other, without a restart of the guest', async () => {
  expect(before, 'the released cluster').toBeDefined();
  const upgraded: string[] = [];
  for (const node of lab.nodes) {
    await upgrade(lab, node);
    upgraded.push(node);
    expect.soft(await observe(lab), `after the upgrade of ${node}`).toEqual(before);
    await expectBuilds(lab, upgraded);
  }
});

test('the witness is upgraded', async () => {
  expect(before, 'the released cluster').toBeDefined();
  const processOf = () => shell(lab, WITNESS, 'systemctl show --value -p MainPID picket-witness');
  const first = await processOf();
  await upgrade(lab, WITNESS);
  expect(['0\n', first]).not.toContain(await processOf());
  await isSelfFencing(before.owner);
  expect(await observe(lab)).toEqual(before);
});

test("a host that is cut off lets the release's feeder expire, and its reset timer resets the host", async () => {
  expect(before, 'the released cluster').toBeDefined();
  const host = before.owner;
  expect.soft(await residents()).toEqual(released);
  // QEMU reports the expiry even if it has no effect, so one fault shows both resets.
  await lab.setWatchdogAction(host, 'none');
  const machine = await lab.machineEvents(host);
  try {
    await silence(lab.prefix, [lab.bmcAddress(host)]);
    await Promise.all([lab.cut(host, 'lan0'), lab.cut(host, 'lan1')]);
    expect((await machine.wait('WATCHDOG', RESET_MS)).data).toEqual({ action: 'none' });
    await machine.wait('RESET', RESET_MS);
  } finally {
    machine.close();
  }
  expect(await lab.orders(host)).toEqual(before.powerCommands[lab.nodes.indexOf(host)]);
});
