/** Asks LVM of this host for its settings, and where the disks beneath DRBD are. Looks at no disk. */
import { type AskPorts, ask, askAsRoot } from '../ask-host.ts';
import type { Complaint } from './complaint.ts';
import { lvmComplaints } from './lvm-check.ts';
import { LVM_SETTINGS, parseLvmSettings } from './lvm-settings.ts';
import { nodesMeant } from './nodes-meant.ts';
import type { UsedDefinition } from './resources-check.ts';

/** `isAlone`: whether the host has no other DRBD resources than those. Never rejects. */
export async function lvmHere(
  ports: AskPorts,
  used: readonly UsedDefinition[],
  isAlone: boolean,
): Promise<readonly Complaint[]> {
  const ofGuests = used.filter(({ use }) => use.guest);
  const volumes = ofGuests.flatMap(({ definition: { name, hosts }, use: { nodes, here } }) => {
    const own = hosts.find((host) => nodesMeant(host, nodes).some((node) => node.name === here));
    return (own?.volumes ?? []).map((volume) => ({ ...volume, resource: name }));
  });
  if (volumes.length === 0) return [];
  const paths = volumes.map(({ disk }) => (disk.startsWith('/') ? disk : '/'));
  const [told = '', linked = ''] = await Promise.all([
    askAsRoot(ports, 'lvmconfig', ['--type', 'full', ...LVM_SETTINGS]),
    ask(ports, 'readlink', ['-m', '--', ...paths]),
  ]);
  const settings = parseLvmSettings(told);
  if (settings === undefined) return [];
  const { devicesFile } = settings;
  // Without its file LVM goes by the filters, whatever the settings say.
  const listed =
    devicesFile === undefined
      ? undefined
      : await askAsRoot(ports, 'cat', ['--', `/etc/lvm/devices/${devicesFile}`]);
  const targets = linked.split('\n');
  const disks = volumes.map(({ minor, resource }, index) => ({
    minor,
    resource,
    beneath: [paths[index], targets[index]].flatMap((path) =>
      path?.startsWith('/dev/') === true ? path : [],
    ),
  }));
  return lvmComplaints(disks, settings, { listed, all: isAlone && ofGuests.length === used.length });
}
