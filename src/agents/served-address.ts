/**
 * Additions to the OCF agents for addresses: a stop proves that the address is gone, and a monitor finds it on any
 * interface. IPaddr2 searches the interface by its route; where that is missing, as on an interface that is down, it
 * answers that nothing runs, and the address is back when the interface is. Then two hosts have it. An address of the
 * host itself is neither given to a service nor taken away with one.
 */
import { ADDRESS_AGENTS, canonicalIp } from '#src/config/address.ts';
import { HostError } from '#src/host/ports.ts';
import type { Agent, MonitorResult, Operation, OperationResult } from './agent.ts';
import { type Interface, type InterfaceAddress, readInterfaces, runIp } from './interfaces.ts';
import { explainOutcome, failed, failedByHost } from './outcome-messages.ts';

interface Served {
  readonly ip: string;
  readonly nic: string | undefined;
  readonly namespace: string | undefined;
}

interface Place extends InterfaceAddress {
  readonly on: Interface;
}

/** `host`: the address was there before the start, which has left it alone. */
type Owner = 'service' | 'host';

export function provingAddresses(ocf: Agent): Agent {
  return {
    ...ocf,
    start: async (operation) => {
      const served = servedBy(operation);
      if (served === undefined) return ocf.start(operation);
      return failedByHost(async () => {
        const places = await placesOf(operation, served);
        const [there] = places ?? [];
        const isOurs = (await notedOwner(operation, served.ip)) === 'service';
        // Without a list of the addresses nobody knows: a stop decides then by what the kernel has.
        if (!isOurs && places !== undefined)
          await noteOwner(operation, served.ip, there === undefined ? 'service' : 'host');
        return isOurs || there === undefined ? ocf.start(operation) : failed(hostsOwn(there));
      });
    },
    stop: async (operation) => {
      const served = servedBy(operation);
      if (served === undefined) return ocf.stop(operation);
      const { clock } = operation.ports;
      const end = clock.now() + operation.timeout;
      const left = (): Operation => ({ ...operation, timeout: Math.max(end - clock.now(), 1) });
      const places = (await placesOf(operation, served)) ?? [];
      const own = await ownOfHost(operation, places);
      if (own !== undefined) {
        operation.log.warn({ reason: hostsOwn(own) }, 'the stop leaves an address alone');
        return { ok: true };
      }
      await spareOthers(operation, served, places);
      const result = await ocf.stop(left());
      if (!result.ok && result.timedOut) return result;
      const removed = await remove(left, served, result);
      if (removed.ok) await forgetOwner(operation, served.ip);
      return removed;
    },
    monitor: async (operation, depth) => {
      const result = await ocf.monitor(operation, depth);
      const served = servedBy(operation);
      if (served === undefined) return result;
      const runs = result.status === 'running' || result.status === 'degraded';
      if (runs && (await notedOwner(operation, served.ip)) === 'service') return result;
      const places = await placesOf(operation, served);
      const own = await ownOfHost(operation, places ?? []);
      if (own !== undefined) return { status: 'not-running', reason: hostsOwn(own) };
      if (!runs) return foundAllTheSame(result, served, places);
      // Picket took the service over while it ran: its address is noted now, since the kernel's data may change when
      // the host's own address goes and comes.
      if (operation.probe !== true) await noteOwner(operation, served.ip, 'service').catch(() => {});
      return result;
    },
    objection: async (operation) => {
      const served = servedBy(operation);
      const places = served === undefined ? [] : await placesOf(operation, served);
      const own = await ownOfHost(operation, places ?? []);
      return own === undefined ? undefined : hostsOwn(own);
    },
  };
}

async function ownOfHost(operation: Operation, places: readonly Place[]): Promise<Place | undefined> {
  const [first] = places;
  if (first === undefined) return undefined;
  const noted = await notedOwner(operation, first.ip);
  return places.find((place) => ownerOf(place, noted, operation) === 'host');
}

function hostsOwn({ ip, on }: Place): string {
  return `${ip} is this host's own address on ${on.name}, no service has put it there: a service needs one that nothing else has`;
}

function servedBy({ resource: { attributes } }: Operation): Served | undefined {
  const given = (name: string): string | undefined =>
    (attributes[`param_${name}`] ?? attributes[name])?.trim() || undefined;
  const agent = (attributes['agent'] ?? attributes['type'] ?? '').split(':').at(-1) ?? '';
  const parameter = Object.hasOwn(ADDRESS_AGENTS, agent) ? ADDRESS_AGENTS[agent] : undefined;
  const ip = canonicalIp((parameter === undefined ? '' : (given(parameter) ?? '')).replace(/\/.*$/, ''));
  // `eth0:label` is how a label was written once.
  const nic = given('nic')?.replace(/:.*$/, '');
  return ip === undefined ? undefined : { ip, nic, namespace: given('network_namespace') };
}

