/** Finds the system that a BMC controls, and its chassis. The results are remembered until the BMC responds with 404. */

import { failed } from '#src/fencing/drivers/driver.ts';
import { localPath } from './http.ts';
import { type Call, readRoot, sendAuthenticated } from './login.ts';
import type { Learned } from './memory.ts';
import { bmc, CallFailure, invalid, type Reply, refusal, showPath } from './messages.ts';
import { field, isObject, label, link, links, resetTarget } from './resources.ts';

/** The maximum number of systems or chassis that are read. */
const MAX_MEMBERS = 16;
/** Types of chassis that usually stay powered while a system in them is off. */
const ENCLOSURES: readonly unknown[] = ['Enclosure', 'StorageEnclosure', 'Rack', 'RackGroup', 'Row', 'Pod'];

type System = NonNullable<Learned['system']>;

export function get(call: Call, reference: string): Promise<Reply> {
  return sendAuthenticated(call, { method: 'GET', path: localPath(call, reference) });
}

/** Accepts only status 200 with a JSON object. */
function resourceOf({ settings }: Call, reply: Reply): unknown {
  const path = showPath(reply.path);
  if (reply.status !== 200) throw refusal(settings, `GET ${path}`, reply);
  if (!isObject(reply.body))
    throw invalid(settings, `returned invalid JSON for ${path}; check ip and ipport`);
  return reply.body;
}

export async function read(call: Call, reference: string): Promise<unknown> {
  return resourceOf(call, await get(call, reference));
}

export async function serviceRoot(call: Call): Promise<unknown> {
  const reply = await readRoot(call);
  return reply.status === 401 ? read(call, call.settings.root) : resourceOf(call, reply);
}

/** Sends a request about the system. After a 404, discovers the system again and repeats the request once. */
export async function withSystem(call: Call, request: (system: System) => Promise<Reply>): Promise<Reply> {
  const { learned } = call;
  if (learned.system !== undefined) {
    const reply = await request(learned.system);
    if (reply.status !== 404) return reply;
    learned.system = undefined;
  }
  return request(await asDiscovery(call, () => discover(call)));
}

/** Adds the duration of `work` to the call's discovery time. */
export async function asDiscovery<T>(call: Call, work: () => Promise<T>): Promise<T> {
  const began = call.ports.clock.now();
  const result = await work();
  call.discoveryMs += Math.round(call.ports.clock.now() - began);
  return result;
}

export async function readSystem(call: Call): Promise<unknown> {
  return resourceOf(call, await withSystem(call, ({ path }) => get(call, path)));
}

async function discover(call: Call): Promise<System> {
  const { settings, learned } = call;
  const paths = settings.system === undefined ? await listSystems(call) : [settings.system];
  const found: (System & NonNullable<Learned['machine']>)[] = [];
  for (const path of paths) {
    const resource = await read(call, path);
    const [target, uuid] = [resetTarget(resource), label(resource, 'UUID')];
    if (target !== undefined)
      found.push({ path: localPath(call, path), reset: localPath(call, target), uuid });
  }
  const [system] = found;
  if (system === undefined)
    throw unsuitable(
      call,
      'has no system with power control; check systems_uri and the privileges of the user',
    );
  if (found.length > 1)
    throw ambiguous(
      call,
      found.map(({ path }) => path),
    );
  const { path, uuid } = learned.machine ?? system;
  if (system.path !== path && (uuid === undefined || system.uuid !== uuid))
    throw unsuitable(
      call,
      `lists ${showPath(system.path)} instead of ${showPath(path)}, which may be another machine; set systems_uri to the system of the node to fence`,
    );
  [learned.system, learned.machine] = [system, system];
  return system;
}

async function listSystems(call: Call): Promise<readonly string[]> {
  const path = link(await serviceRoot(call), 'Systems');
  if (path === undefined) throw unsuitable(call, 'lists no systems; check redfish_uri, or set systems_uri');
  const collection = await read(call, path);
  const members = [...new Set(links(collection, 'Members'))];
  if (members.length > MAX_MEMBERS || typeof field(collection, 'Members@odata.nextLink') === 'string')
    throw ambiguous(
      call,
      members.map((member) => localPath(call, member)),
    );
  return members;
}

function ambiguous(call: Call, paths: readonly string[]): CallFailure {
  const shown = [...paths.slice(0, 4).map(showPath), ...(paths.length > 4 ? ['...'] : [])].join(', ');
  return unsuitable(call, `controls several systems (${shown}); set systems_uri to the one to be fenced`);
}

function unsuitable({ settings }: Call, what: string): CallFailure {
  return new CallFailure(failed('refused', `${bmc(settings)} ${what}`));
}

/** Reads the chassis that contains only this system. Returns undefined if there is none. */
export async function readChassis(call: Call, system: unknown): Promise<unknown> {
  const { learned } = call;
  const references = links(system, 'Links', 'Chassis').slice(0, MAX_MEMBERS);
  if (learned.chassis) {
    const reply = await get(call, learned.chassis.path);
    if (reply.status !== 404 || references.length === 0) return resourceOf(call, reply);
  }
  let own: { readonly path: string; readonly chassis: unknown } | undefined;
  for (const path of references) {
    const chassis = await read(call, path);
    if (links(chassis, 'Links', 'ComputerSystems').length > 1) continue;
    const isEnclosure = ENCLOSURES.includes(field(chassis, 'ChassisType'));
    if (own === undefined || !isEnclosure) own = { path, chassis };
    if (!isEnclosure) break;
  }
  learned.chassis =
    own === undefined ? null : { path: own.path, hasPowerState: learned.chassis?.hasPowerState === true };
  return own?.chassis;
}
