/** Inspects picketd's unit, the clock and the disks for `picket doctor`. Has no side effects and never hangs. */
import { probedAddress, probeProgram } from '#src/agents/mapped/duplicate-address.ts';
import type { ClockFacts, DiskFacts, HostFacts, MissingProbe } from '#src/api/types/host-facts.ts';
import type { Clock, Commands, Files } from '#src/base/ports.ts';
import { readDistribution } from '#src/conditions/packages.ts';
import type { Area } from '#src/conditions/types.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { type AskPorts, answerOf, ask } from './ask-host.ts';
import { backingDisksHere } from './drbd/backing-disks.ts';
import { sharedVolumes } from './lockspaces/volume-sizes.ts';
import { isActive, unitStates } from './other-units.ts';
import { ownUnit, propertiesOf } from './unit-states.ts';

export interface InspectPorts extends AskPorts {
  readonly clock: Pick<Clock, 'wall'>;
  readonly files: Pick<Files, 'read' | 'stat' | 'list'>;
}

/** Time synchronization units, each with the command that corrects the clock immediately. */
const TIME_KEEPERS: readonly (readonly [unit: string, fix: readonly string[]])[] = [
  ['chrony.service', ['chronyc', 'makestep']],
  ['chronyd.service', ['chronyc', 'makestep']],
  ['ntpsec.service', ['systemctl', 'restart', 'ntpsec']],
  ['ntp.service', ['systemctl', 'restart', 'ntp']],
  ['ntpd.service', ['systemctl', 'restart', 'ntpd']],
  ['systemd-timesyncd.service', ['systemctl', 'restart', 'systemd-timesyncd']],
];

/** `state` is the persistent state directory. Never rejects. */
export async function inspectHost(
  ports: InspectPorts,
  state: string,
  services: readonly ServiceConfig[] = [],
): Promise<HostFacts> {
  const silent: string[] = [];
  const silentAreas: Area[] = [];
  function unchecked(area: Area, message: string): void {
    if (silent.includes(message)) return;
    silent.push(message);
    silentAreas.push(area);
  }
  /** Returns ports that record each timeout in `silent`. */
  function watched(area: Area, subject: string): InspectPorts {
    const run: Commands['run'] = async (command) => {
      const outcome = await ports.commands.run(command);
      if (outcome.kind === 'timed-out')
        unchecked(area, `${subject} did not respond within ${command.timeout / 1_000} s`);
      return outcome;
    };
    return { clock: ports.clock, files: ports.files, commands: { run } };
  }
  const [unit, clock, disk, missingProbes, volumes, backingDisks] = await Promise.all([
    ownUnit(watched('daemon', 'systemd')),
    clockHere(watched('clocks', 'the time service (timedatectl)')),
    diskHere(watched('disk', `the disk under ${state}`), state),
    findMissingProbes(ports, services),
    sharedVolumes(ports.files).catch((error: Error) => {
      unchecked('storage', `cannot check the sizes of the shared volumes: ${error.message}`);
      return [];
    }),
    backingDisksHere(
      watched('storage', "cannot check DRBD's sector sizes and resync rates: a program"),
      services,
    ),
  ]);
  return {
    ...(unit && { unit }),
    ...(clock && { clock }),
    ...(disk && { disk }),
    ...(missingProbes.length > 0 && { missingProbes }),
    ...(volumes.length > 0 && { volumes }),
    ...(backingDisks.length > 0 && { backingDisks }),
    silent,
    ...(silent.length > 0 && { silentAreas }),
  };
}

async function clockHere(ports: InspectPorts): Promise<ClockFacts | undefined> {
  const output = propertiesOf(await ask(ports, 'timedatectl', ['show']));
  if (output['NTPSynchronized'] === undefined) return undefined;
  const states = await unitStates(
    ports,
    TIME_KEEPERS.map(([unit]) => unit),
  );
  const [by = '', remedy] = TIME_KEEPERS.find(([unit]) => isActive(states?.get(unit))) ?? [];
  return {
    synchronised: output['NTPSynchronized'] === 'yes',
    by,
    mend:
      remedy ??
      (output['CanNTP'] === 'yes' ? ['timedatectl', 'set-ntp', 'true'] : await installation(ports, 'chrony')),
  };
}

async function installation(
  { files }: InspectPorts,
  debian: string,
  rpm = debian,
): Promise<readonly string[]> {
  const { manager } = await readDistribution(files);
  return [manager, 'install', manager === 'apt-get' ? debian : rpm];
}

async function findMissingProbes(
  ports: InspectPorts,
  services: readonly ServiceConfig[],
): Promise<readonly MissingProbe[]> {
  const addresses = services
    .flatMap(startOrder)
    .flatMap(({ type, attributes }) => (type === 'ip' ? (probedAddress(attributes) ?? []) : []));
  const missing = [...new Set(addresses.map(probeProgram))].map(async (program) => {
    // Debian's package arping contains an incompatible program of the same name, which rejects -V.
    if ((await answerOf(ports, program, ['-V'])) !== undefined) return [];
    const [debian, redHat] = program === 'arping' ? ['iputils-arping', 'iputils'] : [program, program];
    return [{ program, install: await installation(ports, debian, redHat) }];
  });
  return (await Promise.all(missing)).flat();
}

async function diskHere(ports: AskPorts, path: string): Promise<DiskFacts | undefined> {
  const columns = 'AVAIL,SIZE,OPTIONS,TARGET';
  const output = await ask(ports, 'findmnt', ['-nrbo', columns, '--target', path]);
  const [free, size, options = '', mount] = (output ?? '').trim().split('\n').at(-1)?.split(' ') ?? [];
  if (mount === undefined || !/^\d+$/.test(free ?? '')) return undefined;
  // findmnt escapes a space in a path as \x20.
  const at = mount.replaceAll(/\\x([\da-f]{2})/gi, (_, code: string) =>
    String.fromCodePoint(Number(`0x${code}`)),
  );
  // After an error, ext4 on a newer kernel keeps `rw` and adds `emergency_ro`.
  const readOnly = options.split(',').some((option) => option === 'ro' || option === 'emergency_ro');
  return { path, mount: at, readOnly, free: Number(free), size: Number(size) };
}
