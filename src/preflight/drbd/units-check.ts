/** Units of systemd that bring DRBD up, promote it or start guests beside Picket. Pure. */

import { isActive, isEnabled, systemctl, type UnitProperties } from '../unit-states.ts';
import { guestStarter } from '../units-here.ts';
import { type Complaint, warning } from '../wanted.ts';

/** What each does that is for Picket to do. */
const OTHERS: Readonly<Record<string, string>> = {
  'heartbeat.service': 'it promotes DRBD and starts services itself',
  'rgmanager.service': 'it starts services itself',
  'pacemaker.service': 'it promotes DRBD, starts guests and fences nodes itself',
  'corosync.service': 'another cluster manager stands on it',
  'drbd-reactor.service': 'its promoter makes nodes Primary itself',
};
const DRBD = 'drbd.service';
const GUESTS = 'libvirt-guests.service';
export const MULTIPATH = 'multipathd.service';

/** Names of all units that matter where cluster.xml has these DRBD resources. */
export function unitsBeside(resources: readonly string[]): readonly string[] {
  return [...Object.keys(OTHERS), DRBD, GUESTS, MULTIPATH, ...resources.flatMap(unitsOf)];
}

/** `alone`: whether cluster.xml has all DRBD resources of this host. */
export function unitComplaints(
  resources: readonly string[],
  states: ReadonlyMap<string, UnitProperties>,
  alone: boolean,
): readonly Complaint[] {
  const found: Complaint[] = [];
  const complain = (unit: string, why: string): void => {
    const isOn = isActive(states.get(unit));
    if (!isOn && !isEnabled(states.get(unit))) return;
    const name = unit.replace(/\.service$/, '');
    // The first command is not a step, because the operator must read what it stops.
    const remedy = isOn
      ? { hint: `systemctl disable --now ${name}, which also stops what it runs` }
      : systemctl(['disable', name]);
    found.push({ message: `${unit} ${isOn ? 'runs' : 'is enabled'} on this host: ${why}`, ...remedy });
  };
  for (const [unit, why] of Object.entries(OTHERS)) complain(unit, why);
  for (const unit of resources.flatMap(unitsOf).filter((one) => one.startsWith('drbd-promote@')))
    complain(unit, 'it makes this node Primary, wherever the service runs');
  for (const unit of resources.flatMap(unitsOf).filter((one) => one.startsWith('drbd@')))
    if (isEnabled(states.get(unit)))
      found.push(
        warning(
          `${unit} is enabled on this host: a shutdown takes the disk down before Picket has moved the service`,
          `systemctl disable '${unit}'`,
        ),
      );
  // Resources that are not in cluster.xml need it.
  if (alone && isEnabled(states.get(DRBD)))
    found.push({
      message:
        'drbd.service is enabled on this host: the boot waits there for the peer, and its reload disturbs migrations; Picket brings up what cluster.xml names',
      ...systemctl(['disable', 'drbd']),
    });
  if (isEnabled(states.get(GUESTS)))
    found.push({ code: 'libvirt-guests-enabled', ...guestStarter('libvirt-guests') });
  return found;
}

function unitsOf(resource: string): readonly string[] {
  // As systemd-escape writes it.
  const name = resource.replace(/[^\w:.]|^\./g, (sign) =>
    [...new TextEncoder().encode(sign)].map((byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join(''),
  );
  return [`drbd@${name}.target`, `drbd-promote@${name}.service`];
}
