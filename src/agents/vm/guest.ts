/** Access to one guest for the duration of an operation, bounded by its deadline. */
import { type Millis, pause } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import { hostUri } from '#src/libvirt/host-uri.ts';
import { isAbsent } from '#src/libvirt/refusal.ts';
import { type Answer, callVirsh, QUERY_MS } from '#src/libvirt/virsh.ts';
import { xenDomain } from '#src/libvirt/xl.ts';
import { isAmbiguous } from './attributes.ts';
import { type DomainKind, type GuestState, kindOf, stateText } from './domain-state.ts';
import { type Driver, driverOf } from './driver.ts';
import { readHandoverNote } from './handover-note.ts';
import { isBusy, isOutgoing } from './job-info.ts';
import { hypervisorUri } from './settings.ts';

export type Observation =
  | { readonly kind: 'known'; readonly domain: GuestState }
  /** libvirt responded, and the guest is not defined. */
  | { readonly kind: 'absent' }
  /** With `missing`, virsh is not installed. */
  | { readonly kind: 'silent'; readonly message: string; readonly missing: boolean };

export interface Guest {
  readonly name: string;
  readonly uri: string;
  readonly driver: Driver;
  readonly operation: Operation;
  /** Time until the operation's deadline. */
  left(): Millis;
  cancelled(): boolean;
  observe(): Promise<Observation>;
  /** Runs `virsh ARGS` for at most `limit` ms (default 10 s), within the deadline. `input` is sent to /dev/stdin. */
  call(args: readonly string[], limit?: Millis, input?: string): Promise<Answer>;
  /** Sleeps, but returns early at the deadline or on cancellation. */
  wait(delay: Millis): Promise<void>;
}

export async function openGuest(operation: Operation): Promise<Guest> {
  const { clock } = operation.ports;
  const { name } = operation.resource;
  const end = clock.now() + operation.timeout;
  const uri = await connectionOf(operation);
  const driver = driverOf(uri);
  const left = (): Millis => end - clock.now();
  let lastError: string | undefined;
  const guest: Guest = {
    name,
    uri,
    driver,
    operation,
    left,
    cancelled: () => operation.cancel.aborted,
    async observe() {
      // libvirt's previous error is more informative than a timeout.
      if (left() <= 0 && lastError !== undefined) return silent(lastError);
      const observation = driver.finalStates
        ? await explainPause(guest, await queryState(guest))
        : await queryStableState(guest);
      lastError = observation.kind === 'silent' ? observation.message : undefined;
      return markUnaccepted(operation, observation);
    },
    call: (args, limit = QUERY_MS, input) =>
      callVirsh(operation, uri, args, Math.min(limit, left()), undefined, input),
    wait: (delay) => pause(clock, Math.max(0, Math.min(delay, left())), operation.cancel),
  };
  return guest;
}

/** Returns undefined if the guest is not defined, or if libvirt did not respond. */
export function observedKind(observation: Observation): DomainKind | undefined {
  return observation.kind === 'known' ? kindOf(observation.domain) : undefined;
}

export function isRunning(observation: Observation): boolean {
  return observedKind(observation) === 'running';
}

/** Whether this host has the guest itself, running or paused by an operator. */
export function isHere(observation: Observation): boolean {
  return observation.kind === 'known' && ['running', 'suspended'].includes(kindOf(observation.domain));
}

/** URI of the guest's libvirt. */
export async function connectionOf({ resource, ports }: Operation): Promise<string> {
  return hypervisorUri(resource.attributes) ?? hostUri(ports.files);
}

/**
 * Marks a guest as a `copy` if it has arrived by migration but the coordinator has not accepted it yet. It must not be
 * resumed: the source may have kept running, so its memory may be older than its disks.
 */
async function markUnaccepted(operation: Operation, observation: Observation): Promise<Observation> {
  if (observation.kind !== 'known' || observation.domain.state !== 'paused') return observation;
  if (!['suspended', 'held'].includes(kindOf(observation.domain))) return observation;
  const isCopy = (await readHandoverNote(operation))?.role === 'target';
  return isCopy ? { kind: 'known', domain: { ...observation.domain, kind: 'copy' } } : observation;
}

async function queryState(guest: Guest): Promise<Observation> {
  return toObservation(await guest.call(['domstate', '--reason', guest.name]), guest.name);
}

