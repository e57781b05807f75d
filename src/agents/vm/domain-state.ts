/** State of a guest as `virsh domstate --reason` reports it, and what it means for the guest. */
import type { DomainState } from '#src/libvirt/readings.ts';
import type { MonitorResult } from '../agent.ts';

export interface GuestState extends DomainState {
  /** Told where libvirt's words do not mean what they say (Driver.finalStates). */
  readonly kind?: DomainKind;
}

export type DomainKind =
  /** No QEMU (or Xen domain) of the guest lives here. */
  | 'off'
  | 'running'
  /** Paused by an administrator's `virsh suspend`, or asleep by itself: a command lets it go on. */
  | 'suspended'
  /** A copy that waits for its memory: it executes nothing, and may vanish. */
  | 'copy'
  /** The guest executes on the target of its migration, and still needs the memory that is here. Ends by itself. */
  | 'source'
  /** Stands still for something that ends by itself: saved, dumped, about to end. */
  | 'passing'
  /** Is about to run here, or about to be gone, and nothing can be done with it until then. */
  | 'busy'
  /** Paused by an administrator, or a copy that has arrived and was not let go: nobody can tell which. */
  | 'held'
  /** The guest's processors do not run, and will not again. */
  | 'halted';

/** Words of libvirt's virDomainState and its reasons, as in virsh; `idle` and `no state` are Xen's for running. */
export function kindOf({ state, reason, kind }: GuestState): DomainKind {
  if (kind !== undefined) return kind;
  switch (state) {
    case 'shut off':
      return 'off';
    case 'running':
      return reason === POST_COPY_FAILED ? 'halted' : 'running';
    case 'idle':
    case 'no state':
      return 'running';
    case 'in shutdown':
      return 'passing';
    case 'pmsuspended':
      return 'suspended';
    case 'paused':
      return PAUSED[reason] ?? 'halted';
    default:
      return 'halted';
  }
}

/** Reason of a guest whose missing memory will never come. */
const POST_COPY_FAILED = 'post-copy failed';

const PAUSED: Readonly<Record<string, DomainKind>> = {
  user: 'suspended',
  migrating: 'copy',
  'starting up': 'copy',
  'post-copy': 'source',
  saving: 'passing',
  dumping: 'passing',
  'from snapshot': 'passing',
  'creating snapshot': 'passing',
  'shutting down': 'passing',
};

/** Why the guest is off, by the reason of `shut off`. */
const ENDS: Readonly<Record<string, string>> = {
  shutdown: 'the guest shut itself down, or somebody pressed its power button',
  destroyed: 'the guest was destroyed',
  crashed: 'the guest, or its QEMU, crashed',
  migrated: 'the guest was migrated away',
  saved: 'the guest was saved and ended (virsh managedsave, or libvirt-guests)',
  failed: 'QEMU failed',
  daemon: 'libvirt ended it',
};

/** `name`: of the guest, for the commands that it proposes. */
export function judgeState(domain: GuestState, name: string): MonitorResult {
  const words = stateText(domain);
  switch (kindOf(domain)) {
    case 'off':
      return {
        status: 'not-running',
        reason: ENDS[domain.reason] ?? '',
        ...(domain.reason === 'migrated' && { migrated: true }),
      };
    case 'running':
      if (domain.state === 'paused')
        return {
          status: 'degraded',
          reason: `the guest runs, and libvirt calls it ${words}: xl pause ${name}, then virsh resume ${name}, puts that right`,
        };
      if (domain.reason !== 'post-copy') return { status: 'running', reason: '' };
      return {
        status: 'degraded',
        reason: 'the guest has come by a migration, and its memory still follows',
      };
    case 'suspended':
      return {
        status: 'degraded',
        reason: `the guest is ${words}: virsh ${domain.state === 'paused' ? 'resume' : 'dompmwakeup'} ${name} lets it go on`,
      };
    case 'copy':
      return {
        status: 'unknown',
        reason: `this is the copy of a migration (${words}): it executes nothing, and may run or vanish`,
      };
    case 'source':
      return {
        status: 'unknown',
        reason: `the guest goes on at the target of its migration, and needs the memory that is still here (${words})`,
      };
    case 'passing':
      return { status: 'degraded', reason: `the guest is ${words}` };
    case 'busy':
      return { status: 'degraded', reason: `the guest reboots, ends, or arrives by a migration (${words})` };
    case 'held':
      return { status: 'degraded', reason: `the guest is ${words}: virsh resume ${name} lets it go on` };
    case 'halted':
      return { status: 'failed', reason: `the guest has halted: ${words}` };
  }
}

export function stateText({ state, reason, kind }: GuestState): string {
  const words = reason === '' ? state : `${state} (${reason})`;
  return kind === 'busy' ? `${words}, and libvirt is at work on it` : words;
}
