/** A guest on Ceph RBD in a cluster of three hosts with a real systemd. Ceph runs on a fourth host. */
import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { CEPH_PACKAGES, type Ceph, startCeph } from '#test/lab/ceph.ts';
import { type Guest, installLibvirt, libvirtMissing } from '#test/lab/libvirt.ts';
import { installLibvirtUnits, obtainLibvirtUnits } from '#test/lab/libvirt-units.ts';
import { LONG_DEADTIME } from '#test/lab/picket.ts';
import {
  createSystemdHosts,
  type SystemdHosts,
  startPicket,
  systemdMissing,
} from '#test/lab/systemd-hosts.ts';
import { installPackages } from '#test/runner/packages.ts';

const missing = (await systemdMissing()) ?? (await libvirtMissing());
const NODES = ['n1', 'n2', 'n3'];
const add = (name: string): string => `picket guest add ${name} --set migrate_transport=tcp`;
const LOCK = 'rbd lock ls vms/web';

let hosts: SystemdHosts;
let ceph: Ceph;
let web: Guest;
let typo: Guest;

const output = (line: string): Promise<string> =>
  hosts.shell('n1', `(${line}) 2>&1 || echo "exit code $?"`, { timeout: 150_000 });

async function trialOn(node: string, pattern: RegExp): Promise<void> {
  await hosts.statusWhen(
    'n1',
    `a trial on ${node} with ${pattern}`,
    ({ services }) =>
      services[0]?.trials?.some((one) => one.node === node && pattern.test(`${one.state} ${one.why}`)) ===
      true,
    360_000,
  );
}

describe.skipIf(missing !== undefined || !installPackages(CEPH_PACKAGES))(
  'a guest on Ceph',
  { timeout: 480_000 },
  () => {
    beforeAll(async () => {
      hosts = await createSystemdHosts(
        async (lab) => {
          const libvirt = await installLibvirt({ ...lab, nodes: NODES });
          web = await libvirt.addGuest('web');
          typo = await libvirt.addGuest('typo');
        },
        [...NODES, 'x'],
      );
      const members = { ...hosts, lab: { ...hosts.lab, nodes: NODES } };
      [ceph] = await Promise.all([
        startCeph(hosts.lab, 'x'),
        installLibvirtUnits(members, await obtainLibvirtUnits()),
      ]);
      // With a journal, even a read takes the exclusive lock.
      await ceph.admin(
        `rbd import --image-feature exclusive-lock,journaling ${hosts.lab.shared}/web.raw vms/web`,
      );
      await Promise.all(NODES.map((node) => ceph.setKey(node, 'right')));
      for (const { name, xmlFile, define } of [web, typo]) {
        writeFileSync(xmlFile, readFileSync(xmlFile, 'utf8').replace(/<disk .*<\/disk>/s, ceph.disk(name)));
        await define('n3');
      }
      await startPicket(members, {
        name: 'ceph',
        timing: { keepalive: '500ms', warntime: '5s', deadtime: LONG_DEADTIME, initdead: '60s' },
        rm: '<rm on_network_loss="ignore"></rm>',
      });
      await hosts.shell('n3', 'virsh start web');
      await web.ticks(60_000);
    }, 400_000);
    afterEach(async ({ task }) => {
      if (task.result?.state === 'fail')
        console.error(await output('picket status --all'), await hosts.lastOutput());
    });
    afterAll(() => hosts?.lab.destroy());

    test('is refused if its image does not exist', async () => {
      expect(await output(`${add('typo')} --dry-run`)).toMatch(
        /cannot open rbd:vms\/typo.*No such file.*exit code 1/s,
      );
    });

    test('keeps its lock during a trial', async () => {
      // A running guest would take the lock back with its next write.
      await hosts.shell('n3', 'virsh suspend web');
      const lock = await ceph.admin(LOCK);
      expect(lock).toContain(hosts.lab.address('n3', 'lan0'));
      const plan = await output(`${add('web')} --dry-run`);
      const after = await ceph.admin(LOCK);
      await hosts.shell('n3', 'virsh resume web');
      expect(plan).toMatch(/trial start: passed\s+not tested: writing to network disks/);
      expect(after).toBe(lock);
    });

    test('is ready, and its untested part is not a warning', async () => {
      await hosts.shell('n1', `${add('web')} --yes`, { timeout: 150_000 });
      for (const node of ['n1', 'n2']) await trialOn(node, /^proven/);
      await expect
        .poll(() => output('picket status --check'), { timeout: 60_000, interval: 3_000 })
        .toContain('PICKET OK');
      for (const command of ['status', 'doctor'])
        expect(await output(`picket ${command}`)).toContain('Not tested: writing to network disks (web)');
    });

    test('is not ready after a changed key and a lost path, without picket doctor', async () => {
      await ceph.setReachable('n1', false);
      await ceph.setKey('n2', 'wrong');
      await trialOn('n2', /^failed disk vda: cannot open rbd:vms\/web .*(Permission denied|not permitted)/);
      await trialOn('n1', /^failed .*the server did not respond/);
      await hosts.statusWhen('n1', 'a verdict', ({ readiness }) => readiness?.state === 'not-ready');
      expect(await output('picket status --check')).toContain('PICKET WARNING');
    });

    test('fails over to the node that has been repaired', async () => {
      await ceph.setKey('n2', 'right');
      await trialOn('n2', /^proven/);
      await hosts.lab.setBootDelay('n3', 'never');
      await hosts.lab.powerOff('n3');
      const { services } = await hosts.statusWhen(
        'n1',
        'a start',
        ({ services: [one] }) => ['n1', 'n2'].includes(one?.owner ?? ''),
        90_000,
      );
      expect(services[0]?.owner).toBe('n2');
      await web.ticks(120_000);
      expect((await web.console()).flatMap(({ word }) => (word === 'TICK' ? [] : word))).toEqual([
        'UP',
        'UP',
      ]);
    });

    test('is proven again when the path returns', async () => {
      await ceph.setReachable('n1', true);
      await trialOn('n1', /^proven/);
    });

    test('is reported while Ceph is paused, and continues afterward', async () => {
      const reported = (expected: boolean) =>
        hosts.statusWhen(
          'n1',
          `an I/O fault: ${expected}`,
          (status) => JSON.stringify(status).includes('guest.io-fault') === expected,
          150_000,
        );
      await reported(false);
      await ceph.admin('ceph osd pause');
      await reported(true);
      await ceph.admin('ceph osd unpause');
      await web.ticks(60_000);
      await reported(false);
    });
  },
);
