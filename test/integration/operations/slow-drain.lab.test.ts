/** A host under systemd reboots while its guests need longer to migrate than the daemon's stop timeout. */
import { expect, onTestFinished, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { type Guest, installLibvirt, libvirtMissing } from '#test/lab/libvirt.ts';
import { installLibvirtUnits, obtainLibvirtUnits } from '#test/lab/libvirt-units.ts';
import { failoverDomain, LONG_DEADTIME } from '#test/lab/picket.ts';
import { createSystemdHosts, startPicket, systemdMissing } from '#test/lab/systemd-hosts.ts';
import { until } from '#test/lab/until.ts';

const missing = (await systemdMissing()) ?? (await libvirtMissing());
const packages = missing === undefined ? await obtainLibvirtUnits().catch(() => undefined) : undefined;

const NAMES = ['a', 'b', 'c'];
const RM = `<rm auto_failback="off">
  <failoverdomains>${failoverDomain('first', ['n1', 'n2'])}</failoverdomains>
  ${NAMES.map((name) => `<vm name="${name}" domain="first" migrate_transport="tcp"/>`).join('\n')}
</rm>`;
/** The three guests then need at least 25 s. */
const SLOW_LINKS =
  'for i in eth0 eth1; do tc qdisc add dev $i root tbf rate 16mbit burst 64k latency 30ms; done';
const SHORT_TIMEOUT = `mkdir -p /run/systemd/system/picket.service.d
  printf '[Service]\\nTimeoutStopSec=15s\\n' >/run/systemd/system/picket.service.d/short.conf
  systemctl daemon-reload`;

const allOn =
  (node: string) =>
  ({ services }: StatusDocument): boolean =>
    services.every(({ owner, state }) => owner === node && state === 'started');

test.skipIf(packages === undefined)(
  'all guests migrate, two at a time, and share the link',
  { timeout: 300_000 },
  async () => {
    const guests: Guest[] = [];
    const hosts = await createSystemdHosts(async (lab) => {
      const libvirt = await installLibvirt(lab);
      for (const name of NAMES) guests.push(await libvirt.addGuest(name, { fill: 16 }));
    });
    onTestFinished(async ({ task }) => {
      if (task.result?.state === 'fail') console.error(await hosts.lastOutput());
      await hosts.lab.destroy();
    });
    if (packages !== undefined) await installLibvirtUnits(hosts, packages);
    for (const guest of guests) await guest.define('n1');
    const timing = { keepalive: '200ms', warntime: '1s', deadtime: LONG_DEADTIME, initdead: '20s' };
    await startPicket(hosts, { name: 'guests', timing, rm: RM });
    await hosts.statusWhen('n1', 'the guests on n1', allOn('n1'));
    for (const guest of guests) await guest.ticks();
    await hosts.shell('n1', `${SLOW_LINKS}\n${SHORT_TIMEOUT}`);
    for (const target of ['reboot', 'poweroff'])
      expect(await hosts.shell('n1', `systemctl show --value -p JobTimeoutUSec ${target}.target`)).toBe('6h');

    await hosts.shutDown('n1', 'poweroff');
    // A veth pair reports 10 Gbit/s, so the budget is 1013 MiB/s.
    await until('two migrations with half of the budget each', async () => {
      const limits = await hosts.shell(
        'n1',
        `for g in ${NAMES.join(' ')}; do virsh -q migrate-getspeed $g; done`,
      );
      return limits.match(/^506$/gm)?.length === 2 || undefined;
    });
    let most = 0;
    const hasLeft = async (): Promise<StatusDocument | undefined> => {
      const status = await hosts.status('n2');
      most = Math.max(most, status.services.filter(({ state }) => state === 'migrating').length);
      return status.view?.members.length === 1 && allOn('n2')(status) ? status : undefined;
    };
    expect((await until('n1 to leave', hasLeft, 120_000)).fences).toEqual([]);
    expect(most).toBe(2);
    for (const guest of guests) {
      await guest.ticks();
      expect((await guest.console()).map(({ word }) => word).filter((word) => word !== 'TICK')).toEqual([
        'UP',
      ]);
    }
    await until('n1 to power off', async () => !(await hosts.lab.alive('n1')) || undefined, 60_000);
  },
);
