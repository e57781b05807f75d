/** Pacemaker with its default timing, and one VirtualDomain resource for each guest. */
import type { Guest } from '#test/lab/libvirt.ts';
import { pairs } from '#test/lab/pacemaker.ts';
import { until } from '#test/lab/until.ts';
import { measureIdle } from '../lib/idle-node.ts';
import { otherThan, PRIVATE_SHM } from '../peers/hosts.ts';
import { pacemakerWith } from '../peers/pacemaker.ts';
import { bootTimes, type Plan, type Result, takeover, withGuests } from './guests.ts';

/** With their defaults, these parameters would add four calls of virsh to each operation. */
const PARAMETERS = {
  hypervisor: 'qemu:///system',
  autoset_utilization_cpu: 'false',
  autoset_utilization_host_memory: 'false',
  autoset_utilization_hv_memory: 'false',
};

/** The operations are those that the agent recommends. Picket has the same monitor interval. */
function primitive({ name, xmlFile }: Guest, isImportant: boolean): string {
  const id = `r-${name}`;
  return `<primitive id="${id}" class="ocf" provider="heartbeat" type="VirtualDomain">
<instance_attributes id="${id}-a">${pairs(id, { config: xmlFile, ...PARAMETERS })}</instance_attributes>
<meta_attributes id="${id}-meta">${pairs(id, { priority: isImportant ? '10' : '0' })}</meta_attributes>
<operations><op id="${id}-start" name="start" interval="0" timeout="90s"/><op id="${id}-stop" name="stop" interval="0" timeout="90s"/><op id="${id}-m" name="monitor" interval="10s" timeout="30s"/></operations></primitive>`;
}

export function measurePacemaker(plan: Plan): Promise<Result> {
  const { names } = plan;
  return withGuests(plan, { smallBmc: {} }, async (lab, libvirt, guests) => {
    const peer = pacemakerWith(guests.map((guest) => primitive(guest, guest === guests.at(-1))));
    // libvirt probes QEMU at its first use, which must not be part of the takeover.
    for (const node of lab.nodes)
      await lab.install(node, `${PRIVATE_SHM}\nvirsh capabilities >/dev/null\n${peer.boot(lab, node, 0)}\n`);
    await Promise.all(lab.nodes.map((node) => lab.boot(node)));
    await bootTimes(lab, names);
    const findOwner = async (): Promise<string | undefined> => {
      for (const node of lab.nodes) {
        const running = (await libvirt.virsh(node, 'list', '--name')).stdout.split('\n');
        if (names.every((name) => running.includes(name)) && (await peer.steady(lab, node))) return node;
      }
      return undefined;
    };
    const failing = await until('all guests on one node', findOwner, 120_000, undefined, 1_000);
    const survivor = otherThan(lab, failing);
    const cost = (node: string) => measureIdle(lab, node, plan.seconds, /^(pacemaker|corosync)/);
    const [owner, standby] = await Promise.all([cost(failing), cost(survivor)]);
    const confirmed = (): Promise<number> => peer.confirmed(lab, survivor);
    return {
      idle: { owner, standby },
      ...(!plan.isIdleOnly && (await takeover(lab, names, failing, confirmed))),
    };
  });
}
