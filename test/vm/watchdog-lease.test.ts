/** The feeder process with the kernel's i6300esb driver, under systemd. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { until } from '#test/lab/until.ts';
import { bootTogether, createVmCluster, lastConsoles, ownerOf, statusWhen, WAIT_MS } from './cluster.ts';
import type { VmLab } from './lab.ts';
import type { QmpEvents } from './qmp.ts';

/** An emulated host needs several seconds to start a feeder, and longer to start a daemon. */
const TIMEOUT_S = 40;
const LEASE_S = 150;
const RM = `  <rm><failoverdomains>
      <failoverdomain name="n1" restricted="1"><failoverdomainnode name="n1"/></failoverdomain>
    </failoverdomains>
    <service name="web" domain="n1"><process name="web" command="/bin/sleep 1000000"/></service>
  </rm>`;

let lab: VmLab;
let machine: QmpEvents;

beforeAll(async () => {
  const more = `<watchdog timeout="${TIMEOUT_S}s" lease="${LEASE_S}s"/>`;
  lab = await createVmCluster({ rm: RM, more, deadtime: '240s', agent: 'fence_ipmi' });
  await bootTogether(lab);
  machine = await lab.machineEvents('n1');
  await statusWhen(lab, 'n2', 'web on n1', (status) => ownerOf(status, 'web') === 'n1');
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lastConsoles(lab));
});
afterAll(async () => {
  machine?.close();
  await lab?.destroy();
});

const shell = async (script: string, node = 'n1'): Promise<string> =>
  (await lab.must(node, ['sh', '-c', script], { timeout: WAIT_MS })).trim();
const feeder = (node = 'n1'): Promise<string> => shell('pgrep -x picket-feeder || :', node);
const driver = (name: string, node = 'n1'): Promise<string> =>
  shell(`cat /sys/class/watchdog/watchdog0/${name}`, node);
const signalDaemon = (signal: string): Promise<string> =>
  shell(`systemctl kill --kill-whom=main --signal=${signal} picket`);

/** Resolves when the host has stayed up for longer than the device's timeout. */
async function outlastsTimeout(): Promise<void> {
  await shell(`sleep ${TIMEOUT_S + 2}`);
  expect(machine.seen.map(({ event }) => event)).not.toContain('WATCHDOG');
}

test('the feeder arms the watchdog, and is protected from memory pressure', async () => {
  expect([await driver('state'), await driver('timeout')]).toEqual(['active', String(TIMEOUT_S)]);
  const pid = await feeder();
  expect(await shell(`cat /proc/${pid}/oom_score_adj; grep VmLck /proc/${pid}/status`)).toMatch(
    /^-1000\nVmLck:\s+[1-9]/s,
  );
});

test('a daemon may stall for longer than the timeout', async () => {
  await signalDaemon('STOP');
  await outlastsTimeout();
  await signalDaemon('CONT');
});

test('a restarted daemon takes over the feeder, and replaces it when it is stopped', async () => {
  const before = await feeder();
  await shell('systemctl restart picket');
  await statusWhen(lab, 'n1', 'the takeover', ({ nodes }) => nodes[0]?.watchdog?.armed === true);
  expect(await feeder()).toBe(before);
  await shell(`kill -STOP ${before}`);
  await until('another feeder', async () => !['', before].includes(await feeder()) || undefined, WAIT_MS);
  await outlastsTimeout();
});

test('stopping Picket disarms the watchdog and ends the feeder', async () => {
  await shell('systemctl stop picket', 'n2');
  expect([await driver('state', 'n2'), await feeder('n2')]).toEqual(['inactive', '']);
});

test('the host is reset if the daemon stays dead', async () => {
  await shell(`mkdir -p /run/systemd/system/picket.service.d
    printf '[Service]\\nRestart=no\\n' >/run/systemd/system/picket.service.d/dead.conf
    systemctl daemon-reload`);
  await signalDaemon('KILL');
  expect((await machine.wait('WATCHDOG', WAIT_MS)).data).toEqual({ action: 'reset' });
});
