/**
 * `picket guest console`: a guest's console, from any node. virsh runs on this node and connects to the owner's libvirt
 * as a migration does, so no shell ever receives the guest's name.
 */
import { hypervisorUri } from '#src/agents/vm/settings.ts';
import { viewerCommand } from '#src/agents/vm/viewer-command.ts';
import type { ControlClient } from '#src/api/client.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import { find, readTree, type XmlNode } from '#src/base/xml/tree.ts';
import { inState } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import { migrationAddresses } from '#src/config/addresses/migration.ts';
import { guestsOf, type KeptGuest } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { runAttached } from '#src/host/attached-program.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { hostUri } from '#src/libvirt/host-uri.ts';
import { VIRSH_ENVIRONMENT, type VirshPorts, virshAt } from '#src/libvirt/virsh.ts';
import { lastError } from '#src/libvirt/virsh-errors.ts';
import {
  type ConnectionTest,
  connectionRemedy,
  migrationUris,
  testConnection,
} from '#src/preflight/guests/connection.ts';
import { activeConfig } from '../shared/active-config.ts';
import { CliError } from '../shared/run.ts';
import { print } from '../shared/terminal.ts';

export interface ConsoleOptions {
  readonly graphical?: boolean;
  readonly force?: boolean;
}

interface Session {
  readonly client: ControlClient;
  readonly ports: VirshPorts;
  readonly guest: KeptGuest;
  readonly owner: string;
  readonly uri: string;
}

const POLL_MS: Millis = 1_000;

export async function guestConsoleCommand(
  client: ControlClient,
  given: string,
  { graphical = false, force = false }: ConsoleOptions,
): Promise<number> {
  if (graphical && force) throw new CliError('--force applies only to the serial console', 2);
  if (!graphical && process.getuid?.() !== 0)
    throw new CliError('the serial console requires root, whose SSH key connects the nodes. Use sudo');
  const config = await activeConfig(client);
  if (config === undefined) throw new CliError('the active cluster.xml is not readable by this version');
  const guest = findGuest(config, given);
  const status = await client.status();
  const owner = consoleNode(guest, status);
  const here = await hostUri(createFiles());
  if (graphical) {
    print(commandLine(viewerCommand(guest.resource, owner, here)));
    return 0;
  }
  if (!process.stdin.isTTY)
    throw new CliError('the serial console requires a terminal. Over SSH, use ssh -t', 2);
  const ports = { clock: createClock(), commands: createCommands() };
  const uri = await connect(ports, consoleUris(config, guest, status, owner, here), status.node, owner);
  await attach({ client, ports, guest, owner, uri }, force);
  return 0;
}

/** Accepts the name of a guest, or the ID of a service with one guest. */
export function findGuest(config: ClusterConfig, name: string): KeptGuest {
  const guests = guestsOf(config);
  const inService = [...guests.values()].filter(({ service }) => service === name);
  const guest = guests.get(name) ?? (inService.length === 1 ? inService[0] : undefined);
  if (guest === undefined)
    throw new CliError(`cluster.xml has no guest ${name}. To list the guests, run: picket guest list`);
  return guest;
}

/** Returns the guest's node. A guest that is still booting or shutting down has a console too. */
export function consoleNode({ service: id, resource: { name } }: KeptGuest, status: StatusDocument): string {
  const { state = 'unknown', owner = null, migration } = status.services.find((one) => one.id === id) ?? {};
  if (state === 'unknown')
    throw new CliError(`the state of ${name} is unknown on ${status.node}; see picket status`);
  if (state === 'disabled')
    throw new CliError(`${name} is not running. To start it, run: ${commandLine(picket('enable', id))}`);
  if (owner === null) throw new CliError(`${name} is not running; see ${commandLine(picket('why', id))}`);
  if (migration !== undefined)
    throw new CliError(
      `${name} is migrating from ${owner} to ${migration.to}. Try again when it has arrived`,
    );
  if (isLost(owner, status))
    throw new CliError(`${name} was running on ${owner}, which stopped responding; see picket status`);
  return owner;
}

function isLost(node: string, { nodes }: StatusDocument): boolean {
  return nodes.some(({ name, standing }) => name === node && (standing === 'lost' || standing === 'fenced'));
}

/** The URIs of the owner's libvirt, in order of preference. */
export function consoleUris(
  config: ClusterConfig,
  { resource: { attributes } }: KeptGuest,
  status: StatusDocument,
  owner: string,
  here: string,
): readonly string[] {
  if (owner === status.node) return [hypervisorUri(attributes) ?? here];
  const node = config.nodes.find(({ name }) => name === owner);
  const links = status.nodes.find(({ name }) => name === owner)?.links ?? [];
  const isDown = (index: number): boolean =>
    links.some(({ name, up }) => name === node?.addresses[index]?.link && !up);
  const addresses = node === undefined ? [] : migrationAddresses(config, node, isDown);
  return migrationUris(here, attributes, { nodeName: owner, addresses });
}

