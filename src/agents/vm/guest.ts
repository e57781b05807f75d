/** Access to one guest during one operation, within the time that is left. */
import { type Millis, pause } from '#src/host/ports.ts';
import { hostUri } from '#src/libvirt/host-uri.ts';
import { isAbsent } from '#src/libvirt/refusal.ts';
import { type Answer, callVirsh, QUERY_MS } from '#src/libvirt/virsh.ts';
import { xenDomain } from '#src/libvirt/xl.ts';
import type { Operation } from '../agent.ts';
import { isAmbiguous } from './attributes.ts';
import { type DomainKind, type GuestState, kindOf, stateText } from './domain-state.ts';
import { type Driver, driverOf } from './driver.ts';
import { readHandoverNote } from './handover-note.ts';
import { isBusy } from './job-info.ts';
import { hypervisorUri } from './settings.ts';

export type Sight =
  | { readonly kind: 'known'; readonly domain: GuestState }
  /** libvirt answered, and knows no such guest. */
  | { readonly kind: 'absent' }
  /** `missing`: there is no virsh. */
  | { readonly kind: 'silent'; readonly words: string; readonly missing: boolean };

export interface Guest {
  readonly name: string;
  readonly uri: string;
  readonly driver: Driver;
  readonly operation: Operation;
  /** Time until the operation's deadline. */
  left(): Millis;
  cancelled(): boolean;
  look(): Promise<Sight>;
  /** `virsh ARGS`, at most `limit` ms (10 s), and never beyond the deadline. `input`: for an argument /dev/stdin. */
  call(args: readonly string[], limit?: Millis, input?: string): Promise<Answer>;
  /** Pauses; shorter when the time is up or nobody waits any more. */
  wait(delay: Millis): Promise<void>;
}

export async function openGuest(operation: Operation): Promise<Guest> {
  const { clock } = operation.ports;
  const { name } = operation.resource;
  const end = clock.now() + operation.timeout;
  const uri = await connectionOf(operation);
  const driver = driverOf(uri);
  const left = (): Millis => end - clock.now();
  let silence: string | undefined;
  const guest: Guest = {
    name,
    uri,
    driver,
    operation,
    left,
    cancelled: () => operation.cancel.aborted,
    async look() {
      // Why libvirt was silent before says more than that the time is up.
      if (left() <= 0 && silence !== undefined) return { kind: 'silent', words: silence, missing: false };
      const sight = driver.finalStates ? await lookOnce(guest) : await lookClosely(guest);
      silence = sight.kind === 'silent' ? sight.words : undefined;
      return markUnaccepted(operation, sight);
    },
    call: (args, limit = QUERY_MS, input) =>
      callVirsh(operation, uri, args, Math.min(limit, left()), undefined, input),
    wait: (delay) => pause(clock, Math.max(0, Math.min(delay, left())), operation.cancel),
  };
  return guest;
}

/** Whether this host has the guest itself, running or paused by an operator. */
export function isHere(sight: Sight): boolean {
  return sight.kind === 'known' && ['running', 'suspended'].includes(kindOf(sight.domain));
}

/** URI of the guest's libvirt. */
export async function connectionOf({ resource, ports }: Operation): Promise<string> {
  return hypervisorUri(resource.attributes) ?? hostUri(ports.files);
}

/**
 * A guest that has arrived and was not accepted is only a copy. Its memory may be older than its disks, because the source may
 * have continued to run, so nothing may resume it.
 */
async function markUnaccepted(operation: Operation, sight: Sight): Promise<Sight> {
  if (sight.kind !== 'known' || sight.domain.state !== 'paused') return sight;
  if (!['suspended', 'held'].includes(kindOf(sight.domain))) return sight;
  const isCopy = (await readHandoverNote(operation))?.role === 'target';
  return isCopy ? { kind: 'known', domain: { ...sight.domain, kind: 'copy' } } : sight;
}

async function lookOnce(guest: Guest): Promise<Sight> {
  return sightOf(await guest.call(['domstate', '--reason', guest.name]), guest.name);
}

/**
 * Looks at a guest whose driver calls it off, or paused, while it still works on it. Two looks that agree, without a
 * job in between, are the truth.
 */
async function lookClosely(guest: Guest): Promise<Sight> {
  for (let sight = await lookOnce(guest); ; ) {
    if (sight.kind !== 'known' || kindOf(sight.domain) === 'running') return sight;
    const { domain } = sight;
    const answer = await guest.call(['domjobinfo', guest.name]);
    if (answer.kind === 'silent') return { kind: 'silent', words: answer.words, missing: answer.missing };
    if (answer.kind === 'done' && answer.job !== undefined && isBusy(answer.job))
      return { kind: 'known', domain: { ...domain, kind: 'busy' } };
    sight = await lookOnce(guest);
    if (sight.kind !== 'known' || stateText(sight.domain) !== stateText(domain)) continue;
    const kind = (await isStalePause(guest, domain)) ? 'running' : SETTLED[domain.state];
    return { kind: 'known', domain: kind === undefined ? domain : { ...domain, kind } };
  }
}

/** States of a guest on which libvirt does not work. One that is asleep was caught by libvirt's restart while it left for another host. */
const SETTLED: Readonly<Record<string, DomainKind>> = { paused: 'held', pmsuspended: 'halted' };

/** Whether the guest runs though libvirt, which has no job on it, calls it paused: see stale-pause.ts. */
async function isStalePause({ driver, name, operation }: Guest, { state }: GuestState): Promise<boolean> {
  if (!driver.ownsGuests || state !== 'paused') return false;
  return (await xenDomain(operation.ports.commands, name)) === 'runs';
}

function sightOf(answer: Answer, name: string): Sight {
  if (isAmbiguous(name)) {
    const words = `virsh would take the name "${name}" for a number or a uuid: rename the domain`;
    return { kind: 'silent', words, missing: false };
  }
  switch (answer.kind) {
    case 'done':
      if (answer.state !== undefined) return { kind: 'known', domain: answer.state };
      return { kind: 'silent', words: `virsh domstate said "${answer.stdout.trim()}"`, missing: false };
    case 'refused':
      if (isAbsent(answer)) return { kind: 'absent' };
      return { kind: 'silent', words: answer.words, missing: false };
    case 'silent':
      return { kind: 'silent', words: answer.words, missing: answer.missing };
  }
}

/** Asks again for at most `within` ms while libvirt does not answer: it may be about to restart. */
export async function lookPatiently(guest: Guest, within: Millis): Promise<Sight> {
  const { clock } = guest.operation.ports;
  const end = clock.now() + within;
  for (;;) {
    const sight = await guest.look();
    if (sight.kind !== 'silent' || sight.missing) return sight;
    if (guest.cancelled() || clock.now() >= end || guest.left() <= 0) return sight;
    await guest.wait(500);
  }
}
