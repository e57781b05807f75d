/**
 * The kernel's lock manager by its files: configfs has the members that it is told, sysfs the lockspaces that it has. It was made for
 * dlm_controld, whose part Picket takes.
 *
 * Those files are the kernel's memory and answer at once, so the daemon's own thread uses them: each trip to another one is long in
 * coming on a busy host, and the file systems stand still meanwhile. Only what waits for the lock manager itself goes to a thread.
 */
import { existsSync, mkdirSync, readdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { mkdir, readFile, rmdir, symlink, writeFile } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { errorCode, hostError } from '#src/host/host-error.ts';
import {
  type Commands,
  HostError,
  LED_BY_OTHERS,
  type LockManager,
  type LockspaceEvent,
  type ProcessId,
} from '#src/host/ports.ts';

const CONFIG = '/sys/kernel/config/dlm/cluster';
const KERNEL = '/sys/kernel/dlm';
/** The kernel stops all lockspaces when nobody has this device open any more. */
const MONITOR = '/dev/dlm-monitor';
const ENVIRONMENT = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' };
const UDEV_RULES = '/run/udev/rules.d';
const MODULES = ['configfs', 'dlm'];
/** Without links in this folder, for which dlm_controld's package has a rule, no program finds its locks: lvmlockd gets none. */
const LINKS = '/dev/misc';
/** Devices that come with the kernel's module, which may have been there before the rule; each lockspace brings one of its own. */
const DEVICES = ['dlm-control', 'dlm-monitor', 'dlm_plock'];
const LOAD_MS = 30_000;
/** What `udevadm monitor` prints once it hears the kernel. */
const LISTENS = 'KERNEL - ';
const LOOK_AGAIN_MS = 20;
/** Length of a sockaddr_storage, in which the kernel takes an address. */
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
    const words =
      outcome.kind === 'not-started'
        ? outcome.reason
        : outcome.kind === 'exited'
          ? outcome.stderr
          : outcome.kind;
    throw new HostError('ENOENT', `this kernel has no lock manager: modprobe dlm: ${words.trim()}`);
  }

  const members = (lockspace: string): readonly number[] => names(`${at(lockspace)}/nodes`).map(Number);
  const removeMember = (lockspace: string, id: number): void => remove(`${at(lockspace)}/nodes/${id}`);
  const replayFile = (lockspace: string, id: number): string =>
    `${at(lockspace)}/nodes/${id}/release_recover`;

  return {
    async isLedByOthers() {
      const outcome = await commands.run({
        file: 'sh',
        args: ['-c', LED_BY_OTHERS],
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
      await ruleOnLinks();
      await load();
      await makeLinks();
      make(CONFIG);
      set(`${CONFIG}/cluster_name`, cluster);
      // It tells GFS2 whose journals to replay.
      set(`${CONFIG}/recover_callbacks`, '1');
    },
    async follow(folder, told, ended) {
      const log = `${folder}/lockspace-events`;
      const known = await holderOf(folder, commands);
      const holder = known ?? (await hold(folder, log, commands));
      const args = ['--lines=+1', '--follow', '--sleep-interval=0.1', `--pid=${holder.pid}`, log];
      const end = commands.follow({ file: 'tail', args, env: ENVIRONMENT }, createEventReader(told), ended);
      return { held: known !== undefined, end };
    },
    lockspaces: async () => new Map(names(KERNEL).map((name) => [name, members(name)])),
    peers: async () => names(`${CONFIG}/comms`).map(Number),
    async addPeer(peer) {
      const folder = `${CONFIG}/comms/${peer.id}`;
      make(folder);
      set(`${folder}/nodeid`, String(peer.id));
      set(`${folder}/addr`, addressOf(peer.address));
      if (peer.own) set(`${folder}/local`, '1');
    },
    // It waits until the connection is closed.
    removePeer: (id) =>
      rmdir(`${CONFIG}/comms/${id}`).catch((error: unknown) => {
        if (errorCode(error) !== 'ENOENT') throw hostError(error, `remove ${CONFIG}/comms/${id}`);
      }),
    // It waits until the kernel has ended what it recovers.
    stop: (lockspace) => write(`${KERNEL}/${lockspace}/control`, '0'),
    async start(lockspace, next, fresh, clean) {
      const before = members(lockspace);
      make(at(lockspace));
      // All nodes have to call it by the same number.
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
        const folder = `${at(lockspace)}/nodes/${id}`;
        make(folder);
        set(`${folder}/nodeid`, String(id));
        set(`${folder}/weight`, '1');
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
      if (errorCode(error) !== 'EEXIST') throw hostError(error, `make ${LINKS}/${device}`);
    });
}

async function ruleOnLinks(): Promise<void> {
  await mkdir(UDEV_RULES, { recursive: true }).catch((error: unknown) => {
    throw hostError(error, `make ${UDEV_RULES}`);
  });
  await write(
    `${UDEV_RULES}/51-picket-dlm.rules`,
    'KERNEL=="dlm-control|dlm-monitor|dlm_*", SYMLINK+="misc/%k"\n',
  );
}

/** Takes the lines of `udevadm monitor --property`: a block for each event, and an empty line behind it. */
export function createEventReader(told: (event: LockspaceEvent) => void): (line: string) => void {
  let fields = new Map<string, string>();
  return (line) => {
    const [, name = '', value = ''] = /^([A-Z_]+)=(.*)$/.exec(line) ?? [];
    if (name !== '') fields.set(name, value);
    if (line !== '') return;
    const event = eventOf(fields);
    fields = new Map();
    if (event !== undefined) told(event);
  };
}

function eventOf(fields: ReadonlyMap<string, string>): LockspaceEvent | undefined {
  const [action, lockspace, number] = ['ACTION', 'LOCKSPACE', 'SEQNUM'].map((name) => fields.get(name));
  if (lockspace === undefined || (action !== 'online' && action !== 'offline')) return undefined;
  const event = { lockspace, joins: action === 'online', number: Number(number) };
  return (fields.get('RELEASE_RECOVER') ?? '0') === '0' ? event : { ...event, withdrawn: true };
}

/** Address as the kernel's structure sockaddr_in or sockaddr_in6 has it; the port is the lock manager's own. */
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

/** The process that an earlier daemon has left to hold the lockspaces; undefined when none lives. */
async function holderOf(folder: string, commands: Commands): Promise<ProcessId | undefined> {
  const text = await readFile(`${folder}/lockspace-holder`, 'utf8').catch(() => '');
  const [pid, startTicks] = text.split(' ').map(Number);
  if (pid === undefined || startTicks === undefined || !commands.alive({ pid, startTicks })) return undefined;
  return { pid, startTicks };
}

/** Resolves when the holder hears the kernel, which tells of a mount only once: one that begins earlier would wait for ever. */
async function hold(folder: string, log: string, commands: Commands): Promise<ProcessId> {
  const script = 'exec udevadm monitor --kernel --property --subsystem-match=dlm <"$0"';
  const said = (): Promise<string> => readFile(log, 'utf8').catch(() => '');
  const before = (await said()).length;
  const holder = await commands.launch({
    file: '/bin/sh',
    args: ['-c', script, MONITOR],
    env: ENVIRONMENT,
    log,
  });
  await write(`${folder}/lockspace-holder`, `${holder.pid} ${holder.startTicks}`);
  const end = performance.now() + LOAD_MS;
  while (!(await said()).includes(LISTENS, before) && commands.alive(holder) && performance.now() < end)
    await sleep(LOOK_AGAIN_MS);
  return holder;
}

function names(folder: string): readonly string[] {
  return unless('ENOENT', `read ${folder}`, () => readdirSync(folder)) ?? [];
}

function make(folder: string): void {
  unless('EEXIST', `make ${folder}`, () => mkdirSync(folder));
}

function remove(folder: string): void {
  unless('ENOENT', `remove ${folder}`, () => rmdirSync(folder));
}

/** The kernel takes each value in one piece. */
function set(path: string, value: string | Uint8Array): void {
  unless(undefined, `write ${path}`, () => writeFileSync(path, value));
}

/** Undefined where the call ends with the error that is `harmless`; any other becomes a HostError. */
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
