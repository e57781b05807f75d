/** Every entry of the list of host checks reaches `picket check`, doctor, the plans and the readiness. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { createHostCheck, createRequirementsCheck } from '#src/apps/daemon/host-check.ts';
import type { Commands } from '#src/base/ports.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';
import { checkHost } from '#src/preflight/check-host.ts';
import { HOST_CHECKS } from '#src/preflight/evaluate.ts';
import { questionsOf } from '#src/preflight/questions.ts';
import { type PretendedHost, pretend } from './pretended-host.ts';

const HOST: PretendedHost = {
  paths: {
    '/sys/class/net/br0': 'directory',
    '/etc/hosts': 'file',
    '/etc/libvirt/qemu/mail0.xml': 'file',
    '/usr/bin/prepare': 'program',
  },
  units: { 'app.service': 'loaded disabled inactive User=app', 'db.service': 'loaded enabled' },
  groups: ['shared sanlock'],
  replicas: ['r0'],
  missingModules: ['dlm'],
  fails: { 'getent passwd app': [2, ''] },
  prints: { 'cat /proc/xen/capabilities': 'control_d\n' },
};
const SHARED = '<lvm name="v" vg_name="shared" vg_access_mode="lvmlockd"/>';

/** For each check, a resource that it finds fault with. */
const FAULTS: Readonly<Record<string, string>> = {
  path: '<script name="s" file="/usr/bin/gone"/>',
  unit: '<systemd name="gone"/>',
  account: '<systemd name="app"/>',
  network: '<ip address="10.78.0.80/24"/>',
  'volume-group': '<lvm name="v" vg_name="gone"/>',
  'kernel-module': SHARED,
  'volume-group-locks': SHARED,
  'mount-point': '<netfs name="n" host="nas" export="/e" mountpoint="/etc/hosts"/>',
  'guest-name': '<vm name="mial0"/>',
  'unit-setup': '<systemd name="db"/>',
  'node-address': '',
  'bridge-name': '',
  drbd: '<ocf name="r" agent="linbit:drbd" drbd_resource="r1"/>',
  lockspace: SHARED,
  xen: '<vm name="mail0" migrate_bandwidth="400"/>',
};

function callers(resources: string, host = HOST, skipped = '') {
  const node = (id: number): string =>
    `<clusternode name="n${id}" nodeid="${id}"><address link="a" ip="10.0.7.${id}"/><fence><method name="m"><device name="d" plug="${id}"/></method></fence></clusternode>`;
  const text = `<cluster name="c" config_version="1"><clusternodes>${node(1)}${node(2)}</clusternodes>
<fencedevices><fencedevice name="d" agent="fence_x"/></fencedevices>
<heartbeat><link name="a"/></heartbeat><rm skip_network_probes="${skipped}"><service name="web">${resources}</service></rm></cluster>`;
  const { config, fencePlaces, problems } = loadConfig(text, 'f', agents);
  if (config === undefined || fencePlaces === undefined) throw new Error(JSON.stringify(problems));
  const units = { ...host.units, 'lvmlockd.service': 'masked masked' };
  const commands = pretend({ ...host, units }).commands as Commands;
  const ports = { clock: createClock(), files: createFiles(), commands };
  const inDaemon = createHostCheck(ports, { node: 'n1', runDirectory: '/run/picket', path: '/nowhere' });
  const questions = { ...questionsOf({ text, file: 'f', config, fencePlaces }, agents, 'n1'), services: [] };
  return {
    check: () => checkHost(questions, { ports, agents, runDirectory: '/run/picket' }, 60_000),
    doctor: () => inDaemon({ text, name: 'f' }, config.services),
    plan: () => inDaemon({ text, name: 'f' }, []),
    readiness: (extra: 'all' | readonly string[]) => createRequirementsCheck(ports, 1)(config, extra),
  };
}

function messages(problems: readonly ConfigProblem[], code: string): readonly string[] {
  return problems.filter(({ check }) => check === code).map(({ message }) => message);
}

test.each(HOST_CHECKS)(
  'all callers report the same finding of the check $code',
  async ({ code, cost, blocks }) => {
    expect(FAULTS).toHaveProperty([code]);
    const { check, doctor, plan, readiness } = callers(FAULTS[code] ?? '', HOST, 'br9');
    const found = messages(await check(), code);
    expect(found).not.toEqual([]);
    expect(messages(await doctor(), code)).toEqual(found);
    expect(messages(await plan(), code)).toEqual(found);

    const causes = async (extra: 'all' | readonly string[]): Promise<readonly string[]> =>
      (await readiness(extra)).unmet.filter((one) => one.code === code).map(({ text }) => text);
    const expected = blocks ? found.map((message) => message.replace(/^.*?": /, '')) : [];
    expect(await causes('all')).toEqual(expected);
    expect(await causes([code])).toEqual(expected);
    expect(await causes([])).toEqual(cost === 'cheap' ? expected : []);
  },
);

test('a check that timed out has neither passed nor found a fault', async () => {
  const { doctor, readiness } = callers('<systemd name="gone"/>', { ...HOST, hangs: ['systemctl'] });
  const found = (await doctor()).filter(({ check }) => check === 'unit');
  expect(found).toMatchObject([{ timedOut: true }]);
  expect(found[0]).not.toHaveProperty('prevents');
  expect(await readiness([])).toEqual({ unmet: [], unfinished: ['unit'] });
});

test('each check that a timeout affects is marked', async () => {
  const hangs = ['systemctl', 'vgs'];
  const { doctor } = callers(`<systemd name="app"/>${SHARED}`, { ...HOST, hangs });
  const marked = (await doctor()).flatMap(({ unfinished = [] }) => unfinished);
  expect(marked).toEqual(
    expect.arrayContaining(['unit', 'unit-setup', 'volume-group', 'volume-group-locks']),
  );
});

test('a path that an earlier resource may provide is reported only before the change', async () => {
  const { plan, doctor, readiness } = callers(
    '<script name="a" file="/usr/bin/prepare"><script name="b" file="/data/run"/></script>',
  );
  expect(messages(await plan(), 'path')).toEqual(['script "b": program /data/run does not exist']);
  expect(messages(await doctor(), 'path')).toEqual([]);
  expect((await readiness('all')).unmet).toEqual([]);
});
