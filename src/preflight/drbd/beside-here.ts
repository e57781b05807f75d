/** Looks for units on this host that would use DRBD's devices, or start what stands on them, beside Picket. */
import { type AskPorts, ask } from '../ask-host.ts';
import { isActive, unitStates } from '../unit-states.ts';
import type { Complaint } from './complaint.ts';
import { multipathComplaints } from './multipath-check.ts';
import { MULTIPATH, unitComplaints, unitsBeside } from './units-check.ts';

/** `isAlone`: whether the host has no other DRBD resources than those. Never rejects. */
export async function besideComplaints(
  ports: AskPorts,
  resources: readonly string[],
  isAlone: boolean,
): Promise<readonly Complaint[]> {
  const states = await unitStates(ports, unitsBeside(resources));
  if (states === undefined) return [];
  const settings = isActive(states.get(MULTIPATH)) ? await ask(ports, 'multipath', ['-t']) : undefined;
  return [...unitComplaints(resources, states, isAlone), ...multipathComplaints(settings ?? '')];
}
