/**
 * Refusals of libvirt, identified by its own numbers (virErrorNumber in its virterror.h), which never change. Its
 * messages come in the language of its host, so they only help where virsh was asked, which tells no number. Pure.
 */

export interface Refusal {
  /** libvirt's number; undefined where virsh was asked. */
  readonly code?: number | undefined;
  /** Message as virsh wrote it, or would have. */
  readonly stderr: string;
}

export const REFUSAL = {
  /** The driver does not implement the request. */
  unimplemented: 3,
  absent: 42,
  /** Not possible in the state that the domain is in. */
  invalid: 55,
  timeout: 68,
  aborted: 78,
  unsafe: 81,
  unsupported: 84,
  otherCpu: 91,
} as const;

/** Whether no domain of that name is known or lives. */
export function isAbsent(refusal: Refusal): boolean {
  return is(refusal, REFUSAL.absent, /failed to get domain|Domain not found/i);
}

/** Answer to a start: the domain is there already, maybe as the remains of a migration, so this alone is no success. */
export function isActive(refusal: Refusal): boolean {
  return is(refusal, REFUSAL.invalid, /already active/);
}

/** Answer to a press of the power button: the domain is off. */
export function isOff(refusal: Refusal): boolean {
  return is(refusal, REFUSAL.invalid, /not running/);
}

/** The request waited 30 s behind another job of libvirt on the guest, and was given up. */
export function isOutOfTurn(refusal: Refusal): boolean {
  return is(refusal, REFUSAL.timeout, /cannot acquire state change lock|Timed out/);
}

/** Answer to a question about a job: the domain is the target of a migration in progress. */
export function isIncoming(refusal: Refusal): boolean {
  return is(refusal, REFUSAL.unsupported, /available only on the source host/);
}

/** Whether the hypervisor lacks the feature, as Xen lacks snapshots. */
export function isUnsupported(refusal: Refusal): boolean {
  return is(refusal, REFUSAL.unimplemented, /not supported by the connection driver/);
}

function is({ code, stderr }: Refusal, number: number, words: RegExp): boolean {
  return code === undefined ? words.test(stderr) : code === number;
}
