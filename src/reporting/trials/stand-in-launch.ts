/**
 * Creates a paused, transient stand-in and destroys it. libvirt destroys the stand-in when the connection closes, so it
 * outlives only a crash of libvirt.
 */
import { type Millis, readTextOrEmpty } from '#src/base/ports.ts';
import { QEMU_URI } from '#src/libvirt/host-uri.ts';
import { qemuLogPath, withQemuOutput } from '#src/libvirt/qemu-log.ts';
import { runScript } from '#src/libvirt/shell.ts';
import { SCRATCH, STAND_IN } from '#src/libvirt/stand-in-name.ts';
import { type Answer, callVirsh, QUERY_MS } from '#src/libvirt/virsh.ts';
import { cleanUp, destroyStandIn, type TrialPorts } from '#src/preflight/guests/stand-in-removal.ts';
import type { TrialFailure } from '#src/preflight/guests/trial-errors.ts';

/** A trial takes under a second, but libvirt may first have to probe a new QEMU, and the host may be busy. */
export const CREATE_MS: Millis = 60_000;

export const CANCELED = {
  kind: 'inconclusive',
  why: 'the trial start was canceled or ran out of time',
} as const;

/** `log` has QEMU's output even if libvirt has not responded, or has quoted only a part. */
type Rejection = Exclude<Answer, { kind: 'done' }> & { readonly log: string };

const LOG = qemuLogPath(STAND_IN);

/**
 * libvirt gives its own directory to the user that QEMU runs as, even without `dynamic_ownership`. In /run, AppArmor lets
 * virt-aa-helper read only files with certain names, such as `disk` and `*.iso`.
 */
const PREPARE = `set -e
umask 022
mkdir -p "$1"
umask 077
truncate -s 1M "$1/disk" "$1/medium.iso"
chown --reference=/var/lib/libvirt/qemu "$1/disk" "$1/medium.iso"`;

/** Returns undefined if the stand-in started. The caller must hold the host's queue of trials. */
export async function launchStandIn(
  ports: TrialPorts,
  xml: string,
  timeout: Millis,
  cancel: AbortSignal | undefined,
): Promise<TrialFailure | Rejection | undefined> {
  const obstacle = await destroyStandIn(ports);
  if (obstacle !== undefined) return obstacle;
  try {
    const prepared = await runScript(ports.commands, { script: PREPARE, args: [SCRATCH], timeout: QUERY_MS });
    if (prepared instanceof Error)
      return { kind: 'inconclusive', why: `cannot create the files in ${SCRATCH}: ${prepared.message}` };
    if (cancel?.aborted === true) return CANCELED;
    const args = ['create', '--paused', '--autodestroy', '/dev/stdin'];
    const created = await callVirsh({ ports }, QEMU_URI, args, timeout, cancel, xml);
    const answer = await withQemuOutput(ports.commands, STAND_IN, created);
    return answer.kind === 'done' ? undefined : { ...answer, log: await readTextOrEmpty(ports.files, LOG) };
  } finally {
    await cleanUp(ports);
  }
}
