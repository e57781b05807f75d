/** packaging/picket.service with the real systemd as process 1: readiness, crash, hang, restart, stop, reboot, picket reboot. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { until } from '#test/lab/until.ts';
import {
  bootTogether,
  createVmCluster,
  lastConsoles,
  ownerOf,
  statusOf,
  statusWhen,
  WAIT_MS,
} from './cluster.ts';
import type { VmLab } from './lab.ts';

const RM = `  <rm auto_failback="off">
    <failoverdomains>
      <failoverdomain name="prefer-n1" ordered="1">
        <failoverdomainnode name="n1" priority="1"/><failoverdomainnode name="n2" priority="2"/>
      </failoverdomain>
    </failoverdomains>
    <service name="web" domain="prefer-n1">
      <process name="web" command="/bin/sleep 1000000"/>
    </service>
  </rm>`;

let lab: VmLab;
let boots: Record<string, string>;

beforeAll(async () => {
  // A daemon takes seconds to start here, and must not be declared dead while systemd restarts it.
  lab = await createVmCluster({ rm: RM, deadtime: '600s', agent: 'fence_ipmi' });
  boots = { ...(await bootTogether(lab)) };
  await statusWhen(lab, 'n2', 'web on n1', (status) => ownerOf(status, 'web') === 'n1');
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lastConsoles(lab));
});
afterAll(async () => lab?.destroy());

/** Properties of the unit, as systemd reports them. */
async function unit(node: string, ...names: readonly string[]): Promise<Readonly<Record<string, string>>> {
  const text = await lab.must(node, ['systemctl', 'show', 'picket', `--property=${names.join(',')}`]);
  return Object.fromEntries(
    text
      .trim()
      .split('\n')
      .map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
  );
}
const daemon = async (node: string): Promise<string> => (await unit(node, 'MainPID'))['MainPID'] ?? '';
const program = (node: string): Promise<string> => lab.must(node, ['pgrep', '-f', '^/bin/sleep 1000000']);

/** Resolves when a new daemon has replaced `before` and joined a view of both nodes. */
async function anotherDaemon(node: string, before: string): Promise<void> {
  await until(
    `another daemon on ${node}`,
    async () => {
      const { MainPID, ActiveState } = await unit(node, 'MainPID', 'ActiveState');
      return ActiveState === 'active' && MainPID !== before ? true : undefined;
    },
    WAIT_MS,
    () => lastConsoles(lab),
    500,
  );
  await statusWhen(lab, node, 'a view of both', ({ view }) => view?.members.length === 2);
}

async function expectNoFence(): Promise<void> {
  for (const node of lab.nodes) expect(await lab.orders(node)).toEqual([]);
}

test('systemd treats the unit as started when the daemon is ready, and shows its status text', async () => {
  const shown = await unit(
    'n1',
    'Type',
    'ActiveState',
    'SubState',
    'StatusText',
    'NRestarts',
    'WatchdogUSec',
  );
  expect(shown).toMatchObject({ Type: 'notify', ActiveState: 'active', SubState: 'running', NRestarts: '0' });
  expect(shown['StatusText']).not.toBe('');
});

test('a killed daemon is restarted without affecting its services, and no node is fenced', async () => {
  const [before, process] = [await daemon('n1'), await program('n1')];
  await lab.must('n1', ['kill', '-KILL', before]);
  await anotherDaemon('n1', before);
  expect(await program('n1')).toBe(process);
  await expectNoFence();
});

test('a hung daemon is killed after WatchdogSec and restarted', async () => {
  const [before, process] = [await daemon('n1'), await program('n1')];
  await lab.must('n1', ['kill', '-STOP', before]);
  await anotherDaemon('n1', before);
  const log = await lab.must('n1', ['journalctl', '-u', 'picket', '-o', 'cat', '--no-pager']);
  expect(log).toContain('Watchdog timeout');
  expect(await program('n1')).toBe(process);
  await expectNoFence();
});

test('systemctl restart leaves the services as they are', async () => {
  const [before, process] = [await daemon('n1'), await program('n1')];
  await lab.must('n1', ['systemctl', 'restart', 'picket'], { timeout: WAIT_MS });
  await anotherDaemon('n1', before);
  expect(await program('n1')).toBe(process);
  const status = await statusOf(lab, 'n1');
  expect(status && ownerOf(status, 'web')).toBe('n1');
});

test('systemctl stop moves the services to the peer, and the unit stops without a failure', async () => {
  await lab.must('n1', ['systemctl', 'stop', 'picket'], { timeout: WAIT_MS });
  await statusWhen(lab, 'n2', 'web on n2', (status) => ownerOf(status, 'web') === 'n2');
  expect(await unit('n1', 'ActiveState', 'Result')).toEqual({ ActiveState: 'inactive', Result: 'success' });
  await expectNoFence();
});

test('a rebooting node leaves cleanly: the service moves, and no node is fenced', async () => {
  await lab.must('n1', ['systemctl', 'start', 'picket'], { timeout: WAIT_MS });
  await statusWhen(lab, 'n1', 'a view of both', ({ view }) => view?.members.length === 2);
  await lab.exec('n2', ['sh', '-c', 'systemctl reboot >/dev/null 2>&1 &']);
  await statusWhen(lab, 'n1', 'web on n1', (status) => ownerOf(status, 'web') === 'n1');
  boots['n2'] = await lab.reach('n2', boots['n2']);
  await statusWhen(lab, 'n2', 'a view of both', ({ view }) => view?.members.length === 2);
  await expectNoFence();
});

test('picket reboot drains and reboots the host, and waits until it can run services again', async () => {
  const before = boots['n1'];
  const output = await lab.must('n2', ['picket', 'reboot', 'n1', '--timeout', '15m'], {
    timeout: WAIT_MS,
  });
  expect(output).toContain('n1 has rejoined and can run services again');
  expect(output).toContain('service:web is running on n2');
  boots['n1'] = await lab.reach('n1', before);
  const status = await statusWhen(lab, 'n1', 'a view of both', ({ view }) => view?.members.length === 2);
  expect(ownerOf(status, 'web')).toBe('n2');
  await expectNoFence();
});
