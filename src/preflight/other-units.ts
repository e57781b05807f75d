/** Queries the systemd units that the host checks depend on, and suggests systemctl commands for them. */
import { advise } from '#src/conditions/advise.ts';
import type { Step } from '#src/conditions/step.ts';
import { type AskPorts, ask } from './ask-host.ts';
import { propertiesOf, type UnitProperties } from './unit-states.ts';

const SHOWN = ['Id', 'LoadState', 'ActiveState', 'UnitFileState', 'Type'];

/** Returns the properties by requested name, or undefined if systemd does not respond. Never rejects. */
export async function unitStates(
  ports: AskPorts,
  names: readonly string[],
  more: readonly string[] = [],
): Promise<ReadonlyMap<string, UnitProperties> | undefined> {
  const output = await ask(ports, 'systemctl', [
    'show',
    `--property=${[...SHOWN, ...more].join(',')}`,
    '--',
    ...names,
  ]);
  // systemctl prints one paragraph per unit, in order. They are matched by position, because an alias has another Id.
  const states = (output ?? '').trim().split(/\n\n+/).map(propertiesOf);
  if (states.length !== names.length) return undefined;
  return new Map(names.map((name, index) => [name, states[index] ?? {}]));
}

export function isActive(state: UnitProperties | undefined): boolean {
  return state?.['ActiveState'] === 'active';
}

/** A remedy that consists of one systemctl command. `note` is appended to the hint but is not part of the command. */
export function systemctl(args: readonly string[], note = ''): { hint: string; steps: readonly Step[] } {
  const { text: hint, steps } = advise`${{ command: ['systemctl', ...args] }}${note}`;
  return { hint, steps };
}