/** Interfaces that have the address; undefined when nobody can tell. */
async function placesOf(operation: Operation, served: Served): Promise<readonly Place[] | undefined> {
  const interfaces = await readInterfaces(operation, served.namespace);
  return interfaces?.flatMap((on) =>
    on.addresses
      .filter((one) => one.ip === served.ip && isServed(on, one, served))
      .map((one) => ({ ...one, on })),
  );
}

/**
 * Whether the address is there for other hosts. Behind a load balancer, a host also has the served address for itself,
 * on an interface that announces it to nobody.
 */
function isServed({ name, flags }: Interface, { ip, length }: InterfaceAddress, { nic }: Served): boolean {
  const isHidden = flags.includes('LOOPBACK') || flags.includes('NOARP');
  return name === nic || !isHidden || length < (ip.includes(':') ? 128 : 32);
}

function foundAllTheSame(
  result: MonitorResult,
  { ip }: Served,
  places: readonly Place[] | undefined,
): MonitorResult {
  const [place] = places ?? [];
  if (place !== undefined) return { status: 'failed', reason: `${ip} is on ${wordsOf(place.on)}` };
  if (places !== undefined || result.status !== 'not-running') return result;
  return { status: 'unknown', reason: `nobody can tell whether this node has ${ip}: ip gives no list` };
}

function wordsOf({ name, flags }: Interface): string {
  return flags.includes('UP') ? `${name}, where its agent does not find it` : `${name}, which is down`;
}

/** Removes the address where the agent left it: a look at all interfaces proves it gone, not the agent's answer. */
async function remove(
  left: () => Operation,
  served: Served,
  result: OperationResult,
): Promise<OperationResult> {
  const { ip, namespace } = served;
  const places = await placesOf(left(), served);
  let words = '';
  for (const { length, on } of places ?? []) {
    const args = ['address', 'delete', `${ip}/${length}`, 'dev', on.name];
    const outcome = await runIp(left(), args, namespace);
    if (outcome.kind !== 'exited' || outcome.code !== 0)
      words = `: ${explainOutcome('ip address delete', outcome, left().timeout)}`;
  }
  const still = places?.length === 0 ? places : await placesOf(left(), served);
  const [first] = still ?? [];
  if (first !== undefined) return failed(`${ip} can't be removed from ${first.on.name}${words}`);
  if (still !== undefined) return { ok: true };
  return result.ok
    ? failed(`nobody can tell whether ${ip} is gone: ip gives no list of the addresses`)
    : result;
}

/** Keeps other addresses: with a primary one, the kernel removes all later ones of its network, unless told not to. */
async function spareOthers(operation: Operation, served: Served, places: readonly Place[]): Promise<void> {
  if (served.namespace !== undefined) return;
  for (const { secondary, on } of places) {
    if (secondary || !on.addresses.some((other) => other.secondary)) continue;
    const path = `/proc/sys/net/ipv4/conf/${on.name}/promote_secondaries`;
    await operation.ports.files
      .append(path, new TextEncoder().encode('1'), { sync: false })
      .catch((error: unknown) =>
        operation.log.warn({ path, reason: String(error) }, 'other addresses may go'),
      );
  }
}

function pathOf(operation: Operation, ip: string): string {
  return `${operation.runFolder}/addresses/${ip}`;
}

// * Decides whether an address on this host is the service's or the host's own: without its own, the host would be cut off
// from that network. A start notes in the run folder which address it adds; without a note, the kernel's data decides.

/** Rejects with HostError. */
async function noteOwner(operation: Operation, ip: string, owner: Owner): Promise<void> {
  const { files } = operation.ports;
  await files.makeFolder(`${operation.runFolder}/addresses`, 0o755);
  await files.writeDurably(pathOf(operation, ip), new TextEncoder().encode(`${owner}\n`), 0o644);
}

async function notedOwner(operation: Operation, ip: string): Promise<Owner | undefined> {
  const bytes = await operation.ports.files.read(pathOf(operation, ip)).catch(unreadable);
  const text = new TextDecoder().decode(bytes).trim();
  return text === 'service' || text === 'host' ? text : undefined;
}

/** Removes the note of an address that is gone from here. One that stays only means that the next start may go on. */
async function forgetOwner(operation: Operation, ip: string): Promise<void> {
  await operation.ports.files.remove(pathOf(operation, ip)).catch(unreadable);
}

function unreadable(error: unknown): undefined {
  if (!(error instanceof HostError)) throw error;
}

function ownerOf(place: Place, noted: Owner | undefined, { unnoted }: Pick<Operation, 'unnoted'>): Owner {
  return noted ?? (unnoted !== true && isNetworks(place) ? 'host' : 'service');
}

/** Whether the interface is in its network by this address: a service's is added to a network that the host is in. */
function isNetworks({ ip, length, secondary, on }: Place): boolean {
  if (!ip.includes(':')) return !secondary && length < 32;
  // IPv6 has no order among addresses.
  const others = on.addresses.filter((one) => one.ip.includes(':') && !/^fe[89ab]/.test(one.ip));
  return others.length === 1 && length < 128;
}
