/**
 * Detects umbrella units, such as Debian's postgresql.service, which only start other units. An umbrella stays active when
 * those units die, and its stop does not wait for them.
 */
import { listed } from '#src/conditions/format.ts';

const WORK = ['ExecStartPre', 'ExecStart', 'ExecStartPost', 'ExecStop', 'ExecStopPost'];
const PROPERTIES = ['Id', 'Type', 'RemainAfterExit', 'Wants', 'Requires', 'BindsTo', 'ConsistsOf', ...WORK];
const NO_OPERATION = /^\{ path=(?:\S*\/)?(?:true|echo) ;/;

/** Whether the unit needs the additional query, which most units can skip. */
export function mayBeUmbrella(unit: string, type: string | undefined): boolean {
  return type === 'oneshot' || unit.endsWith('.target');
}

/** The systemctl arguments whose output `umbrellaMembers` reads. */
export function umbrellaQuery(unit: string): readonly string[] {
  return ['show', `--property=${PROPERTIES.join(',')}`, '--', unit];
}

/** Returns the services that an umbrella unit groups, which may be none. Returns undefined for any other unit. */
export function umbrellaMembers(output: string): readonly string[] | undefined {
  // systemctl prints one line for each command of an Exec property.
  const values = (...names: readonly string[]): readonly string[] =>
    output.split('\n').flatMap((line) => {
      const [, name = '', value = ''] = /^(\w+)=(.+)$/.exec(line) ?? [];
      return names.includes(name) ? [value] : [];
    });
  const services = (...names: readonly string[]): readonly string[] =>
    [...new Set(values(...names).flatMap((value) => value.split(' ')))]
      // A name with a backslash is printed in quotes, with the backslash doubled.
      .map((name) => name.replaceAll('"', '').replaceAll('\\\\', '\\'))
      .filter((name) => name.endsWith('.service'))
      .toSorted();
  // systemd stops a unit when a unit that it is bound to dies.
  if (services('BindsTo').length > 0) return undefined;
  const started = services('Wants', 'Requires');
  if (values('Id')[0]?.endsWith('.target') === true) return started.length > 0 ? started : undefined;
  const staysActive = values('Type')[0] === 'oneshot' && values('RemainAfterExit')[0] === 'yes';
  if (!staysActive || !values(...WORK).every((command) => NO_OPERATION.test(command))) return undefined;
  return started.length > 0 ? started : services('ConsistsOf');
}

/** Returns undefined if Picket monitors all members separately, because the umbrella then hides nothing. */
export function umbrellaProblem(
  unit: string,
  members: readonly string[],
  isMonitored: (unit: string) => boolean,
): { readonly message: string; readonly hint: string } | undefined {
  const hidden = members.filter((member) => !isMonitored(member));
  if (members.length > 0 && hidden.length === 0) return undefined;
  const elements = hidden.map((member) => `<systemd name="${member.replace(/\.service$/, '')}"/>`);
  const unseen = hidden.length === 0 ? 'any failure' : `a failure of ${listed(hidden)}`;
  return {
    message: `${unit} is an umbrella unit that runs no program, so Picket cannot detect ${unseen}`,
    hint: `in cluster.xml, replace it with ${elements.join(' ') || 'the unit that runs the program'}`,
  };
}
