/**
 * Classifies libvirt errors by their stable codes (virErrorNumber in virterror.h). The messages are localized, so they
 * are matched only for virsh, which does not print the code.
 */

export interface Refusal {
  /** libvirt's error code; undefined if the call went through virsh. */
  readonly code?: number | undefined;
  /** The message as virsh prints it. */
  readonly stderr: string;
}

export const REFUSAL = {
  /** The driver does not implement the request. */
  unimplemented: 3,
  absent: 42,
  /** The operation is not valid in the domain's current state. */
  invalid: 55,
  timeout: 68,
  aborted: 78,
  unsafe: 81,
  unsupported: 84,
  agentUnresponsive: 86,
  otherCpu: 91,
  /** Older versions of libvirt report `agentUnresponsive` instead. */
  agentTimeout: 112,
} as const;

/** Whether the domain does not exist. */
export function isAbsent(refusal: Refusal): boolean {
  return is(refusal, REFUSAL.absent, /failed to get domain|Domain not found/i);
}

/** For a start: the domain is already active. It may be a leftover from a migration, so this is not a success. */
export function isActive(refusal: Refusal): boolean {
  return is(refusal, REFUSAL.invalid, /already active/);
}

/** For a start: the definition requires a CPU feature that this host lacks. */
export function isOtherCpu(refusal: Refusal): boolean {
  return is(refusal, REFUSAL.otherCpu, /CPU is incompatible/);
}

/** For a shutdown: the domain is already off. */
export function isOff(refusal: Refusal): boolean {
  return is(refusal, REFUSAL.invalid, /not running/);
}

/** The request timed out after waiting 30 s for another libvirt job on the guest. */
export function isJobLockTimeout(refusal: Refusal): boolean {
  return is(refusal, REFUSAL.timeout, /cannot acquire state change lock|Timed out/);
}

/** For a job query: the domain is the target of a migration in progress. */
export function isIncoming(refusal: Refusal): boolean {
  return is(refusal, REFUSAL.unsupported, /available only on the source host/);
}

/** The guest agent has not replied in time, or is not running. */
export function isAgentUnresponsive(refusal: Refusal): boolean {
  const pattern = /Guest agent is not responding|guest agent command timed out/;
  return is(refusal, REFUSAL.agentUnresponsive, pattern) || refusal.code === REFUSAL.agentTimeout;
}

/** Whether the hypervisor lacks the feature, as Xen lacks snapshots. */
export function isUnsupported(refusal: Refusal): boolean {
  return is(refusal, REFUSAL.unimplemented, /not supported by the connection driver/);
}

function is({ code, stderr }: Refusal, number: number, pattern: RegExp): boolean {
  return code === undefined ? pattern.test(stderr) : code === number;
}
