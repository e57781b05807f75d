/** Interprets the guest state that `virsh domstate --reason` reports. */
import type { MonitorResult } from '#src/config/agent.ts';
import type { DomainState } from '#src/libvirt/readings.ts';

export interface GuestState extends DomainState {
  /** Overrides libvirt's state where that is misleading (see Driver.finalStates). */
  readonly kind?: DomainKind;
}

export type DomainKind =
  /** The guest has no QEMU process or Xen domain on this host. */
  | 'off'
  | 'running'
  /** Paused with `virsh suspend`, reverted to a paused snapshot, or in a sleep state. A command can resume it. */
  | 'suspended'
  /** An incoming copy that is still receiving memory. It is not executing and may disappear. */
  | 'copy'
  /** The source of a post-copy migration. The guest runs on the target and still needs memory from this host. */
  | 'source'
  /** A transient pause, while the guest is saved, dumped or shut down. */
  | 'passing'
  /** About to start or disappear. The guest cannot be controlled until then. */
  | 'busy'
  /** Either paused by an operator or a migrated copy that was never resumed. The two are indistinguishable. */
  | 'held'
  /** The guest's CPUs have stopped permanently. */
  | 'halted';

/** The strings are virsh's names for virDomainState and its reasons. Under Xen, `idle` and `no state` mean running. */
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

/** The rest of the guest's memory will never arrive. */
const POST_COPY_FAILED = 'post-copy failed';

const PAUSED: Readonly<Record<string, DomainKind>> = {
  user: 'suspended',
  'from snapshot': 'suspended',
  // libvirt did not request the pause. See `explainPause` in guest.ts.
  unknown: 'held',
  migrating: 'copy',
  'starting up': 'copy',
  'post-copy': 'source',
  saving: 'passing',
  dumping: 'passing',
  'creating snapshot': 'passing',
  'shutting down': 'passing',
};

/** Explanations for the reasons of `shut off`. */
const SHUTOFF_REASONS: Readonly<Record<string, string>> = {
  shutdown: 'the guest shut down, from inside or through its power button',
  destroyed: 'the guest was destroyed',
  crashed: 'the guest or its QEMU process crashed',
  migrated: 'the guest was migrated away',
  saved: 'the guest was saved and stopped (virsh save, virsh managedsave or libvirt-guests)',
  failed: 'QEMU failed',
  daemon: 'libvirt terminated the guest',
};

/**
 * Judges a guest that should be running here, but that an operator has saved or is reverting. That is not a failure,
 * and a recovery would boot the guest and discard its memory. Returns undefined for any other state.
 */
export function judgeOperatorStop(domain: GuestState, name: string): MonitorResult | undefined {
  if (kindOf(domain) !== 'off') return undefined;
  const remedy = {
    saved: `resume it with virsh restore, or with virsh start ${name} after virsh managedsave. Never restore the file once the guest has run again, because that corrupts its disks`,
    'from snapshot': 'if it stays off, boot it with picket restart',
  }[domain.reason];
  if (remedy === undefined) return undefined;
  return degraded(`the guest is ${stateText(domain)}; ${remedy}`);
}

/** `name` is the guest's name, for use in suggested commands. */
export function judgeState(domain: GuestState, name: string): MonitorResult {
  const description = stateText(domain);
  switch (kindOf(domain)) {
    case 'off':
      return {
        status: 'not-running',
        reason: SHUTOFF_REASONS[domain.reason] ?? '',
        ...(domain.reason === 'migrated' && { migrated: true }),
      };
    case 'running':
      if (domain.state === 'paused')
        return degraded(
          `the guest is running, but libvirt reports it as ${description}. To correct this, run xl pause ${name}, then virsh resume ${name}`,
        );
      if (domain.reason !== 'post-copy') return { status: 'running', reason: '' };
      return degraded('the guest has migrated here, and its memory is still being transferred');
    case 'suspended':
      return degraded(
        `the guest is ${description}; resume it with virsh ${domain.state === 'paused' ? 'resume' : 'dompmwakeup'} ${name}`,
      );
    case 'copy':
      return {
        status: 'unknown',
        reason: `this is an incoming migration copy (${description}), which is not executing and may either start or disappear`,
      };
    case 'source':
      return {
        status: 'unknown',
        reason: `the guest is running on the migration target and still needs memory from this node (${description})`,
      };
    case 'passing':
      return degraded(`the guest is ${description}`);
    case 'busy':
      return degraded(`the guest is rebooting, shutting down or migrating to this node (${description})`);
    case 'held':
      return degraded(`the guest is ${description}; resume it with virsh resume ${name}`);
    case 'halted':
      return { status: 'failed', reason: `the guest has halted: ${description}` };
  }
}

function degraded(reason: string): MonitorResult {
  return { status: 'degraded', reason };
}

export function stateText({ state, reason, kind }: GuestState): string {
  const description = reason === '' ? state : `${state} (${reason})`;
  return kind === 'busy' ? `${description}, with a libvirt job in progress` : description;
}