/**
 * libvirt reports `paused (unknown)` whenever QEMU stops the CPUs without being asked to. That is normal at the end of a
 * live snapshot or dump, but it also follows a fatal KVM error, which only QEMU can report.
 */
async function explainPause(guest: Guest, observation: Observation): Promise<Observation> {
  if (observation.kind !== 'known' || !guest.driver.hasMonitor) return observation;
  const { domain } = observation;
  if (domain.state !== 'paused' || domain.reason !== 'unknown') return observation;
  const info = await guest.call(['domjobinfo', guest.name]);
  if (info.kind !== 'done' || info.job === undefined || isOutgoing(info.job)) return observation;
  const kind = isBusy(info.job) ? 'passing' : await queryRunState(guest);
  return kind === undefined ? observation : { kind: 'known', domain: { ...domain, kind } };
}

/** The keys are values of QEMU's RunState. A guest that is `running` has been resumed since libvirt was queried. */
const RUN_STATES: Readonly<Record<string, DomainKind>> = {
  running: 'passing',
  paused: 'suspended',
  'internal-error': 'halted',
  'guest-panicked': 'halted',
};

async function queryRunState(guest: Guest): Promise<DomainKind | undefined> {
  const answer = await guest.call(['qemu-monitor-command', guest.name, '{"execute":"query-status"}']);
  if (answer.kind !== 'done') return undefined;
  return RUN_STATES[/"status":\s*"([\w-]+)"/.exec(answer.stdout)?.[1] ?? ''];
}

/**
 * Queries a guest whose driver may report it as off or paused while a job is still running. The state is reliable if
 * two queries agree and no job is found between them.
 */
async function queryStableState(guest: Guest): Promise<Observation> {
  for (let observation = await queryState(guest); ;) {
    if (observation.kind !== 'known' || kindOf(observation.domain) === 'running') return observation;
    const { domain } = observation;
    const answer = await guest.call(['domjobinfo', guest.name]);
    if (answer.kind === 'silent') return silent(answer.message, answer.missing);
    if (answer.kind === 'done' && answer.job !== undefined && isBusy(answer.job))
      return { kind: 'known', domain: { ...domain, kind: 'busy' } };
    observation = await queryState(guest);
    if (observation.kind !== 'known' || stateText(observation.domain) !== stateText(domain)) continue;
    const kind = (await isStalePause(guest, domain)) ? 'running' : SETTLED[domain.state];
    return { kind: 'known', domain: kind === undefined ? domain : { ...domain, kind } };
  }
}

/** States of a guest without a job. `pmsuspended` means that libvirt restarted during an outgoing migration. */
const SETTLED: Readonly<Record<string, DomainKind>> = { paused: 'held', pmsuspended: 'halted' };

/** Whether the guest is running although libvirt reports it as paused, without a job. See stale-pause.ts. */
async function isStalePause({ driver, name, operation }: Guest, { state }: GuestState): Promise<boolean> {
  if (!driver.ownsGuests || state !== 'paused') return false;
  return (await xenDomain(operation.ports.commands, name)) === 'runs';
}

function toObservation(answer: Answer, name: string): Observation {
  if (isAmbiguous(name))
    return silent(`virsh would interpret the name "${name}" as a domain ID or UUID; rename the domain`);
  if (answer.kind === 'silent') return silent(answer.message, answer.missing);
  if (answer.kind === 'refused') return isAbsent(answer) ? { kind: 'absent' } : silent(answer.message);
  if (answer.state !== undefined) return { kind: 'known', domain: answer.state };
  return silent(`unexpected output from virsh domstate: "${answer.stdout.trim()}"`);
}

function silent(message: string, missing = false): Observation {
  return { kind: 'silent', message, missing };
}

/** Retries for up to `within` ms while libvirt does not respond, because it may be restarting. */
export async function queryWithRetry(guest: Guest, within: Millis): Promise<Observation> {
  const { clock } = guest.operation.ports;
  const end = clock.now() + within;
  for (;;) {
    const observation = await guest.observe();
    if (observation.kind !== 'silent' || observation.missing) return observation;
    if (guest.cancelled() || clock.now() >= end || guest.left() <= 0) return observation;
    await guest.wait(500);
  }
}
