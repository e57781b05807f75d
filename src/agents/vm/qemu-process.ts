/** Whether a guest's QEMU lives, from /proc: for when libvirt, which would know, does not answer. */
import type { Files } from '#src/host/ports.ts';

export type QemuTrace =
  | { readonly kind: 'lives'; readonly pid: number }
  /** No QEMU of the guest, and no libvirt that could start one. */
  | { readonly kind: 'gone' }
  /** No QEMU of the guest was found, but it can't be ruled out. */
  | { readonly kind: 'unclear'; readonly why: string };

/** libvirt's daemons that start guests: the one for all, and the one for QEMU. */
const STARTERS = new Set(['libvirtd', 'virtqemud']);

/** Processes that are read at a time. */
const AT_ONCE = 32;

type Proc = Pick<Files, 'read' | 'list'>;
/** Pids by the names of guests. */
type Qemus = ReadonlyMap<string, number>;

/** The look at all processes that is under way, and the one that begins after it. */
const looks = new WeakMap<Proc, { readonly now: Promise<Qemus>; next?: Promise<Qemus> }>();

/**
 * A guest's QEMU process, if its first thread lives. Cheaper than {@link findQemu}, which proves an absence. The guests of a
 * takeover share their looks; who asks during one gets the next, so no answer is older than its question.
 */
export async function livingQemu(files: Proc, name: string): Promise<number | undefined> {
  const look = looks.get(files);
  if (look !== undefined) look.next ??= look.now.then(() => beginLook(files));
  return (await (look?.next ?? beginLook(files))).get(name);
}

function beginLook(files: Proc): Promise<Qemus> {
  const now = allQemus(files).finally(() => {
    if (looks.get(files)?.next === undefined) looks.delete(files);
  });
  looks.set(files, { now });
  return now;
}

async function allQemus(files: Proc): Promise<Qemus> {
  const pids = (await files.list('/proc').catch(() => [])).filter((entry) => /^\d+$/.test(entry));
  const found = new Map<string, number>();
  for (let at = 0; at < pids.length; at += AT_ONCE) {
    const reads = pids.slice(at, at + AT_ONCE).map(async (pid) => {
      const guest = guestOf(await wordsOf(files, pid));
      if (guest !== undefined) found.set(guest, Number(pid));
    });
    await Promise.all(reads);
  }
  return found;
}

/** For the QEMU of the system's libvirt only. Proves an absence by reading every process of the host in turn. */
export async function findQemu(files: Proc, name: string): Promise<QemuTrace> {
  // A host on which libvirt does not answer is busy, and all its guests ask at once: the slow way would outlast their monitors.
  const living = await livingQemu(files, name);
  if (living !== undefined) return { kind: 'lives', pid: living };
  let pids: readonly string[];
  try {
    pids = (await files.list('/proc')).filter((entry) => /^\d+$/.test(entry));
  } catch {
    return { kind: 'unclear', why: '/proc can not be read' };
  }
  if (pids.length === 0) return { kind: 'unclear', why: '/proc shows no process' };
  let why: string | undefined;
  for (const pid of pids) {
    const found = await processOf(files, pid);
    if (found === undefined) continue;
    if (guestOf(found.words) === name) return { kind: 'lives', pid: Number(pid) };
    if (isStarter(found)) why ??= `${found.program} (pid ${pid}) runs and may be about to start it`;
    // A QEMU whose first thread has ended no longer says whose it is, while its other threads may still write.
    if (found.words.length === 0 && isQemu(found.program)) why ??= `a QEMU is ending (pid ${pid})`;
  }
  return why === undefined ? { kind: 'gone' } : { kind: 'unclear', why };
}

interface Process {
  readonly program: string;
  /** Command line of the process; empty for a zombie and for threads of the kernel. */
  readonly words: readonly string[];
}

/** The process; undefined when it has ended. */
async function processOf(files: Pick<Files, 'read'>, pid: string): Promise<Process | undefined> {
  const name = await textOf(files, `/proc/${pid}/comm`);
  if (name === undefined) return undefined;
  return { program: name.trimEnd(), words: await wordsOf(files, pid) };
}

async function wordsOf(files: Pick<Files, 'read'>, pid: string): Promise<readonly string[]> {
  const line = await textOf(files, `/proc/${pid}/cmdline`);
  return (line ?? '').split('\0').filter((word) => word !== '');
}

/** libvirt's form: `-name guest=NAME,debug-threads=on`, with each comma of the name doubled. */
function guestOf(words: readonly string[]): string | undefined {
  const value = words.includes('-name') ? words[words.indexOf('-name') + 1] : undefined;
  return /^guest=((?:[^,]|,,)*)/.exec(value ?? '')?.[1]?.replaceAll(',,', ',');
}

/** Whether the process can start guests, by its command line too: before it becomes a QEMU, it has a thread's name. */
function isStarter({ program, words }: Process): boolean {
  return STARTERS.has(program) || STARTERS.has(words[0]?.split('/').at(-1) ?? '');
}

function isQemu(program: string): boolean {
  return program.startsWith('qemu') || program === 'kvm';
}

async function textOf(files: Pick<Files, 'read'>, path: string): Promise<string | undefined> {
  const data = await files.read(path).catch(() => undefined);
  return data === undefined ? undefined : new TextDecoder().decode(data);
}
