/** Follows docs/migration-pacemaker.md on hosts where a real Pacemaker runs an address, a file system and a unit. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startPacemaker } from '#test/lab/pacemaker.ts';
import { PASSWORD } from '#test/lab/picket.ts';
import { must, run } from '#test/lab/run.ts';
import { createSystemdHosts, type SystemdHosts } from '#test/lab/systemd-hosts.ts';
import { until } from '#test/lab/until.ts';
import {
  everywhere,
  importEverywhere,
  pacemakerMissing,
  runsOn,
  SLOW,
  switchBack,
  switchToPicket,
} from './fixture.ts';

const missing = await pacemakerMissing();

const UNIT = `[Service]\nExecStart=/bin/sh -c 'hostname >>/srv/shop/starts; sync /srv/shop/starts; exec sleep infinity'\n`;

describe.skipIf(missing)('a running Pacemaker cluster', { timeout: 240_000 }, () => {
  let hosts: SystemdHosts;
  let device = '';
  let address = '';
  let before = '';
  /** Changes if the unit, the mount or the address is stopped and started again. */
  const fingerprint = (node: string) =>
    hosts.shell(
      node,
      `systemctl show shop --property=InvocationID,ActiveState; cat /srv/shop/starts
       dumpe2fs -h ${device} 2>/dev/null | grep 'Mount count'; ip -o address show to ${address}; cat /run/removed`,
    );

  async function takeOver() {
    expect(await switchToPicket(hosts)).toEqual(['running', 'stopped']);
    await runsOn(hosts, 'n1');
  }

  beforeAll(async () => {
    hosts = await createSystemdHosts();
    const { lab } = hosts;
    await must(['mkfs.ext4', '-q', `${lab.shared}/disk`, '16M']);
    device = (await must(['losetup', '--find', '--show', `${lab.shared}/disk`])).trim();
    address = lab.address('n1', 'lan0').replace(/\d+$/, '200');
    const number = device.replace('/dev/loop', '');
    const makeDevice = `b ${device} 0600 - - - 7:${number}\nd /srv/shop\n`;
    for (const node of lab.nodes) {
      await hosts.write(node, '/etc/systemd/system/shop.service', UNIT);
      await hosts.shell(node, `mkdir -p /etc/tmpfiles.d; printf '${makeDevice}' >/etc/tmpfiles.d/shop.conf`);
    }
    await everywhere(hosts, 'systemd-tmpfiles --create shop.conf; systemctl daemon-reload');
    await startPacemaker(
      hosts,
      `<group id="shop">
        <primitive id="data" class="ocf" provider="heartbeat" type="Filesystem"><instance_attributes id="data-a">
          <nvpair id="data-1" name="device" value="${device}"/><nvpair id="data-2" name="directory" value="/srv/shop"/>
          <nvpair id="data-3" name="fstype" value="ext4"/></instance_attributes></primitive>
        <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="address-a">
          <nvpair id="address-1" name="ip" value="${address}"/></instance_attributes></primitive>
        <primitive id="server" class="systemd" type="shop">
          <operations><op id="server-m" name="monitor" interval="5s"/></operations></primitive>
      </group>`,
      '<rsc_location id="home" rsc="shop" node="n1" score="10"/>',
    );
    await until(
      'Pacemaker to start the group',
      async () => (await hosts.unit('n1', 'shop', 'ActiveState'))['ActiveState'] === 'active' || undefined,
      90_000,
      () => hosts.lastOutput(),
    );
    await hosts.shell(
      'n1',
      `crm_resource --wait; touch /run/removed
       systemd-run sh -c 'ip -o monitor address | grep --line-buffered "Deleted.*${address}" >/run/removed'`,
      SLOW,
    );
    before = await fingerprint('n1');
  }, 300_000);

  afterAll(async () => {
    await hosts?.lab.destroy();
    if (device) await run(['losetup', '--detach', device]);
  });

  test('is imported through cibadmin, and Picket refuses to start while Pacemaker runs', async () => {
    const output = await importEverywhere(hosts);
    expect(output).toContain('wrote /etc/picket/imported.xml');
    expect(output + (await hosts.shell('n1', 'cat /etc/picket/imported.xml'))).not.toContain(PASSWORD);
    await hosts.shell('n1', 'cp /etc/picket/imported.xml /etc/picket/cluster.xml');
    await expect(hosts.shell('n1', 'picket adopt')).rejects.toThrow('Pacemaker is still running');
    await expect(hosts.shell('n1', 'systemctl start picket')).rejects.toThrow('exit code 1');
    expect(await hosts.unit('n1', 'picket', 'ExecMainStatus')).toEqual({ ExecMainStatus: '78' });
  });

  test('is taken over without a restart', async () => {
    await takeOver();
    expect(before).toMatch(/ActiveState=active\n.*n1\nMount count: +1\n.*inet /s);
    expect(await fingerprint('n1')).toBe(before);
  });

  test('cannot be started again while Picket runs', async () => {
    await hosts.shell('n2', 'systemctl unmask pacemaker corosync');
    await expect(hosts.shell('n2', 'systemctl start pacemaker')).rejects.toThrow('Assertion failed');
    await hosts.shell('n2', 'systemctl stop corosync');
  });

  test('can be handed back to Pacemaker', async () => {
    await switchBack(hosts, 'server');
    before = await fingerprint('n1');
    expect(before).toMatch(/ActiveState=active\n.*n1\nn1\nMount count: +2\n/s);
  });

  test('survives a host crash under Picket, with the imported fence device', async () => {
    await takeOver();
    expect(await fingerprint('n1')).toBe(before);
    await hosts.lab.setBootDelay('n1', 'never');
    await hosts.lab.kill('n1');
    await runsOn(hosts, 'n2');
    expect((await hosts.lab.orders('n1')).map(({ order }) => order)).toContain('set power 0');
    expect(await hosts.shell('n2', `cat /srv/shop/starts; ip -o address show to ${address}`)).toMatch(
      /^n1\nn1\nn2\n.*inet /,
    );
  });
});
