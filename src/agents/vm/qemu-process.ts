/** Finds a guest's QEMU process in /proc, for use when libvirt does not respond. */
import { type Clock, type Files, type Millis, readText, readTextOrEmpty } from '#src/base/ports.ts';
import { createSharedRuns } from '#src/base/queue.ts';

export type QemuTrace =
  | { readonly kind: 'lives'; readonly pid: number }
  /** There is no QEMU process for the guest, and no libvirt daemon that could start one. */
  | { readonly kind: 'gone' }
  /** No QEMU process was found, but one cannot be ruled out. */
  | { readonly kind: 'unclear'; readonly why: string };

/** The libvirt daemons that start guests: the monolithic one and the modular one for QEMU. */
const STARTERS = new Set(['libvirtd', 'virtqemud']);

/** Number of processes to read concurrently. */
const BATCH_SIZE = 32;

type Proc = Pick<Files, 'read' | 'list'>;
type Ports = { readonly files: Proc; readonly clock: Pick<Clock, 'now'> };
/** The command line of each PID, and when it was read. */
type Scan = ReadonlyMap<string, { readonly at: Millis; readonly args: readonly string[] }>;

/** The kernel does not reuse a PID within this time, so the starts of a takeover read only the new processes. */
const REUSE_MS: Millis = 2_000;

const shareScan = createSharedRuns<Scan>();
const lastScans = new WeakMap<Proc, Scan>();

/** Returns the PID of the guest's QEMU if its main thread is alive. Cheaper than {@link findQemu}, which proves absence. */
export async function livingQemu(ports: Ports, name: string): Promise<number | undefined> {
  for (const [pid, { args }] of await shareScan(ports.files, () => scan(ports)))
    if (guestOf(args) === name && guestOf(await commandLineOf(ports.files, pid)) === name) return Number(pid);
  return undefined;
}

async function scan({ files, clock }: Ports): Promise<Scan> {
  const at = clock.now();
  const entries: readonly string[] = await files.list('/proc').catch(() => []);
  const skipped = new Set(entries.includes('2') ? await kernelThreads(files) : []);
  const pids = entries.filter((entry) => /^\d+$/.test(entry) && !skipped.has(entry));
  const found = new Map(
    lastScans
      .get(files)
      ?.entries()
      .filter(([, last]) => at - last.at < REUSE_MS && isFinal(last.args)),
  );
  const unread = pids.filter((pid) => !found.has(pid));
  for (let index = 0; index < unread.length; index += BATCH_SIZE) {
    const reads = unread
      .slice(index, index + BATCH_SIZE)
      .map(async (pid) => found.set(pid, { at, args: await commandLineOf(files, pid) }));
    await Promise.all(reads);
  }
  lastScans.set(files, found);
  return found;
}

/** A child of libvirt may still become QEMU, and a process has no command line while it executes another program. */
function isFinal(args: readonly string[]): boolean {
  return args.length > 0 && !isStarter({ program: '', args });
}

/** Most processes of a server with many CPUs are kernel threads. In a container, PID 2 is an ordinary process. */
async function kernelThreads(files: Proc): Promise<readonly string[]> {
  if ((await readTextOrEmpty(files, '/proc/2/comm')).trimEnd() !== 'kthreadd') return [];
  return (await readTextOrEmpty(files, '/proc/2/task/2/children')).split(' ');
}

/** Only for qemu:///system. Proves that no QEMU exists by reading every process on the host in turn. */
export async function findQemu(ports: Ports, name: string): Promise<QemuTrace> {
  const { files } = ports;
  // Try the shared scan first. When libvirt is unresponsive, the host is busy and all guests are checked concurrently,
  // so the slow scan below could time out.
  const living = await livingQemu(ports, name);
  if (living !== undefined) return { kind: 'lives', pid: living };
  let pids: readonly string[];
  try {
    pids = (await files.list('/proc')).filter((entry) => /^\d+$/.test(entry));
  } catch {
    return { kind: 'unclear', why: '/proc cannot be read' };
  }
  if (pids.length === 0) return { kind: 'unclear', why: '/proc lists no processes' };
  let why: string | undefined;
  for (const pid of pids) {
    const found = await processOf(files, pid);
    if (found === undefined) continue;
    if (guestOf(found.args) === name) return { kind: 'lives', pid: Number(pid) };
    if (isStarter(found)) why ??= `${found.program} (pid ${pid}) is running and may be about to start it`;
    // Once its main thread has exited, a QEMU process has no command line, but its other threads may still write.
    if (found.args.length === 0 && isQemu(found.program)) why ??= `a QEMU process is exiting (pid ${pid})`;
  }
  return why === undefined ? { kind: 'gone' } : { kind: 'unclear', why };
}

interface Process {
  readonly program: string;
  /** The command line, which is empty for zombies and kernel threads. */
  readonly args: readonly string[];
}

/** Returns undefined if the process has exited. */
async function processOf(files: Pick<Files, 'read'>, pid: string): Promise<Process | undefined> {
  const name = await readText(files, `/proc/${pid}/comm`).catch(() => undefined);
  if (name === undefined) return undefined;
  return { program: name.trimEnd(), args: await commandLineOf(files, pid) };
}

async function commandLineOf(files: Pick<Files, 'read'>, pid: string): Promise<readonly string[]> {
  const line = await readText(files, `/proc/${pid}/cmdline`).catch(() => undefined);
  return (line ?? '').split('\0').filter((arg) => arg !== '');
}

/** libvirt's form: `-name guest=NAME,debug-threads=on`, with each comma of the name doubled. */
function guestOf(args: readonly string[]): string | undefined {
  const value = args.includes('-name') ? args[args.indexOf('-name') + 1] : undefined;
  return /^guest=((?:[^,]|,,)*)/.exec(value ?? '')?.[1]?.replaceAll(',,', ',');
}

/** Also checks the command line, because a forked child has the name of a libvirt thread until it executes QEMU. */
function isStarter({ program, args }: Process): boolean {
  return STARTERS.has(program) || STARTERS.has(args[0]?.split('/').at(-1) ?? '');
}

function isQemu(program: string): boolean {
  return program.startsWith('qemu') || program === 'kvm';
}
