/** Finds systemd units that bring up DRBD, promote it or start guests without Picket. */

import { isActive, systemctl } from '../other-units.ts';
import { type Complaint, warning } from '../requirements.ts';
import { isEnabled, type UnitProperties } from '../unit-states.ts';
import { guestStarter } from '../units.ts';

/** How each unit conflicts with Picket. */
const OTHERS: Readonly<Record<string, string>> = {
  'heartbeat.service': 'Heartbeat promotes DRBD and starts services independently of Picket',
  'rgmanager.service': 'rgmanager starts services independently of Picket',
  'pacemaker.service': 'Pacemaker promotes DRBD, starts guests and fences nodes independently of Picket',
  'corosync.service': 'another cluster manager may be using Corosync',
  'drbd-reactor.service': 'its promoter plugin promotes nodes independently of Picket',
};
const DRBD = 'drbd.service';
const GUESTS = 'libvirt-guests.service';
export const MULTIPATH = 'multipathd.service';

/** Returns the names of all units that can interfere with these DRBD resources. */
export function conflictingUnits(resources: readonly string[]): readonly string[] {
  return [...Object.keys(OTHERS), DRBD, GUESTS, MULTIPATH, ...resources.flatMap(unitsOf)];
}

/** `alone` means that cluster.xml lists all of this host's DRBD resources. */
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
    // The command for a running unit is only a hint, so that the operator reads the warning before running it.
    const remedy = isOn
      ? { hint: `systemctl disable --now ${name}, which also stops everything it manages` }
      : systemctl(['disable', name]);
    found.push({ message: `${unit} ${isOn ? 'is running' : 'is enabled'} on this host: ${why}`, ...remedy });
  };
  for (const [unit, why] of Object.entries(OTHERS)) complain(unit, why);
  for (const unit of resources.flatMap(unitsOf).filter((one) => one.startsWith('drbd-promote@')))
    complain(unit, 'it promotes this node regardless of where the service runs');
  for (const unit of resources.flatMap(unitsOf).filter((one) => one.startsWith('drbd@')))
    if (isEnabled(states.get(unit)))
      found.push(
        warning(
          `${unit} is enabled on this host, so a shutdown takes the disk down before Picket has moved the service`,
          `systemctl disable '${unit}'`,
        ),
      );
  // DRBD resources that are not in cluster.xml still need drbd.service.
  if (alone && isEnabled(states.get(DRBD)))
    found.push({
      message:
        'drbd.service is enabled on this host. It waits for the peer during boot, and reloading it disrupts migrations. Picket brings up the resources in cluster.xml itself',
      ...systemctl(['disable', 'drbd']),
    });
  if (isEnabled(states.get(GUESTS)))
    found.push({ code: 'libvirt-guests-enabled', ...guestStarter('libvirt-guests') });
  return found;
}

function unitsOf(resource: string): readonly string[] {
  // This matches the escaping of systemd-escape.
  const name = resource.replace(/[^\w:.]|^\./g, (sign) =>
    [...new TextEncoder().encode(sign)].map((byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join(''),
  );
  return [`drbd@${name}.target`, `drbd-promote@${name}.service`];
}
