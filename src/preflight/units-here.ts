/** Whether systemd of this host knows the wanted units, and leaves them to Picket. */
import type { AskPorts } from './ask-host.ts';
import { createGuess } from './guesses.ts';
import { listFolders } from './paths-here.ts';
import { type UnitProperties, unitStates } from './unit-states.ts';
import type { Finding, Wanted } from './wanted.ts';

type UnitWanted = Extract<Wanted, { kind: 'unit' }>;

const UNIT_FOLDERS = [
  '/etc/systemd/system',
  '/run/systemd/system',
  '/usr/lib/systemd/system',
  '/lib/systemd/system',
];

/** Findings about the wanted units. Never rejects. */
export async function unitFindings(ports: AskPorts, all: readonly Wanted[]): Promise<readonly Finding[]> {
  const wanted = all.filter((one): one is UnitWanted => one.kind === 'unit');
  const names = [...new Set(wanted.map(({ name }) => name))];
  if (names.length === 0) return [];
  const stateOf = await unitStates(ports, names);
  if (stateOf === undefined) return [];
  const isMissing = [...stateOf.values()].some(({ LoadState }) => LoadState === 'not-found');
  const known = isMissing ? await knownUnits(ports) : [];
  const guess = createGuess();
  return wanted.flatMap((one) => judge(one, stateOf.get(one.name) ?? {}, (name) => guess(name, known)));
}

function judge(
  wanted: UnitWanted,
  { LoadState, UnitFileState }: UnitProperties,
  guess: (name: string) => string | undefined,
): readonly Finding[] {
  const { name } = wanted;
  if (LoadState === 'not-found') {
    const near = guess(name);
    const hint =
      near === undefined ? 'systemctl list-unit-files shows what it knows' : `did you mean "${near}"?`;
    return [{ wanted, message: `systemd of this host knows no ${name}`, hint }];
  }
  if (LoadState === 'masked')
    return [
      {
        wanted,
        message: `${name} is masked on this host: it can't be started`,
        hint: `systemctl unmask ${name}`,
      },
    ];
  if (LoadState === 'bad-setting' || LoadState === 'error')
    return [
      {
        wanted,
        message: `systemd of this host can't read ${name}`,
        hint: `systemctl status ${name} tells why`,
      },
    ];
  if (UnitFileState === 'enabled')
    return [
      {
        wanted,
        message: `${name} is enabled: systemd starts it at each boot of this host, wherever the service runs`,
        hint: `systemctl disable ${name}`,
      },
    ];
  return [];
}

/** Names of units with a file: systemctl needs seconds to list them on a busy host. */
async function knownUnits(ports: AskPorts): Promise<readonly string[]> {
  return [...(await listFolders(ports, UNIT_FOLDERS)).values()].flat();
}
