/** Removes the stand-in of a trial start, and its files. The core does this too, for a trial that was interrupted. */
import type { Cancel, Commands, Files, Millis } from '#src/base/ports.ts';
import { createQueue, type Queue } from '#src/base/queue.ts';
import { QEMU_URI } from '#src/libvirt/host-uri.ts';
import { isAbsent, isOff } from '#src/libvirt/refusal.ts';
import { runScript } from '#src/libvirt/shell.ts';
import { SCRATCH, STAND_IN, STAND_IN_UUID } from '#src/libvirt/stand-in-name.ts';
import { callVirsh, QUERY_MS, type VirshPorts } from '#src/libvirt/virsh.ts';
import type { TrialFailure } from './trial-errors.ts';

export type TrialPorts = VirshPorts & { readonly files: Pick<Files, 'read' | 'stat' | 'list'> };

/** libvirt gives QEMU up to 15 s to exit. */
const DESTROY_MS: Millis = 30_000;
const SWEEP_RETRY_MS: Millis = 10_000;
/** libvirt chooses the path of the NVRAM if the definition has none. The directory marks a leftover, so it goes last. */
const CLEAN = `rm -rf "/var/log/libvirt/qemu/$2.log" "/var/lib/libvirt/qemu/nvram/$2_VARS".* "$1"`;

interface Trials {
  readonly queue: Queue;
  cancelRetry: Cancel;
}

const hosts = new WeakMap<Commands['dial'], Trials>();

export function trialsOf({ commands }: VirshPorts): Trials {
  const trials = hosts.get(commands.dial) ?? {
    queue: createQueue(),
    cancelRetry: () => {},
  };
  hosts.set(commands.dial, trials);
  return trials;
}

/** Removes what an interrupted trial has left behind, and retries until libvirt responds. Never rejects. */
export async function sweepStandIn(ports: TrialPorts, mayRetry?: () => boolean): Promise<void> {
  if ((await ports.files.stat(SCRATCH).catch(() => undefined)) === undefined) return;
  await trialsOf(ports).queue(() => cleanUp(ports, mayRetry));
}

/** Returns undefined once the host has no stand-in. */
export async function destroyStandIn(ports: TrialPorts): Promise<TrialFailure | undefined> {
  const call = (verb: string, timeout: Millis) =>
    callVirsh({ ports }, QEMU_URI, [verb, '--domain', STAND_IN], timeout);
  let answer = await call('dumpxml', QUERY_MS);
  if (answer.kind === 'done' && !answer.stdout.includes(`<uuid>${STAND_IN_UUID}</uuid>`))
    return {
      kind: 'unproven',
      why: `a guest has the reserved name ${STAND_IN}; rename it with virsh domrename`,
    };
  if (answer.kind === 'done') answer = await call('destroy', DESTROY_MS);
  const isGone = answer.kind === 'refused' && (isAbsent(answer) || isOff(answer));
  return answer.kind === 'done' || isGone ? undefined : { kind: 'inconclusive', why: answer.message };
}

export async function cleanUp(ports: TrialPorts, mayRetry = (): boolean => true): Promise<void> {
  const obstacle = await destroyStandIn(ports);
  if (obstacle?.kind !== 'inconclusive') {
    // If a guest has the reserved name, the log and the NVRAM are its own.
    const script = obstacle === undefined ? CLEAN : 'rm -rf "$1"';
    await runScript(ports.commands, { script, args: [SCRATCH, STAND_IN], timeout: QUERY_MS });
    return;
  }
  const trials = trialsOf(ports);
  trials.cancelRetry();
  trials.cancelRetry = ports.clock.after(SWEEP_RETRY_MS, () => {
    if (mayRetry()) void sweepStandIn(ports, mayRetry);
  });
}
