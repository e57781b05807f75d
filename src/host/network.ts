/**
 * The real HostNetwork. `ip` takes each reading, because a reading waits for the kernel's lock for network configuration
 * (RTNL), which a slow driver or the removal of an interface can hold for a long time.
 */
import { BlockList } from 'node:net';
import { carrierFault, findInterface } from '#src/base/carrier.ts';
import { listInterfaces } from '#src/base/interfaces.ts';
import { sameJson } from '#src/base/json.ts';
import {
  type Host,
  type Interface,
  type InterfaceAddress,
  type Interfaces,
  type Millis,
  readTextOrEmpty,
  waitAtMost,
} from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { createChanges } from '#src/cluster/base/changes.ts';
import { createLoop } from '#src/cluster/base/monitor.ts';
import { followNetworkEvents } from './network-events.ts';

/** The interval of the readings while there are no events. */
const INTERVAL_MS: Millis = 30_000;
/**
 * The shortest interval while there are many events, as in a takeover. The kernel itself delays a lost carrier by as much
 * after another link event, so a decision calls `refresh`.
 */
const SHORTEST_MS: Millis = 1_000;
const FRESH_MS: Millis = 250;
const CARRIERS_MS: Millis = 100;
const TIMEOUT_MS: Millis = 5_000;
const IP = { env: { PATH: USUAL_PATH }, timeout: TIMEOUT_MS, series: 'ip address' };

export function createHostNetwork(
  {
    clock,
    commands,
    files,
    log,
  }: Pick<Host, 'clock' | 'log'> & {
    readonly commands: Pick<Host['commands'], 'run'>;
    readonly files: Pick<Host['files'], 'read'>;
  },
  followEvents = followNetworkEvents,
): Host['network'] {
  const listeners: (() => void)[] = [];
  const finished = createChanges(clock);
  const loop = createLoop(clock, read);
  /** The interface of each address. It keeps its former addresses, because they may be removed when it loses carrier. */
  const owners = new Map<string, Interface & { readonly hasCarrier: boolean }>();
  let current: Interfaces | undefined;
  let lastFound: Interfaces = [];
  let readingCarriers: Promise<void> | undefined;
  let discardEvents: (() => void) | undefined;
  let beganAt: Millis = -Infinity;
  let isReading = false;
  let hasFailed = false;

  async function read(): Promise<Millis> {
    discardEvents?.();
    [beganAt, isReading] = [clock.now(), true];
    const next = await listInterfaces((ip) => commands.run({ ...ip, ...IP }));
    if (next === undefined && !hasFailed)
      log.warn({}, 'cannot list the network interfaces with `ip address`');
    [hasFailed, isReading] = [next === undefined, false];
    lastFound = next ?? lastFound;
    if (next !== undefined) updateOwners(next);
    if (!sameJson(next, current)) {
      current = next;
      for (const listener of listeners) listener();
    }
    finished.wake();
    if (hasFailed) return TIMEOUT_MS;
    return discardEvents === undefined ? SHORTEST_MS : INTERVAL_MS;
  }

  /** The fence race needs the carriers even while no process can start. One read at a time leaves the thread pool usable. */
  async function readCarriers(): Promise<void> {
    const before = lastFound;
    const all: Interface[] = [];
    for (const one of before) {
      const text =
        one.kind === 'tun' ? '' : await readTextOrEmpty(files, `/sys/class/net/${one.name}/carrier`);
      const flags = [
        ...one.flags.filter((flag) => flag !== 'LOWER_UP'),
        ...(text === '1\n' ? ['LOWER_UP'] : []),
      ];
      all.push(text === '' ? one : { ...one, flags });
    }
    if (lastFound === before) updateOwners(all);
    readingCarriers = undefined;
  }

  function updateOwners(all: Interfaces): void {
    const names = new Map([...owners].map(([ip, { name }]) => [ip, name]));
    // Every guest's tap device has a link-local address.
    for (const { name, addresses } of all)
      for (const { ip } of addresses) if (!ip.startsWith('fe80:')) names.set(ip, name);
    owners.clear();
    for (const [ip, name] of names) {
      const found = findInterface(all, name);
      if (found !== undefined) owners.set(ip, { ...found, hasCarrier: carrierFault(all, name) === '' });
    }
  }

  return {
    start() {
      discardEvents = followEvents(() => loop.wake(Math.max(0, beganAt + SHORTEST_MS - clock.now())));
      loop.start();
    },
    current: () => current,
    async refresh() {
      const isOld = clock.now() - beganAt >= FRESH_MS;
      if (isOld) loop.wake();
      if (isOld || isReading) await finished.next(FRESH_MS);
      if (!isReading && !hasFailed) return;
      readingCarriers ??= Promise.resolve().then(readCarriers);
      await waitAtMost(clock, CARRIERS_MS, readingCarriers);
    },
    onChange: (listener) => void listeners.push(listener),
    carrier(address) {
      if (owners.has(address)) return owners.get(address)?.hasCarrier;
      // A service address that is active on a peer would be cut off here if its network has no carrier.
      const near = [...owners.values()].filter(({ addresses }) => addresses.some(isInNetwork(address)));
      return near.length > 0 && near.every(({ hasCarrier }) => !hasCarrier) ? false : undefined;
    },
    interfaceOf: (address) => owners.get(address),
  };
}

function isInNetwork(address: string): (own: InterfaceAddress) => boolean {
  return ({ ip, length }) => {
    if (ip.includes(':')) return false;
    const network = new BlockList();
    network.addSubnet(ip, length);
    return network.check(address);
  };
}
