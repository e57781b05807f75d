/** Detects the speed of the network card through which this host reaches an address. */
import { parseJson } from './json.ts';
import { type Commands, type Files, type Millis, readTextOrEmpty } from './ports.ts';
import { USUAL_PATH } from './usual-path.ts';

export interface LinkSpeedPorts {
  readonly commands: Pick<Commands, 'run'>;
  readonly files: Pick<Files, 'read' | 'list'>;
}

const ROUTE_MS: Millis = 2_000;
const LOWER = 'lower_';
/** Drivers without a real speed report -1, or a nominal 10 Mbit/s. */
const SLOWEST = 100;

/** Returns Mbit/s, or undefined if the speed is unknown or `address` is a host name. Never rejects. */
export async function linkSpeedTo(ports: LinkSpeedPorts, address: string): Promise<number | undefined> {
  const outcome = await ports.commands.run({
    file: 'ip',
    args: ['-json', 'route', 'get', 'to', address],
    env: { PATH: USUAL_PATH },
    timeout: ROUTE_MS,
    childless: true,
  });
  const routes = outcome.kind === 'exited' ? parseJson(outcome.stdout) : undefined;
  const device: unknown = Array.isArray(routes) ? routes[0]?.dev : undefined;
  return typeof device === 'string' ? speedOf(ports.files, device) : undefined;
}

/**
 * One connection uses one port of a bond, although the bond reports the sum of its ports. A bridge reports its fastest
 * port, which may be the tap device of a guest.
 */
async function speedOf(files: LinkSpeedPorts['files'], device: string): Promise<number | undefined> {
  const directory = `/sys/class/net/${device}`;
  const names = await files.list(directory).catch((): readonly string[] => []);
  if (names.includes('tun_flags')) return undefined;
  const reported = Number(await readTextOrEmpty(files, `${directory}/speed`));
  const own = reported >= SLOWEST ? reported : undefined;
  const lower = names.filter((name) => name.startsWith(LOWER));
  if (lower.length === 0) return own;
  const speeds = await Promise.all(lower.map((name) => speedOf(files, name.slice(LOWER.length))));
  const known = speeds.filter((speed) => speed !== undefined);
  return known.length === 0 ? undefined : Math.min(own ?? Infinity, Math.max(...known));
}
