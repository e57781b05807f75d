/**
 * Aborts a migration whose stalled connection has frozen the guest. QEMU holds its global lock while it sends during the
 * switchover. Since 9.2, auto-converge also takes that lock every 5 s after the first pass, and then waits for the blocked
 * sender. The monitor cannot cancel the migration in either case, so the kernel closes the connection instead.
 *
 * For libvirt, this is a network failure. The guest arrives paused, so only the coordinator's probes decide where it
 * continues. Never use this with post-copy, where the guest needs the connection.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { MIGRATION_PORTS } from '#src/conditions/blocked-ports.ts';
import type { Guest } from './guest.ts';
import { qemuOf } from './qemu-exit.ts';

const POLL_MS: Millis = 1_000;
/** TCP has retransmitted four times by then. */
const STALL_MS: Millis = 4_000;
/** The time limit for ss and for QEMU's monitor. */
const REPLY_MS: Millis = 2_000;
/** The target replies with only a few bytes, unlike a storage server or a console that uses the same ports. */
const MOST_RECEIVED = 64;
const FILTER = `state established dport ge :${MIGRATION_PORTS[0]} and dport le :${MIGRATION_PORTS[1]}`;

interface Connection {
  readonly peer: string;
  /** The filter with which ss selects only this connection. */
  readonly filter: string;
  readonly owner: number;
  readonly isSending: boolean;
  readonly acknowledged: number;
}

export interface StreamWatch {
  /** The memory stream was connected, and then stalled. */
  hasStalled: boolean;
  hasAborted: boolean;
}

/** Call this when the migration begins. */
export function watchStream(guest: Guest, over: AbortSignal): StreamWatch {
  const { ports, log } = guest.operation;
  const watch = { hasStalled: false, hasAborted: false };

  async function run(): Promise<void> {
    const qemu = await qemuOf(ports.files, guest.name);
    const existing = qemu && (await connections(guest));
    if (existing === undefined) return;
    const isOwn = ({ owner, filter }: Connection): boolean =>
      owner === qemu?.pid && !existing.some((one) => one.filter === filter);
    const keyOf = ({ filter, acknowledged }: Connection): string => `${filter} ${acknowledged}`;
    let since = new Map<string, Millis>();
    for (; !over.aborted; await pause(ports.clock, POLL_MS, over)) {
      const sending = (await connections(guest))?.filter(({ isSending }) => isSending) ?? [];
      const now = ports.clock.now();
      since = new Map(sending.map(keyOf).map((key) => [key, since.get(key) ?? now]));
      const isStalled = (one: Connection): boolean => now - (since.get(keyOf(one)) ?? now) >= STALL_MS;
      if (!sending.some(isStalled)) continue;
      const mustAbort = await isFrozen(guest);
      // The owners are listed only now, because ss reads the open files of every process for that.
      const own = (await connections(guest, '--processes'))?.filter(isOwn) ?? [];
      const stalled = own.find(isStalled);
      watch.hasStalled ||= stalled !== undefined;
      if (stalled === undefined || !mustAbort || over.aborted) continue;
      log.warn({ peer: stalled.peer }, 'a stalled migration has frozen the guest; closing its connection');
      // libvirt can report the failure before ss exits.
      watch.hasAborted = true;
      let closed = '';
      for (const { peer, filter } of own)
        if (peer === stalled.peer) closed += (await ss(guest, `--kill ${filter}`)) ?? '';
      watch.hasAborted = closed !== '' || over.aborted;
      if (!watch.hasAborted)
        return log.warn({}, 'cannot close the connection; ss --kill requires CONFIG_INET_DIAG_DESTROY');
    }
  }

  void run();
  return watch;
}

/** A stall that leaves the guest running may still end, and migration-stall.ts limits it. */
async function isFrozen(guest: Guest): Promise<boolean> {
  const state = await guest.call(['domstate', '--reason', guest.name], REPLY_MS);
  if (state.kind === 'done' && state.state?.reason === 'migrating') return true;
  const job = await guest.call(['domjobinfo', guest.name], REPLY_MS);
  return job.kind === 'silent' && job.late;
}

/** The connections of this host that look like an outgoing memory stream. Undefined if ss fails. */
async function connections(guest: Guest, option = ''): Promise<readonly Connection[] | undefined> {
  return (await ss(guest, `--info ${option} ${FILTER}`))?.split(/\n(?=\d)/).flatMap((text) => {
    const [, queued, local, peer] = /^\d+ +(\d+) +(\S+:\d+) +(\S+:\d+)\s/.exec(text) ?? [];
    const field = (name: string): number => Number(new RegExp(`\\b${name}(\\d+)`).exec(text)?.[1] ?? 0);
    if (peer === undefined || field('bytes_received:') > MOST_RECEIVED) return [];
    const [filter, acknowledged] = [`src ${local} and dst ${peer}`, field('bytes_acked:')];
    return { peer, filter, owner: field('pid='), isSending: queued !== '0', acknowledged };
  });
}

async function ss({ operation }: Guest, command: string): Promise<string | undefined> {
  const args = ['--no-header', '--tcp', '--numeric', ...command.split(/ +/)];
  const request = {
    file: 'ss',
    args,
    env: { PATH: USUAL_PATH },
    timeout: REPLY_MS,
    childless: true,
  } as const;
  const outcome = await operation.ports.commands.run(request);
  return outcome.kind === 'exited' && outcome.code === 0 ? outcome.stdout : undefined;
}
