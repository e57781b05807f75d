/** The host facts that `picket doctor` collects from program output. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import type { CommandOutcome } from '#src/base/ports.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { inspectHost } from '#src/preflight/inspect-host.ts';
import { hostFindings } from '#src/views/doctor/nodes.ts';

const exited = (stdout: string, code = 0): CommandOutcome => ({ kind: 'exited', code, stdout, stderr: '' });
const UNIT =
  'LoadState=loaded\nActiveState=active\nUnitFileState=disabled\nNRestarts=2\nStateChangeTimestampMonotonic=40000000\n';
/** The time synchronization units, one paragraph each. Only the last one is running. */
const KEEPERS = ['chrony', 'chronyd', 'ntpsec', 'ntp', 'ntpd', 'systemd-timesyncd']
  .map((name, index) => `Id=${name}.service\nActiveState=${index === 5 ? 'active' : 'inactive'}\n`)
  .join('\n');

/** `answers` is keyed by the start of the command line. */
function check(answers: Readonly<Record<string, CommandOutcome>>, services: readonly ServiceConfig[] = []) {
  const run = ({ file, args }: { readonly file: string; readonly args: readonly string[] }) => {
    const line = [file, ...args].join(' ');
    const found = Object.entries(answers).find(([begin]) => line.startsWith(begin))?.[1];
    return Promise.resolve(found ?? ({ kind: 'not-started', reason: 'no such program' } as const));
  };
  const files = {
    read: async (path: string) =>
      new TextEncoder().encode(path === '/etc/os-release' ? 'ID=rhel\n' : '100.00 50.00\n'),
    list: () => Promise.resolve([]),
    stat: () => Promise.resolve(undefined),
  };
  return inspectHost(
    { clock: { wall: () => 1_000_000 }, commands: { run }, files },
    '/var/lib/picket',
    services,
  );
}

test('picketd, the clock and the disk', async () => {
  const found = await check({
    'systemctl show --property=LoadState': exited(UNIT),
    'systemctl show --property=Id': exited(KEEPERS),
    'timedatectl show': exited('NTP=yes\nCanNTP=yes\nNTPSynchronized=no\n'),
    findmnt: exited('1048576 2097152 ro,relatime /var\n'),
  });
  expect(found).toEqual({
    // 100 s after boot, the unit has been in that state for 60 s.
    unit: { state: 'active', atBoot: false, restarts: 2, since: 940_000 },
    clock: {
      synchronised: false,
      by: 'systemd-timesyncd.service',
      mend: ['systemctl', 'restart', 'systemd-timesyncd'],
    },
    disk: { path: '/var/lib/picket', mount: '/var', readOnly: true, free: 1_048_576, size: 2_097_152 },
    silent: [],
  });
});

test('a host without systemd reports fewer facts, and hanging programs are named', async () => {
  const late = { kind: 'timed-out', stdout: '', stderr: '' } as const;
  expect(await check({ systemctl: exited('', 1) })).toEqual({ silent: [] });
  const { silent, silentAreas } = await check({ systemctl: late, timedatectl: late, findmnt: late });
  expect(silentAreas).toEqual(['daemon', 'clocks', 'disk']);
  expect(silent).toEqual([
    'systemd did not respond within 3 s',
    'the time service (timedatectl) did not respond within 3 s',
    'the disk under /var/lib/picket did not respond within 3 s',
  ]);
});

test('reports a missing program that is needed to detect duplicates of the configured addresses', async () => {
  const text = `<cluster name="c" config_version="1"><fence_daemon allow_none="1"/>
<clusternodes><clusternode name="n1" nodeid="1"><address link="a" ip="10.0.0.1"/></clusternode></clusternodes>
<heartbeat><link name="a"/></heartbeat>
<rm><service name="web"><ip address="10.0.0.80"/><ip address="fd00::80" detect_duplicates="no"/></service></rm></cluster>`;
  const services = loadConfig(text, 'cluster.xml', agents).config?.services;
  expect(hostFindings('n1', await check({}, services), 0)).toMatchObject([
    {
      severity: 'warning',
      text: expect.stringContaining('without arping'),
      steps: [{ command: ['dnf', 'install', 'iputils'] }],
    },
  ]);
  expect(await check({ arping: exited('arping from iputils') }, services)).toEqual({ silent: [] });
});
