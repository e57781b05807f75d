/**
 * Watches the end of an outgoing migration, and proves the handover before the source's QEMU has freed its memory.
 * libvirt blocks every call about the guest until then, which takes about a second per GiB in small pages.
 *
 * The proof has two parts. Both describe events that cannot be undone, so it stays valid however late it is used.
 *
 * 1. This copy can never run again: every thread of its QEMU, identified by PID and start time, is exiting in the
 *    kernel. libvirt's intention to kill it would not suffice, because libvirt may fail or be killed before it acts.
 * 2. This copy has not run since the target received it: the last entry in the guest's log is "shutting down,
 *    reason=migrated", and was written during this migration. libvirt writes it just before it sends SIGTERM
 *    (qemuProcessStop), and only after the target has confirmed the migration (qemuMigrationSrcComplete). It later
 *    reports the same reason as `shut off (migrated)`, which is the proof that a probe uses.
 *
 * - After a lost reply from the target, libvirt resumes the source and writes no such entry. If that QEMU is destroyed or
 *   crashes later, the entry has another reason. The same applies if a restarted libvirt kills it.
 * - `virsh resume` cannot run in between, because the migration's job excludes it until QEMU is gone.
 * - No write is in flight, and no image lock is held. The exit does not prove that, because the kernel waits for
 *   asynchronous I/O and closes the files only later. But QEMU drains, flushes and inactivates its disks before it sends
 *   the end of the memory stream (migration_completion), and the migration fails if that fails. libvirt releases its
 *   leases when the CPUs stop. A plain `virsh migrate` relies on that too, and resumes the target even earlier.
 * - A disk with cache='unsafe' is the exception, and libvirt migrates it nevertheless. QEMU never flushes it, so a killed
 *   QEMU can still write its dirty pages while it exits. Such a guest is therefore not resumed early.
 * - The proof is stored in the handover note before it is reported. If picketd crashes or its reply is lost, the next
 *   probe reports the handover once the guest is off.
 * - The proof allows only the resume. The operation continues until QEMU is gone, and the probes wait for it. The
 *   service therefore changes its owner, and DRBD is demoted, no earlier than without this proof.
 * - With post-copy, the target already runs, and refuses the resume.
 * - Xen has no such process. There, and whenever a part of the proof is missing, the guest stays paused until a probe or
 *   handover-guard.ts finds the handover.
 */
import { type Cancel, type Files, type Millis, pause, readTextOrEmpty } from '#src/base/ports.ts';
import { LIFECYCLE, subscribe } from '#src/libvirt/domain-events.ts';
import { qemuLogPath } from '#src/libvirt/qemu-log.ts';
import type { Guest } from './guest.ts';
import { writeHandoverNote } from './handover-note.ts';
import { isExiting, qemuOf } from './qemu-exit.ts';
import { isLocalQemu } from './stray-guest.ts';

/** The polling interval is a small part of the pause so far, because a migration that is not live pauses for minutes. */
const POLL_PART = 50;
const SHORTEST_POLL_MS: Millis = 4;

/** Call this before the migration of a running guest, and cancel the watch when libvirt has replied. Never rejects. */
export async function watchSwitchover(guest: Guest): Promise<Cancel> {
  const { name, uri, operation } = guest;
  const { switchover, ports, log } = operation;
  const { clock, files } = ports;
  if (switchover === undefined || !isLocalQemu(uri)) return () => {};
  const qemu = (await flushesDisks(files, name)) ? await qemuOf(files, name) : undefined;
  const began = clock.wall();
  const over = new AbortController();
  let pausedAt: Millis | undefined;

  async function proveHandover(): Promise<void> {
    if (qemu === undefined) return;
    while (!over.signal.aborted && !(await isExiting(files, qemu)))
      await pause(
        clock,
        Math.max(SHORTEST_POLL_MS, (clock.now() - (pausedAt ?? 0)) / POLL_PART),
        over.signal,
      );
    if (over.signal.aborted) return;
    // libvirt has just written to this file, so its storage does not hang. Nothing waits for the read either.
    const text = await readTextOrEmpty(files, qemuLogPath(name));
    if (over.signal.aborted || !endsWithMigration(text, began)) return;
    await writeHandoverNote(operation, { role: 'source', guest: 'running', gone: true });
    switchover?.handedOver();
  }

  const unsubscribe = subscribe(ports, uri, LIFECYCLE, {
    event(event) {
      if (event.guest !== name || event.what !== 'Suspended') return;
      const isFirst = pausedAt === undefined;
      pausedAt = clock.now();
      switchover.paused();
      if (isFirst)
        proveHandover().catch((error: unknown) => log.warn({ error }, 'cannot record the handover'));
    },
    ended: () => {},
    unavailable: () => {},
  });
  return () => {
    over.abort();
    unsubscribe();
  };
}

/** libvirt's status file has the running definition, including the disks that were attached later. */
async function flushesDisks(files: Files, name: string): Promise<boolean> {
  const status = await readTextOrEmpty(files, `/run/libvirt/qemu/${name}.xml`);
  return status !== '' && !status.includes(" cache='unsafe'");
}

/** libvirt does not translate these entries. Their time is in UTC. */
const LIFECYCLE_ENTRY = /^(\d{4}-\d\d-\d\d) ([\d:.]+)\+0000: (starting up|shutting down.*)/gm;

/** Whether the guest's log ends with a successful migration that was confirmed after `since` (wall-clock ms). */
function endsWithMigration(log: string, since: Millis): boolean {
  const [, day, time, entry] = [...log.matchAll(LIFECYCLE_ENTRY)].at(-1) ?? [];
  return entry === 'shutting down, reason=migrated' && Date.parse(`${day}T${time}Z`) >= since;
}