async function connect(
  ports: VirshPorts,
  uris: readonly string[],
  from: string,
  to: string,
): Promise<string> {
  let first: ConnectionTest | undefined;
  for (const uri of uris) {
    const test = await testConnection(ports, uri);
    if (test.why === '') return uri;
    first ??= test;
  }
  const cause = first === undefined ? '' : `: ${first.why}\n  Fix: ${connectionRemedy(from, first).text}`;
  throw new CliError(`cannot connect to libvirt on ${to}${cause}`);
}

/** Returns the guest's live definition, or undefined if it is not running. */
async function readRunning({ ports, uri, guest, owner }: Session): Promise<XmlNode | undefined> {
  const answer = await virshAt(ports, uri)(['dumpxml', '--domain', guest.resource.name]);
  if (answer.kind === 'silent') throw new CliError(`lost the connection to ${owner}: ${answer.message}`);
  const root = answer.kind === 'done' ? readTree(answer.stdout) : undefined;
  return Number(root?.attributes['id']) > 0 ? root : undefined;
}

async function attach(session: Session, force: boolean): Promise<void> {
  const { guest, owner, uri } = session;
  const { name } = guest.resource;
  const before = await readRunning(session);
  const why = commandLine(picket('why', guest.service));
  if (before === undefined) throw new CliError(`${name} is not running on ${owner}; see ${why}`);
  requireSerialConsole(name, before);

  const over = new AbortController();
  const watch = watchOwner(session, over);
  const args = ['--connect', uri, 'console', '--domain', name, ...(force ? ['--force'] : [])];
  const failure = await runAttached({ file: 'virsh', args, env: VIRSH_ENVIRONMENT }, over.signal).finally(
    () => over.abort(),
  );
  const change = (await watch) ?? (await currentChange(session));
  const again = commandLine(picket('guest', 'console', name));
  if (change !== undefined) throw new CliError(`console closed: ${change}. To reconnect, run: ${again}`);
  if (failure?.includes('Active console session exists'))
    throw new CliError(`the console of ${name} is in use. To take it over, run: ${again} --force`);
  // The status lags behind a guest that has just exited.
  if ((await readRunning(session))?.attributes['id'] !== before.attributes['id'])
    throw new CliError(`console closed: ${name} stopped on ${owner}; see ${why}`);
  if (failure !== undefined)
    throw new CliError(`console closed, possibly by another session with --force: ${lastError(failure)}`);
}

/** libvirt opens the first console, which must be a pseudo-terminal. */
export function requireSerialConsole(name: string, domain: XmlNode): void {
  const [device] = [...find(domain, 'devices', 'console'), ...find(domain, 'devices', 'serial')];
  const type = device?.attributes['type'];
  if (type === 'pty') return;
  const problem = type === undefined ? 'has no serial console' : `has a serial console of the type ${type}`;
  const edit = commandLine(picket('guest', 'edit', name));
  throw new CliError(
    `${name} ${problem}. Use --graphical, or configure <serial type='pty'/> with ${edit} and restart the guest`,
  );
}

/** Ends the session when the guest leaves its node, because the connection to a dead host hangs. */
async function watchOwner(session: Session, over: AbortController): Promise<string | undefined> {
  const clock = createClock();
  for (;;) {
    await pause(clock, POLL_MS, over.signal);
    if (over.signal.aborted) return undefined;
    const status = await session.client.status().catch(() => undefined);
    const change = status && departure(session.guest, session.owner, status);
    if (change === undefined) continue;
    over.abort();
    return change;
  }
}

/** A migration closes the console shortly before the status shows the new owner. */
async function currentChange(session: Session): Promise<string | undefined> {
  const { client, guest, owner } = session;
  const status = await client.status().catch(() => undefined);
  const change = status && departure(guest, owner, status);
  const to = status?.services.find(({ id }) => id === guest.service)?.migration?.to;
  if (change !== undefined || to === undefined || (await readRunning(session)) !== undefined) return change;
  return `${guest.resource.name} is migrating from ${owner} to ${to}`;
}

/** Describes how the guest has left `node`. Undefined if it may still be there. */
export function departure(
  { service: id, resource: { name } }: KeptGuest,
  node: string,
  status: StatusDocument,
): string | undefined {
  const { state = 'unknown', owner = null } = status.services.find((one) => one.id === id) ?? {};
  if (state === 'unknown') return undefined;
  if (isLost(node, status))
    return `${node} has failed, and ${name} ${owner === node || owner === null ? 'is waiting for its failover' : `fails over to ${owner}`}`;
  if (owner === node) return undefined;
  return owner === null ? `${name} ${inState(state)}` : `${name} has moved from ${node} to ${owner}`;
}
