/**
 * Extends the OCF address agents so that a stop verifies that the address is gone, and a monitor finds it on any
 * interface. IPaddr2 locates the interface by its route. If the interface is down, there is no route and the agent
 * reports "not running", but the address returns with the interface, and then two hosts have it. The host's own
 * addresses are never assigned to a service or removed with one.
 */
import { ADDRESS_AGENTS, canonicalIp } from '#src/base/address.ts';
import type { Interface, InterfaceAddress } from '#src/base/ports.ts';
import { HostError } from '#src/base/ports.ts';
import type { Agent, MonitorResult, Operation, OperationResult } from '#src/config/agent.ts';
import { readInterfaces, runIp } from './interfaces.ts';
import { ocfAgentName, ocfParameter } from './ocf-disks.ts';
import { catchHostError, explainOutcome, failed } from './outcome-messages.ts';

interface Served {
  readonly ip: string;
  readonly nic: string | undefined;
  readonly namespace: string | undefined;
}

interface Place extends InterfaceAddress {
  readonly on: Interface;
}

/** Who owns an address. `host` means that the address existed before the start, so the start did not change it. */
type Owner = 'service' | 'host';

export function verifyingAddresses(ocf: Agent): Agent {
  return {
    ...ocf,
    start: async (operation) => {
      const served = servedBy(operation);
      if (served === undefined) return ocf.start(operation);
      return catchHostError(async () => {
        const places = await placesOf(operation, served);
        const [there] = places ?? [];
        const isOurs = (await notedOwner(operation, served.ip)) === 'service';
        // If the addresses cannot be listed, no owner is recorded, and a stop decides from the kernel state.
        if (!isOurs && places !== undefined)
          await noteOwner(operation, served.ip, there === undefined ? 'service' : 'host');
        return isOurs || there === undefined ? ocf.start(operation) : failed(hostAddressMessage(there));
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
        operation.log.warn({ reason: hostAddressMessage(own) }, "not removing the host's own address");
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
      if (own !== undefined) return { status: 'not-running', reason: hostAddressMessage(own) };
      if (!runs) return checkLeftover(result, served, places);
      // Picket adopted the running service. The owner is recorded now, because the kernel state may change if the
      // host's own address is removed and added again.
      if (operation.probe !== true) await noteOwner(operation, served.ip, 'service').catch(() => {});
      return result;
    },
    objection: async (operation) => {
      const served = servedBy(operation);
      const places = served === undefined ? [] : await placesOf(operation, served);
      const own = await ownOfHost(operation, places ?? []);
      return own === undefined ? undefined : hostAddressMessage(own);
    },
  };
}

async function ownOfHost(operation: Operation, places: readonly Place[]): Promise<Place | undefined> {
  const [first] = places;
  if (first === undefined) return undefined;
  const noted = await notedOwner(operation, first.ip);
  return places.find((place) => ownerOf(place, noted) === 'host');
}

function hostAddressMessage({ ip, on }: Place): string {
  return `${ip} is this host's own address on ${on.name} and was not added by a service. A service needs an unused address`;
}

function servedBy({ resource: { attributes } }: Operation): Served | undefined {
  const given = (name: string): string | undefined => ocfParameter(attributes, name) || undefined;
  const agent = ocfAgentName(attributes) ?? '';
  const parameter = Object.hasOwn(ADDRESS_AGENTS, agent) ? ADDRESS_AGENTS[agent] : undefined;
  const ip = canonicalIp((parameter === undefined ? '' : (given(parameter) ?? '')).replace(/\/.*$/, ''));
  // `eth0:label` is the legacy syntax for a label.
  const nic = given('nic')?.replace(/:.*$/, '');
  return ip === undefined ? undefined : { ip, nic, namespace: given('network_namespace') };
}

/** Returns the interfaces that have the address, or undefined if they cannot be listed. */
async function placesOf(operation: Operation, served: Served): Promise<readonly Place[] | undefined> {
  const interfaces = await readInterfaces(operation, served.namespace);
  return interfaces?.flatMap((on) =>
    on.addresses
      .filter((one) => one.ip === served.ip && isServed(on, one, served))
      .map((one) => ({ ...one, on })),
  );
}

/**
 * Whether the address is visible to other hosts. Behind a load balancer, a host may also have the service address on
 * an interface that does not announce it.
 */
function isServed({ name, flags }: Interface, { ip, length }: InterfaceAddress, { nic }: Served): boolean {
  const isHidden = flags.includes('LOOPBACK') || flags.includes('NOARP');
  return name === nic || !isHidden || length < (ip.includes(':') ? 128 : 32);
}

function checkLeftover(
  result: MonitorResult,
  { ip }: Served,
  places: readonly Place[] | undefined,
): MonitorResult {
  const [place] = places ?? [];
  // A slow agent is not evidence of a failure. The address is present, so `notInstalled` must not be passed on.
  if (result.status === 'unknown' && place?.on.flags.includes('UP') === true)
    return { status: 'unknown', reason: result.reason };
  if (place !== undefined) return { status: 'failed', reason: `${ip} is on ${describeInterface(place.on)}` };
  if (places !== undefined || result.status !== 'not-running') return result;
  return {
    status: 'unknown',
    reason: `cannot determine whether this node has ${ip}: ip failed to list the addresses`,
  };
}

function describeInterface({ name, flags }: Interface): string {
  return flags.includes('UP') ? `${name}, but its agent does not detect it` : `${name}, which is down`;
}

/** Removes the address if the agent left it behind, and verifies the result on all interfaces. */
async function remove(
  left: () => Operation,
  served: Served,
  result: OperationResult,
): Promise<OperationResult> {
  const { ip, namespace } = served;
  const places = await placesOf(left(), served);
  let detail = '';
  for (const { length, on } of places ?? []) {
    const args = ['address', 'delete', `${ip}/${length}`, 'dev', on.name];
    const outcome = await runIp(left(), args, namespace);
    if (outcome.kind !== 'exited' || outcome.code !== 0)
      detail = `: ${explainOutcome('ip address delete', outcome, left().timeout)}`;
  }
  const still = places?.length === 0 ? places : await placesOf(left(), served);
  const [first] = still ?? [];
  if (first !== undefined) return failed(`cannot remove ${ip} from ${first.on.name}${detail}`);
  if (still !== undefined) return { ok: true };
  return result.ok ? failed(`cannot verify that ${ip} was removed: ip failed to list the addresses`) : result;
}

/** Sets promote_secondaries, without which removing a primary address also removes its secondary addresses. */
async function spareOthers(operation: Operation, served: Served, places: readonly Place[]): Promise<void> {
  if (served.namespace !== undefined) return;
  for (const { secondary, on } of places) {
    if (secondary || !on.addresses.some((other) => other.secondary)) continue;
    const path = `/proc/sys/net/ipv4/conf/${on.name}/promote_secondaries`;
    await operation.ports.files
      .append(path, new TextEncoder().encode('1'), { sync: false })
      .catch((error: unknown) =>
        operation.log.warn(
          { path, reason: String(error) },
          'cannot enable promote_secondaries; other addresses may be removed too',
        ),
      );
  }
}

function pathOf(operation: Operation, ip: string): string {
  return `${operation.runDirectory}/addresses/${ip}`;
}

// The functions below decide whether an address belongs to a service or to the host, which would lose connectivity
// without it. A start records each address that it adds in the run directory. Otherwise, the kernel state decides.

/** Rejects with HostError. */
async function noteOwner(operation: Operation, ip: string, owner: Owner): Promise<void> {
  const { files } = operation.ports;
  await files.makeDirectory(`${operation.runDirectory}/addresses`, 0o755);
  await files.writeDurably(pathOf(operation, ip), new TextEncoder().encode(`${owner}\n`), 0o644);
}

async function notedOwner(operation: Operation, ip: string): Promise<Owner | undefined> {
  const bytes = await operation.ports.files.read(pathOf(operation, ip)).catch(unreadable);
  const text = new TextDecoder().decode(bytes).trim();
  return text === 'service' || text === 'host' ? text : undefined;
}

/** Removes the owner record of a removed address. A leftover record only allows the next start to proceed. */
async function forgetOwner(operation: Operation, ip: string): Promise<void> {
  await operation.ports.files.remove(pathOf(operation, ip)).catch(unreadable);
}

function unreadable(error: unknown): undefined {
  if (!(error instanceof HostError)) throw error;
}

function ownerOf(place: Place, noted: Owner | undefined): Owner {
  return noted ?? (isPrimaryAddress(place) ? 'host' : 'service');
}

/** Whether this is the interface's own address in its network. A service address is always an additional one. */
function isPrimaryAddress({ ip, length, secondary, on }: Place): boolean {
  if (!ip.includes(':')) return !secondary && length < 32;
  // IPv6 has no primary and secondary addresses.
  const others = on.addresses.filter((one) => one.ip.includes(':') && !/^fe[89ab]/.test(one.ip));
  return others.length === 1 && length < 128;
}
