/** Asks systemd of this host about units. */
import { advise } from '#src/conditions/advise.ts';
import type { Step } from '#src/conditions/step.ts';
import { type AskPorts, ask } from './ask-host.ts';

export type UnitProperties = Readonly<Record<string, string>>;

const SHOWN = ['Id', 'LoadState', 'ActiveState', 'UnitFileState'];

/** Properties by the name that was asked for; undefined without an answer. Never rejects. */
export async function unitStates(
  ports: AskPorts,
  names: readonly string[],
): Promise<ReadonlyMap<string, UnitProperties> | undefined> {
  const told = await ask(ports, 'systemctl', ['show', `--property=${SHOWN.join(',')}`, '--', ...names]);
  // systemctl prints one paragraph for each unit, in the order of the names: an alias answers with another Id.
  const states = (told ?? '').trim().split(/\n\n+/).map(propertiesOf);
  if (states.length !== names.length) return undefined;
  return new Map(names.map((name, index) => [name, states[index] ?? {}]));
}

export function isActive(state: UnitProperties | undefined): boolean {
  return state?.['ActiveState'] === 'active';
}

export function isEnabled(state: UnitProperties | undefined): boolean {
  return /^enabled/.test(state?.['UnitFileState'] ?? '');
}

/** A remedy that consists of one systemctl command. The note only follows the command in the hint. */
export function systemctl(args: readonly string[], note = ''): { hint: string; steps: readonly Step[] } {
  const { text: hint, steps } = advise`${{ command: ['systemctl', ...args] }}${note}`;
  return { hint, steps };
}

/** Parses `name=value` lines. */
export function propertiesOf(paragraph = ''): UnitProperties {
  return Object.fromEntries(
    paragraph.split('\n').map((line) => [line.replace(/=.*/, ''), line.slice(line.indexOf('=') + 1).trim()]),
  );
}
