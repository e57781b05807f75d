/** Picket takes over a guest that Pacemaker's VirtualDomain agent has started. */
import { expect, onTestFinished, test } from 'vitest';
import { brokenCounts } from '#test/lab/guest-hosts.ts';
import { watchGuests } from '#test/lab/guest-watch.ts';
import { type Guest, installLibvirt, libvirtMissing } from '#test/lab/libvirt.ts';
import { installLibvirtUnits, obtainLibvirtUnits } from '#test/lab/libvirt-units.ts';
import { startPacemaker } from '#test/lab/pacemaker.ts';
import { createSystemdHosts } from '#test/lab/systemd-hosts.ts';
import {
  everywhere,
  importEverywhere,
  pacemakerMissing,
  runsOn,
  SLOW,
  switchBack,
  switchToPicket,
} from './fixture.ts';

const missing = (await pacemakerMissing()) ?? (await libvirtMissing());

test.skipIf(missing)(
  'Pacemaker starts the guest before the switch and after the switch back, and Picket takes it over live',
  { timeout: 400_000 },
  async () => {
    let guest!: Guest;
    const hosts = await createSystemdHosts(async (lab) => {
      guest = await (await installLibvirt(lab)).addGuest('web');
    });
    const watch = watchGuests(hosts.lab);
    onTestFinished(async () => {
      await watch.stop();
      await hosts.lab.destroy();
    });
    await installLibvirtUnits(hosts, await obtainLibvirtUnits());
    await everywhere(hosts, 'systemctl disable libvirt-guests');
    await startPacemaker(
      hosts,
      `<primitive id="guest" class="ocf" provider="heartbeat" type="VirtualDomain">
      <instance_attributes id="a"><nvpair id="a-1" name="config" value="${guest.xmlFile}"/>
        <nvpair id="a-2" name="hypervisor" value="qemu:///system"/>
        <nvpair id="a-3" name="migration_transport" value="tcp"/></instance_attributes>
      <meta_attributes id="m"><nvpair id="m-1" name="allow-migrate" value="true"/>
        <nvpair id="m-2" name="resource-stickiness" value="100"/></meta_attributes>
      <operations><op id="guest-monitor" name="monitor" interval="2s"/></operations></primitive>`,
      '<rsc_location id="home" rsc="guest" node="n2" score="10"/>',
    );
    const startedByPacemaker = async () => {
      await hosts.shell(
        'n2',
        'until virsh domstate web 2>&1 | grep running; do sleep 1; done; crm_resource --wait',
        SLOW,
      );
      await guest.ticks();
    };
    const startManually = () => hosts.shell('n1', `virsh create ${guest.xmlFile}`);
    await startedByPacemaker();
    await importEverywhere(hosts);
    await hosts.shell('n2', 'virsh destroy web');
    await startedByPacemaker();

    await hosts.shell('n1', 'cp /etc/picket/imported.xml /etc/picket/cluster.xml');
    await expect(startManually()).rejects.toThrow('Pacemaker is running on this host');
    await hosts.shell('n1', 'rm /etc/picket/cluster.xml');

    await switchToPicket(hosts);
    await runsOn(hosts, 'n2');
    await hosts.shell('n2', `virsh define ${guest.xmlFile}`);
    await expect(startManually()).rejects.toThrow('web is managed by Picket');
    await switchBack(hosts, 'guest');
    await startedByPacemaker();

    await everywhere(hosts, 'rm -rf /etc/picket/* /var/lib/picket/*');
    const lastBoot = (await guest.console()).findLastIndex(({ word }) => word === 'UP');
    expect(await importEverywhere(hosts)).toContain('only after you have stopped the old cluster manager');
    expect(await switchToPicket(hosts)).toEqual(['stopped', 'running']);
    await runsOn(hosts, 'n2');
    await hosts.shell('n2', `virsh define ${guest.xmlFile}; picket move web n1`, SLOW);
    await runsOn(hosts, 'n1');
    await guest.ticks();
    const lines = (await guest.console()).slice(lastBoot);
    expect(brokenCounts('web', lines)).toEqual([]);
    expect(lines.map(({ word }) => word).filter((word) => word !== 'TICK')).toEqual(['UP']);

    await hosts.lab.setBootDelay('n1', 'never');
    await hosts.lab.kill('n1');
    await runsOn(hosts, 'n2');
    await guest.ticks();
    expect(watch.doubles).toEqual([]);
  },
);
