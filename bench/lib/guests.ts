/** The measurements of bench:guests on two hosts with real libvirt daemons, one per function, in wall-clock ms. */
import type { GuestHosts } from '#test/lab/guest-hosts.ts';
import { type Guest, libvirtUri } from '#test/lab/libvirt.ts';

const now = (): number => performance.timeOrigin + performance.now();

export interface DeathTimes {
  /** From the death of QEMU until Picket reported the failure. */
  readonly noticed: number;
  /** From the death until the agent's start was called. */
  readonly called: number;
  /** From the death until libvirt and the agent reported the guest as started. */
  readonly started: number;
}

/** Kills the guest's QEMU process, and resolves when the guest's counter advances again. */
export async function death(hosts: GuestHosts, node: string, name: string): Promise<DeathTimes> {
  await hosts.guest(name).ticks();
  const events = hosts.events(node);
  const killed = now();
  await hosts.libvirt.signalGuest(node, name, 'KILL');
  const when = async (what: string): Promise<number> => {
    const event = await events.wait(
      `${what} of ${name}`,
      (one) => one.name === what && one.service === `vm:${name}` && one.at >= Math.floor(killed),
      60_000,
    );
    return event.at - killed;
  };
  const times = {
    noticed: await when('resource.failed'),
    called: await when('resource.starting'),
    started: await when('resource.started'),
  };
  await hosts.started(name, node);
  await hosts.guest(name).ticks();
  // Disabling the service ends its series of failures, which would delay the next restart and then move the guest.
  const control = await hosts.control(node);
  await control.service({ verb: 'disable', service: `vm:${name}` });
  await control.service({ verb: 'enable', service: `vm:${name}` });
  await hosts.started(name, node);
  return times;
}

/** Times a virsh migration of an unmanaged guest, with the options that the agent uses. */
export async function virshMigration(
  hosts: GuestHosts,
  guest: Pick<Guest, 'name'>,
  from: string,
  to: string,
): Promise<number> {
  const address = hosts.lab.address(to, 'lan0');
  const begin = now();
  const { code, stderr } = await hosts.libvirt.virsh(
    from,
    ...['migrate', '--p2p', '--persistent', '--live', '--auto-converge'],
    ...['--domain', guest.name, '--desturi', libvirtUri(address), '--migrateuri', `tcp://${address}`],
  );
  if (code !== 0) throw new Error(`virsh migrate: ${stderr}`);
  return now() - begin;
}

/** Times a migrate command until the daemon reports completion. */
export async function picketMigration(hosts: GuestHosts, name: string, to: string): Promise<number> {
  const control = await hosts.control('n1');
  const begin = now();
  const { code, message } = await control.service({ verb: 'migrate', service: `vm:${name}`, node: to });
  if (code !== 'SUCCESS') throw new Error(`picket migrate: ${message}`);
  return now() - begin;
}

/** Times a standby command until all services have left the node. */
export async function drain(hosts: GuestHosts, node: string, names: readonly string[]): Promise<number> {
  const to = node === 'n1' ? 'n2' : 'n1';
  const control = await hosts.control(to);
  for (const name of names) await hosts.started(name, node);
  const begin = now();
  const { code, message } = await control.restrict({ verb: 'standby', node, wait: true });
  if (code !== 'SUCCESS') throw new Error(`picket standby: ${message}`);
  const took = now() - begin;
  for (const name of names) await hosts.started(name, to);
  await control.restrict({ verb: 'online', node, stay: true });
  return took;
}

/** Limits what each host sends on each of its links, in Mbit/s. */
export async function limitLinks({ lab }: GuestHosts, rate: number): Promise<void> {
  const limit = ['root', 'tbf', 'rate', `${rate}mbit`, 'burst', '64k', 'latency', '30ms'];
  for (const node of lab.nodes)
    for (const device of ['eth0', 'eth1']) {
      const { code, stderr } = await lab.exec(node, ['tc', 'qdisc', 'add', 'dev', device, ...limit]);
      if (code !== 0) throw new Error(`tc: ${stderr}`);
    }
}
