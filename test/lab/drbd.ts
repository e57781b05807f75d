/**
 * DRBD for lab hosts, whose shared kernel lacks the module. It provides `drbdadm` and `drbdsetup`, devices that only a Primary
 * can write, suspended I/O, and calls to the real fence-peer handler. The rules are those of DRBD 8.4 (drbd/resource.ts).
 */
import { chmod, copyFile, mkdir, readlink } from 'node:fs/promises';
import { createServer, type Server, type Socket } from 'node:net';
import { freezeMissing, holdersBelow, openDevices } from './drbd/devices.ts';
import { eventObjects, type Shown } from './drbd/forms.ts';
import { watchReach } from './drbd/reach.ts';
import { createResource, type Resource, type Side } from './drbd/resource.ts';
import { type Answer, drbdadm, drbdsetup, type ToolHost } from './drbd/tools.ts';
import { PICKET_HOME } from './install.ts';
import type { Lab } from './lab.ts';
import { libvirtMissing } from './libvirt.ts';
import { until } from './until.ts';

/** The handlers from packaging/drbd. */
export const picketHandlers = (home = PICKET_HOME): Readonly<Record<string, string>> => ({
  'fence-peer': `${home}/bin/picket-drbd-fence-peer --timeout 60`,
  'unfence-peer': `${home}/bin/picket-drbd-unfence-peer unfence-peer`,
  'after-resync-target': `${home}/bin/picket-drbd-unfence-peer after-resync-target`,
});
const HANDLER_LIMIT_MS = 700_000;
/**
 * The longest time to detect a silent peer with the packaged settings: `ping-int` plus `ping-timeout`. A Secondary that has
 * just received writes skips one ping (drbd_ack_receiver).
 */
const LOST_MS = { Primary: 2_500, Secondary: 4_500 };
/** After this silence, the peer is treated as unreachable for a ping or a new connection. */
const UNREACHABLE_MS = 500;

export interface HandlerCall {
  readonly node: string;
  readonly resource: string;
  readonly handler: string;
  /** Undefined while it runs. */
  readonly code: number | undefined;
}

export interface LabDrbd {
  /** The command that sets up DRBD in a host's boot script. All resources start down. */
  boot(node: string): string;
  /** Adds a resource on the hosts' disks with this name (LibvirtHosts). Both sides have the same data. */
  addResource(name: string): Promise<void>;
  side(node: string, resource: string): Side;
  /** Resolves as soon as the resource's state on the host matches. */
  when(
    node: string,
    resource: string,
    what: string,
    fits: (side: Side) => boolean,
    within?: number,
  ): Promise<Side>;
  /** Stops replication, which both sides detect immediately. Cut cables and lab faults are detected after a delay. */
  cut(): void;
  heal(): void;
  /** How long a resync takes from now on, ms. Default 300. */
  setResyncTime(ms: number): void;
  /** Fails the backing disk, so DRBD continues with the peer's disk. `drbdadm adjust` then finds an empty replacement. */
  failDisk(node: string, resource: string): void;
  /** Split brain: each side has data that the other lacks, and they are not connected. */
  diverge(resource: string): void;
  /** Handlers of DRBD in the order of their calls. */
  readonly calls: readonly HandlerCall[];
  /** Describes each time that both sides could write independently, which must never happen. */
  readonly splits: readonly string[];
  /** Call this before the lab is destroyed. It removes DRBD from the hosts and restores their devices. */
  close(): Promise<void>;
}

interface Follower {
  readonly node: string;
  send(line: string): void;
  /** Reports the changes since the last call. */
  update(): void;
}

/** Whether this machine can run such a lab; a reason if not. */
export async function drbdMissing(): Promise<string | undefined> {
  return (await libvirtMissing()) ?? freezeMissing();
}

