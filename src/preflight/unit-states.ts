/** Queries the state of systemd units on this host. */
import { advise } from '#src/conditions/advise.ts';
import type { Step } from '#src/conditions/step.ts';
import { type AskPorts, ask } from './ask-host.ts';

export type UnitProperties = Readonly<Record<string, string>>;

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

export function isEnabled(state: UnitProperties | undefined): boolean {
  return /^enabled/.test(state?.['UnitFileState'] ?? '');
}

/** A remedy that consists of one systemctl command. `note` is appended to the hint but is not part of the command. */
export function systemctl(args: readonly string[], note = ''): { hint: string; steps: readonly Step[] } {
  const { text: hint, steps } = advise`${{ command: ['systemctl', ...args] }}${note}`;
  return { hint, steps };
}

/** Parses `name=value` lines. A property that is repeated, such as ExecStart, gets one line for each value. */
export function propertiesOf(paragraph = ''): UnitProperties {
  const afterName = (line: string): string => line.slice(line.indexOf('=') + 1).trim();
  const byName = Map.groupBy(paragraph.split('\n'), (line) => line.replace(/=.*/, ''));
  return Object.fromEntries([...byName].map(([name, lines]) => [name, lines.map(afterName).join('\n')]));
}
