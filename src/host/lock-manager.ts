/**
 * Controls the kernel's lock manager through configfs, which holds the configured members, and sysfs, which lists the
 * lockspaces. This interface was designed for dlm_controld, whose role Picket takes over.
 *
 * These files are in kernel memory and respond immediately, so the main thread accesses them directly. On a busy host,
 * each round trip to another thread is slow, and the file systems are blocked during that time. Only calls that wait
 * for the lock manager itself use the thread pool.
 */
import { existsSync, mkdirSync, readdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { mkdir, readFile, rmdir, symlink, writeFile } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { MANAGED_BY_CONTROLD } from '#src/agents/lock-manager.ts';
import {
  type Commands,
  HostError,
  type LockManager,
  type LockspaceEvent,
  type ProcessId,
} from '#src/base/ports.ts';
import { errorCode, hostError } from '#src/host/host-error.ts';

const CONFIG = '/sys/kernel/config/dlm/cluster';
const KERNEL = '/sys/kernel/dlm';
/** The kernel stops all lockspaces when the last process closes this device. */
const MONITOR = '/dev/dlm-monitor';
const ENVIRONMENT = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' };
const UDEV_RULES = '/run/udev/rules.d';
const MODULES = ['configfs', 'dlm'];
/** Programs such as lvmlockd find their locks through links here, which dlm_controld's udev rule normally creates. */
const LINKS = '/dev/misc';
/** The kernel module's devices, which may predate the udev rule. Each lockspace adds a device of its own. */
const DEVICES = ['dlm-control', 'dlm-monitor', 'dlm_plock'];
const LOAD_MS = 30_000;
/** The line that `udevadm monitor` prints once it is receiving kernel events. */
const READY_LINE = 'KERNEL - ';
const POLL_MS = 20;
/** The size of sockaddr_storage, the structure in which the kernel expects an address. */
const ADDRESS_BYTES = 128;
const [AF_INET, AF_INET6] = [2, 10];

export function createLockManager(commands: Commands): LockManager {
  const at = (lockspace: string): string => `${CONFIG}/spaces/${lockspace}`;

  async function load(): Promise<void> {
    const outcome = await commands.run({
      file: 'modprobe',
      args: ['-a', ...MODULES],
      env: ENVIRONMENT,
      timeout: LOAD_MS,
    });
    if (outcome.kind === 'exited' && outcome.code === 0) return;
    const detail =
      outcome.kind === 'not-started'
        ? outcome.reason
        : outcome.kind === 'exited'
          ? outcome.stderr
          : outcome.kind;
    throw new HostError('ENOENT', `this kernel has no lock manager: modprobe dlm: ${detail.trim()}`);
  }

  const members = (lockspace: string): readonly number[] => names(`${at(lockspace)}/nodes`).map(Number);
  const removeMember = (lockspace: string, id: number): void => remove(`${at(lockspace)}/nodes/${id}`);
  const replayFile = (lockspace: string, id: number): string =>
    `${at(lockspace)}/nodes/${id}/release_recover`;

  return {
    async isDlmControldInUse() {
      const outcome = await commands.run({
        file: 'sh',
        args: ['-c', MANAGED_BY_CONTROLD],
        env: ENVIRONMENT,
        timeout: LOAD_MS,
      });
      if (outcome.kind === 'exited') return outcome.code === 0;
      throw new HostError(
        'EIO',
        `cannot determine whether dlm_controld is in use (${outcome.kind}); retrying`,
      );
    },
    async begin(cluster) {
      await installUdevRule();
      await load();
      await makeLinks();
      make(CONFIG);
      set(`${CONFIG}/cluster_name`, cluster);
      // Recovery callbacks notify GFS2 of the journals that it must replay.
      set(`${CONFIG}/recover_callbacks`, '1');
    },
    async follow(directory, onEvent, ended) {
      const log = `${directory}/lockspace-events`;
      const known = await holderOf(directory, commands);
      const holder = known ?? (await hold(directory, log, commands));
      const args = ['--lines=+1', '--follow', '--sleep-interval=0.1', `--pid=${holder.pid}`, log];
      const end = commands.follow(
        { file: 'tail', args, env: ENVIRONMENT },
        createEventReader(onEvent),
        ended,
      );
      return { held: known !== undefined, end };
    },
    lockspaces: async () => new Map(names(KERNEL).map((name) => [name, members(name)])),
    peers: async () => names(`${CONFIG}/comms`).map(Number),
    async addPeer(peer) {
      const directory = `${CONFIG}/comms/${peer.id}`;
      make(directory);
      set(`${directory}/nodeid`, String(peer.id));
      set(`${directory}/addr`, addressOf(peer.address));
      if (peer.own) set(`${directory}/local`, '1');
    },
    // This blocks until the connection is closed.
    removePeer: (id) =>
      rmdir(`${CONFIG}/comms/${id}`).catch((error: unknown) => {
        if (errorCode(error) !== 'ENOENT') throw hostError(error, `remove ${CONFIG}/comms/${id}`);
      }),
    // This blocks until the kernel has stopped any recovery in progress.
    stop: (lockspace) => write(`${KERNEL}/${lockspace}/control`, '0'),
    async start(lockspace, next, fresh, clean) {
      const before = members(lockspace);
      make(at(lockspace));
      // All nodes must use the same lockspace ID.
      set(`${KERNEL}/${lockspace}/id`, String(crc32(`dlm:ls:${lockspace}`)));
      set(`${KERNEL}/${lockspace}/nodir`, '0');
      for (const id of before) {
        if (next.includes(id) && !fresh.includes(id)) continue;
        // The kernel reads the flag when the member is removed.
        const replay = replayFile(lockspace, id);
        if (!clean.includes(id) && existsSync(replay)) set(replay, '1');
        removeMember(lockspace, id);
      }
      for (const id of next) {
        if (before.includes(id) && !fresh.includes(id)) continue;
        const directory = `${at(lockspace)}/nodes/${id}`;
        make(directory);
        set(`${directory}/nodeid`, String(id));
        set(`${directory}/weight`, '1');
      }
      set(`${KERNEL}/${lockspace}/control`, '1');
    },
    replaysOnLeave: async (lockspace) =>
      members(lockspace).some((id) => existsSync(replayFile(lockspace, id))),
    async settle(lockspace, how) {
      if (how !== 'joined') {
        for (const id of members(lockspace)) removeMember(lockspace, id);
        remove(at(lockspace));
      }
      const done = `${KERNEL}/${lockspace}/event_done`;
      unless('ENOENT', `write ${done}`, () => writeFileSync(done, how === 'refused' ? '-1' : '0'));
    },
  };
}

async function makeLinks(): Promise<void> {
  make(LINKS);
  for (const device of DEVICES)
    await symlink(`../${device}`, `${LINKS}/${device}`).catch((error: unknown) => {
      if (errorCode(error) !== 'EEXIST') throw hostError(error, `create ${LINKS}/${device}`);
    });
}

async function installUdevRule(): Promise<void> {
  await mkdir(UDEV_RULES, { recursive: true }).catch((error: unknown) => {
    throw hostError(error, `create ${UDEV_RULES}`);
  });
  await write(
    `${UDEV_RULES}/51-picket-dlm.rules`,
    'KERNEL=="dlm-control|dlm-monitor|dlm_*", SYMLINK+="misc/%k"\n',
  );
}

/** Parses the output of `udevadm monitor --property`: one block per event, followed by an empty line. */
export function createEventReader(onEvent: (event: LockspaceEvent) => void): (line: string) => void {
  let fields = new Map<string, string>();
  return (line) => {
    const [, name = '', value = ''] = /^([A-Z_]+)=(.*)$/.exec(line) ?? [];
    if (name !== '') fields.set(name, value);
    if (line !== '') return;
    const event = eventOf(fields);
    fields = new Map();
    if (event !== undefined) onEvent(event);
  };
}

function eventOf(fields: ReadonlyMap<string, string>): LockspaceEvent | undefined {
  const [action, lockspace, number] = ['ACTION', 'LOCKSPACE', 'SEQNUM'].map((name) => fields.get(name));
  if (lockspace === undefined || (action !== 'online' && action !== 'offline')) return undefined;
  const event = { lockspace, joins: action === 'online', number: Number(number) };
  return (fields.get('RELEASE_RECOVER') ?? '0') === '0' ? event : { ...event, withdrawn: true };
}

/** Encodes an address as sockaddr_in or sockaddr_in6. The lock manager sets the port itself. */
export function addressOf(address: string): Uint8Array {
  const bytes = Buffer.alloc(ADDRESS_BYTES);
  if (isIPv6(address)) {
    bytes.writeUInt16LE(AF_INET6, 0);
    Buffer.from(ipv6Bytes(address)).copy(bytes, 8);
  } else {
    bytes.writeUInt16LE(AF_INET, 0);
    Buffer.from(address.split('.').map(Number)).copy(bytes, 4);
  }
  return bytes;
}

function ipv6Bytes(address: string): readonly number[] {
  const [head = '', tail] = address.split('::');
  const groups = (part: string): readonly number[] =>
    part === '' ? [] : part.split(':').map((group) => Number.parseInt(group, 16));
  const [first, last] = [groups(head), tail === undefined ? [] : groups(tail)];
  const zeros = Array.from({ length: 8 - first.length - last.length }, () => 0);
  return [...first, ...zeros, ...last].flatMap((group) => [group >> 8, group & 0xff]);
}

/** Returns the process that an earlier daemon started to hold the lockspaces, if it is still running. */
async function holderOf(directory: string, commands: Commands): Promise<ProcessId | undefined> {
  const text = await readFile(`${directory}/lockspace-holder`, 'utf8').catch(() => '');
  const [pid, startTicks] = text.split(' ').map(Number);
  if (pid === undefined || startTicks === undefined || !commands.alive({ pid, startTicks })) return undefined;
  return { pid, startTicks };
}

/**
 * Starts the process that holds the lockspaces, and resolves once it receives kernel events. The kernel announces each
 * mount only once, so a mount that begins before then would hang.
 */
async function hold(directory: string, log: string, commands: Commands): Promise<ProcessId> {
  const script = 'exec udevadm monitor --kernel --property --subsystem-match=dlm <"$0"';
  const readLog = (): Promise<string> => readFile(log, 'utf8').catch(() => '');
  const before = (await readLog()).length;
  const holder = await commands.launch({
    file: '/bin/sh',
    args: ['-c', script, MONITOR],
    env: ENVIRONMENT,
    log,
  });
  await write(`${directory}/lockspace-holder`, `${holder.pid} ${holder.startTicks}`);
  const end = performance.now() + LOAD_MS;
  while (!(await readLog()).includes(READY_LINE, before) && commands.alive(holder) && performance.now() < end)
    await sleep(POLL_MS);
  return holder;
}

function names(directory: string): readonly string[] {
  return unless('ENOENT', `read ${directory}`, () => readdirSync(directory)) ?? [];
}

function make(directory: string): void {
  unless('EEXIST', `create ${directory}`, () => mkdirSync(directory));
}

function remove(directory: string): void {
  unless('ENOENT', `remove ${directory}`, () => rmdirSync(directory));
}

/** The kernel requires each value in a single write. */
function set(path: string, value: string | Uint8Array): void {
  unless(undefined, `write ${path}`, () => writeFileSync(path, value));
}

/** Returns undefined if the call fails with the `harmless` error code. Any other error becomes a HostError. */
function unless<T>(harmless: string | undefined, what: string, call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    if (harmless !== undefined && errorCode(error) === harmless) return undefined;
    throw hostError(error, what);
  }
}

async function write(path: string, value: string): Promise<void> {
  await writeFile(path, value).catch((error: unknown) => {
    throw hostError(error, `write ${path}`);
  });
}