/** Call this before the first boot of the lab's two hosts. `handlers` replaces Picket's own handlers. */
export async function installDrbd(
  lab: Lab,
  handlers: Readonly<Record<string, string>> = picketHandlers(),
): Promise<LabDrbd> {
  const [first = '', second = ''] = lab.nodes;
  const peerOf = (node: string): string => (node === first ? second : first);
  const resources = new Map<
    string,
    { readonly resource: Resource; readonly devices: ReadonlyMap<string, string> }
  >();
  /** The PID of each host's init process, from the first command of a boot until the host dies. */
  const hosts = new Map<string, Promise<number>>();
  /** Hosts that can reach their peer. */
  const reached = new Set<string>();
  const followers = new Set<Follower>();
  const sockets = new Set<Socket>();
  const devices = openDevices();
  const applied = new Map<string, { writable: boolean; frozen: boolean; done: Promise<unknown> }>();
  const calls: { -readonly [K in keyof HandlerCall]: HandlerCall[K] }[] = [];
  const splits: string[] = [];
  let connected = true;
  let resyncTime = 300;

  const tools = `${lab.directory}/drbd-tools`;
  await mkdir(tools);
  for (const name of ['drbdadm', 'drbdsetup']) {
    await copyFile(`${lab.directory}/bin/drbd/drbdadm`, `${tools}/${name}`);
    await chmod(`${tools}/${name}`, 0o755);
  }

  const each = (work: (resource: Resource) => void): void => {
    for (const { resource } of resources.values()) work(resource);
  };
  const holders = async (node: string, device: string): Promise<readonly number[]> => {
    const host = await hosts.get(node);
    return host === undefined ? [] : holdersBelow(host, device);
  };

  /** Watches a host from the first command of a boot until it dies. */
  async function attend(node: string): Promise<void> {
    const found = hosts.get(node);
    if (found !== undefined) return void (await found);
    const heard = (silence: number): void => {
      const before = reached.has(node);
      if (silence === 0) reached.add(node);
      else if (silence >= UNREACHABLE_MS) reached.delete(node);
      if (silence === 0 && !before) each((resource) => resource.meet());
      each((resource) => {
        if (silence >= LOST_MS[resource.side(node).role]) resource.lose(node);
      });
    };
    const died = (): void => {
      hosts.delete(node);
      reached.delete(node);
      each((resource) => resource.die(node));
    };
    const host = watchReach(lab, node, lab.address(peerOf(node), 'lan1'), heard, died);
    hosts.set(node, host);
    host.catch(() => hosts.delete(node));
    await host;
  }

  const shown = (node: string): readonly Shown[] =>
    [...resources.values()]
      .map(({ resource, devices: on }, minor) => ({
        name: resource.name,
        minor,
        device: on.get(node) ?? '',
        side: resource.side(node),
        hosts: lab.nodes.map((one) => ({
          node: one,
          address: lab.address(one, 'lan1'),
          device: on.get(one) ?? '',
        })),
      }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));

  async function callHandler(node: string, { name }: Resource, handler: string): Promise<number> {
    const call: (typeof calls)[number] = { node, resource: name, handler, code: undefined };
    calls.push(call);
    const query = (line: string): void => {
      for (const follower of followers) if (follower.node === node) follower.send(line);
    };
    const minor = [...resources.keys()].indexOf(name);
    const device = /^(un)?fence-peer$/.test(handler) ? '' : ` volume:0 minor:${minor}`;
    const helper = `helper name:${name} peer-node-id:0 conn-name:peer${device} helper:${handler}`;
    query(`call ${helper}`);
    const peer = peerOf(node);
    const environment = {
      HOME: '/',
      TERM: 'linux',
      PATH: '/sbin:/usr/sbin:/bin:/usr/bin:/lib/drbd',
      DRBD_CONF: '/etc/drbd.conf',
      DRBD_RESOURCE: name,
      DRBD_MINOR: String(minor),
      DRBD_PEER: peer,
      DRBD_PEERS: peer,
      DRBD_PEER_AF: 'ipv4',
      DRBD_PEER_ADDRESS: lab.address(peer, 'lan1'),
    };
    const settings = Object.entries(environment).map(([key, value]) => `${key}=${value}`);
    const program = handlers[handler]?.split(' ');
    const { code } =
      program === undefined
        ? { code: 0 }
        : await lab
            .exec(node, ['env', '-i', ...settings, ...program], { timeout: HANDLER_LIMIT_MS })
            .catch(() => ({ code: -1 }));
    call.code = code;
    query(`response ${helper} status:${Math.max(code, 0) << 8}`);
    return code;
  }

  function changed(): void {
    for (const follower of followers) follower.update();
    each(({ name, side }) => {
      const both = lab.nodes.map((node) => side(node));
      const apart = both.some(({ link }) => link !== 'Connected');
      if (apart && both.every(({ role, suspended }) => role === 'Primary' && suspended.size === 0))
        splits.push(`${name}: both sides write without each other at ${Date.now()}`);
    });
  }

  function follow(node: string, wanted: string, socket: Socket): void {
    const objects = (): ReturnType<typeof eventObjects> =>
      eventObjects(shown(node).filter(({ name, side }) => side.up && ['all', name].includes(wanted)));
    const query = (line: string): void => void socket.write(`o${line}\n`);
    const line = (what: string, key: string, fields: Iterable<readonly [string, string]>): void =>
      query([what, key, ...[...fields].map(([field, value]) => `${field}:${value}`)].join(' '));
    let known = objects();
    for (const [key, fields] of known) line('exists', key, fields);
    query('exists -');
    const follower: Follower = {
      node,
      send: query,
      update() {
        const now = objects();
        for (const [key, fields] of now) {
          const before = known.get(key);
          const news = [...fields].filter(([field, value]) => before?.get(field) !== value);
          if (news.length > 0) line(before === undefined ? 'create' : 'change', key, news);
        }
        for (const key of known.keys()) if (!now.has(key)) line('destroy', key, []);
        known = now;
      },
    };
    followers.add(follower);
    socket.once('close', () => followers.delete(follower));
  }

  /** As in the kernel, a command continues even if its caller has exited. */
  async function serve(node: string, args: readonly string[], socket: Socket): Promise<void> {
    const [tool, ...rest] = args;
    await attend(node);
    if (tool === 'drbdsetup' && rest[0] === 'events2') return follow(node, rest[1] ?? 'all', socket);
    const host: ToolHost = {
      node,
      handlers,
      resource: (name) => resources.get(name)?.resource,
      shown: () => shown(node),
    };
    const answer: Answer = await (tool === 'drbdsetup' ? drbdsetup : drbdadm)(rest, host);
    socket.end(`${marked('o', answer.output)}${marked('e', answer.errors)}=${answer.code}\n`);
  }

  const servers = await Promise.all(
    lab.nodes.map(async (node): Promise<Server> => {
      const server = createServer((socket) => {
        sockets.add(socket);
        socket.on('error', () => {});
        socket.once('close', () => sockets.delete(socket));
        // A request is one short line, so it arrives in one piece.
        socket.once('data', (line) => {
          serve(node, line.toString().trimEnd().split('\t'), socket).catch((error: unknown) =>
            socket.end(`e${String(error).replaceAll('\n', ' ')}\n=20\n`),
          );
        });
      });
      await new Promise<void>((resolve) =>
        server.listen(`${lab.directory}/nodes/${node}/drbd.sock`, resolve),
      );
      return server;
    }),
  );
  const of = (name: string): Resource => {
    const found = resources.get(name);
    if (found === undefined) throw new Error(`no DRBD resource ${name}`);
    return found.resource;
  };

  return {
    boot: (node) => `${lab.directory}/bin/drbd/boot.sh ${lab.directory} ${node}`,
    async addResource(name) {
      const found = await Promise.all(
        lab.nodes.map(
          async (node) =>
            [node, await readlink(`${lab.directory}/nodes/${node}/libvirt/luns/${name}`)] as const,
        ),
      );
      const on = new Map(found);
      const resource = createResource(name, [first, second], {
        reachable: () => connected && lab.nodes.every((node) => reached.has(node)),
        isOpen: async (node) => (await holders(node, on.get(node) ?? '')).length > 0,
        async apply(node, { writable, frozen }) {
          const device = on.get(node) ?? '';
          const last = applied.get(device);
          if (last?.writable === writable && last.frozen === frozen) return void (await last.done);
          const orders = [
            ...(last?.writable === writable ? [] : [devices.writable(device, writable)]),
            ...((last?.frozen ?? false) === frozen
              ? []
              : [holders(node, device).then((pids) => devices.freeze(device, frozen, pids))]),
          ];
          const done = Promise.all(orders);
          applied.set(device, { writable, frozen, done });
          await done;
        },
        callHandler: (node, handler) => callHandler(node, resource, handler),
        changed,
        resyncTime: () => resyncTime,
      });
      resources.set(name, { resource, devices: on });
      for (const device of on.values()) await devices.writable(device, false);
    },
    side: (node, name) => of(name).side(node),
    when(node, name, what, fits, within) {
      const check = (): Side | undefined => {
        const side = of(name).side(node);
        return fits(side) ? side : undefined;
      };
      return until(`${name} on ${node} ${what}`, check, within, () =>
        JSON.stringify(lab.nodes.map((one) => of(name).side(one))),
      );
    },
    cut() {
      connected = false;
      for (const node of lab.nodes) each((resource) => resource.lose(node));
    },
    heal() {
      connected = true;
      each((resource) => resource.meet());
    },
    setResyncTime(ms) {
      resyncTime = ms;
    },
    failDisk: (node, name) => of(name).failDisk(node),
    diverge: (name) => of(name).diverge(),
    calls,
    splits,
    async close() {
      each((resource) => resource.end());
      await devices.close();
      for (const socket of sockets) socket.destroy();
      await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
    },
  };
}

/** Prefixes each line with the mark that the tools (drbd/drbdadm) expect. */
function marked(mark: string, text = ''): string {
  return text === '' ? '' : `${text.replace(/\n$/, '').replaceAll(/^/gm, mark)}\n`;
}
