/** Collects the resources of a new service from the options, this host and interactive prompts. */

import { type Problem, readIp, readName } from '#src/admin/setup/answers.ts';
import type { Offers } from '#src/admin/setup/offers.ts';
import {
  type FileSystem,
  SERVICE_KINDS,
  type ServiceKind,
  type ServicePart,
  type ServiceParts,
} from '#src/admin/setup/service.ts';
import { type Asker, askFor, valid } from '#src/apps/cli/shared/ask.ts';
import { CliError } from '../shared/run.ts';
import type { ChangeOptions } from '../shared/subcommand.ts';

export interface ServiceOptions extends ChangeOptions {
  readonly address?: string;
  readonly device?: string;
  readonly mount?: string;
  readonly fstype?: string;
  readonly drbd?: string;
  readonly unit?: string;
  readonly domain?: string;
}

const NONE = '-';
const KIND_NAMES = SERVICE_KINDS.map(({ name }) => name);

/** `guest` is handled by a separate command. */
export async function readKind(
  given: string | undefined,
  asker: Asker | undefined,
): Promise<ServiceKind | 'guest'> {
  const read = (text: string): ServiceKind | 'guest' | Problem =>
    text === 'guest'
      ? text
      : (SERVICE_KINDS.find(({ name }) => name === text) ?? {
          problem: `unknown kind of service "${text}". Choose from: ${[...KIND_NAMES, 'guest'].join(', ')}`,
        });
  if (given === undefined && asker !== undefined) {
    for (const { name, summary } of SERVICE_KINDS) asker.print(`  ${name.padEnd(10)}  ${summary}`);
    asker.print(`  ${'guest'.padEnd(10)}  a libvirt guest`);
    return askFor(asker, 'Kind of service', undefined, read);
  }
  return valid(read(given ?? ''));
}

/** In non-interactive mode, this throws a CliError that lists all missing options. */
export async function gatherParts(
  kind: ServiceKind,
  name: string,
  options: ServiceOptions,
  offers: Offers,
  asker: Asker | undefined,
): Promise<ServiceParts> {
  const isAsked = (part: ServicePart): boolean => kind.needs === part || kind.offers.includes(part);
  const missing: string[] = [];
  /** Returns the option's value or prompts for it. All parts except `kind.needs` are optional. */
  async function find<T>(
    part: ServicePart,
    given: T | undefined,
    ask: (asker: Asker) => Promise<T | undefined>,
    option: string,
  ): Promise<T | undefined> {
    if (given !== undefined || !isAsked(part)) return given;
    // With --yes, only required parts are prompted for.
    if (asker !== undefined && (kind.needs === part || options.yes !== true)) return ask(asker);
    if (kind.needs === part) missing.push(option);
    return undefined;
  }
  const known = offers.units.filter((unit) => kind.units.test(unit) && !offers.umbrellas?.includes(unit));
  const only = known.length === 1 && asker === undefined ? known[0] : undefined;
  const unit = await find(
    'unit',
    options.unit?.replace(/\.service$/, '') ?? only,
    (one) => askForUnit(one, known, offers),
    `--unit UNIT${known.length === 0 ? '' : ` (${known.join(', ')})`}`,
  );
  const fileSystem = await find(
    'fileSystem',
    givenFileSystem(name, options),
    (one) => askForFileSystem(one, name, kind, offers),
    '--device DEVICE',
  );
  const address = await find(
    'address',
    options.address && valid(readAddress(options.address), '--address'),
    (one) => askForAddress(one, kind),
    '--address ADDRESS',
  );
  if (asker === undefined && options.yes !== true && options.dryRun !== true) missing.push('--yes');
  if (missing.length > 0)
    throw new CliError(`cannot prompt without a terminal. Missing options: ${missing.join(', ')}`, 2);
  return { drbd: options.drbd, fileSystem, address, unit };
}

function givenFileSystem(
  name: string,
  { device, drbd, mount, fstype }: ServiceOptions,
): FileSystem | undefined {
  if (device === undefined && drbd === undefined) {
    if (mount !== undefined) throw new CliError('--mount requires --device or --drbd', 2);
    return undefined;
  }
  return { device: device ?? '', mountpoint: mount ?? `/srv/${name}`, type: fstype };
}

/** Parses a service address with an optional prefix length. */
function readAddress(text: string): string | Problem {
  const [, ip = '', length] = /^([^/]*)(\/\d{1,3})?$/.exec(text) ?? [];
  const found = readIp(ip);
  return typeof found === 'object' ? found : `${found}${length ?? ''}`;
}

async function askForUnit(
  asker: Asker,
  known: readonly string[],
  { units, umbrellas }: Offers,
): Promise<string> {
  if (known.length > 1) asker.print(`  This host has ${known.join(', ')}.`);
  return askFor<string>(asker, 'systemd unit', known[0], (text) => {
    const unit = text.replace(/\.service$/, '');
    if (umbrellas?.includes(unit))
      return {
        problem: `${unit} is an umbrella unit, so Picket could not detect a failure. Use the unit that runs the server, such as ${known.find((one) => one.startsWith(`${unit}@`)) ?? `${unit}@VERSION-CLUSTER`}`,
      };
    return units.includes(unit)
      ? unit
      : {
          problem: `${unit || 'the unit'} is not installed on this host. To list the units, run: systemctl list-unit-files`,
        };
  });
}

async function askForFileSystem(
  asker: Asker,
  name: string,
  kind: ServiceKind,
  { volumes }: Offers,
): Promise<FileSystem | undefined> {
  for (const { device, type, size } of volumes) asker.print(`  ${device}  ${type}, ${size}`);
  const isNeeded = kind.needs === 'fileSystem';
  const question = isNeeded ? 'Shared device' : 'Shared device for the data (- for none)';
  const device = await askFor<string>(asker, question, isNeeded ? volumes[0]?.device : NONE, (text) =>
    /^(?:\/dev\/.+|UUID=.+|LABEL=.+)$/.test(text) || (text === NONE && !isNeeded)
      ? text
      : { problem: `"${text}" is not a device. Use /dev/disk/by-id/... or UUID=...` },
  );
  if (device === NONE) return undefined;
  const mountpoint = await askFor<string>(asker, '  mount point', `/srv/${name}`, (text) =>
    text.startsWith('/') ? text : { problem: `"${text}" is not an absolute path` },
  );
  return { device, mountpoint, type: volumes.find((volume) => volume.device === device)?.type };
}

async function askForAddress(asker: Asker, kind: ServiceKind): Promise<string | undefined> {
  const isNeeded = kind.needs === 'address';
  const question = isNeeded ? 'Floating IP address' : 'Floating IP address for clients (- for none)';
  const found = await askFor<string>(asker, question, isNeeded ? undefined : NONE, (text) =>
    text === NONE && !isNeeded ? text : readAddress(text),
  );
  return found === NONE ? undefined : found;
}

export function serviceName(text: string): string {
  return valid(readName(text));
}
