/**
 * Determines whether this host could take over the guests that run elsewhere, by direct checks and then by a trial start.
 * Both start several programs, so they are repeated only after a change of the guest or the host, after a failure, and at
 * long intervals. A guest without a current result is pending or unknown, and never treated as fit.
 */

import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import type { Millis } from '#src/base/ports.ts';
import { createTask, onGrid } from '#src/cluster/base/monitor.ts';
import { isEligible } from '#src/cluster/guests/standby-rules.ts';
import { runsElsewhere } from '#src/cluster/guests/sync-rules.ts';
import { unchecked } from '#src/cluster/ledger/fitness-records.ts';
import { guestRecord } from '#src/cluster/ledger/guest-records.ts';
import { healthRecord } from '#src/cluster/ledger/health-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { type GuestTrial, lastTrials } from '#src/cluster/ledger/trial-records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { guestsOf, type KeptGuest } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';
import { error } from '#src/preflight/guests/findings.ts';
import { occupiedPorts } from '#src/preflight/guests/host-obstacles.ts';
import { libvirtUri } from '#src/preflight/guests/local-definition.ts';
import { providedFor } from '#src/preflight/provided.ts';
import { omittedField, type TrialVerdict, type trialStart } from '#src/reporting/trials/trial-start.ts';
import { awaitsRetryOn, unrefutedFailures } from '#src/resources/rules/failed-starts.ts';
import { type PartContext, STEP_MS } from '../part.ts';
import {
  type Checked,
  type CheckInput,
  createDirectCheck,
  type Examination,
  LIBVIRT_SILENT,
  preventsStart,
} from './direct-check.ts';
import { hugePageShortage, resourceConflicts } from './survivor-conflicts.ts';
import { isBusy, isServiced } from './trial-priority.ts';
import { createTrialPublisher, type TrialPublisherDeps } from './trial-publisher.ts';
import { createTrialQueue } from './trial-queue.ts';

export interface StandbyCheckDeps
  extends Pick<TrialPublisherDeps, 'send'>,
    Pick<PartContext, 'self' | 'config' | 'ledger' | 'ports'> {
  readonly view: () => View | undefined;
  readonly trialStart: typeof trialStart;
  readonly leaving: () => boolean;
}

export interface StandbyCheck {
  /** See isStandbyOf. */
  isStandby(guest: string): boolean;
  /** Checks the guest if necessary. */
  check(input: CheckInput): Promise<void>;
  /** The warnings about state that the guests would lose here. */
  warnings(): readonly Condition[];
  /** Replaces a check for which libvirt did not respond. `fault` is the cause, if that is known. */
  unanswered(guest: string, fault?: GuestFinding): void;
  /** A trial for an operator's command. It yields as all others do. */
  readonly requestedTrial: typeof trialStart;
  /** Repeats all checks of the guest. `expire` must precede a series of these, and `publish` must follow it. */
  refresh(
    input: CheckInput,
    trial: (uri: string, definition: string) => Promise<TrialVerdict>,
  ): Promise<Examination | undefined>;
  expire(): void;
  publish(): void;
  /** The results as they would be published. */
  results(): readonly GuestTrial[];
  start(): void;
  /** Must be called when the ledger has changed. */
  follow(): void;
  stop(): void;
}

/** The state of a guest while this node is its standby. */
interface Watched {
  direct?: Checked | undefined;
  conflicts: readonly GuestFinding[];
  /** When the last check was completed, or this node became the standby. */
  answeredAt: Millis;
  /** Why no check has been completed since. */
  silence?: string | undefined;
  libvirtFault?: GuestFinding | undefined;
}

/** What outlasts the guest's moves. The failures are identified by their time in the service's entry. */
interface History {
  /** Infinity while the guest runs here. */
  ranHereAt?: Millis;
  wasUnfit?: boolean;
  judged?: Millis | undefined;
  reproduced?: Millis | undefined;
}

/** Two checks are due in this time. */
const STALE: Millis = 65_000;
/** The limit for a guest that is waiting behind other guests whose checks do complete. */
const STALE_IN_QUEUE: Millis = 10 * 60_000;
/** A guest that has just left this host needs no proof until its first trial has had time to run. */
const JUST_LEFT: Millis = 60_000;

export function createStandbyCheck(deps: StandbyCheckDeps): StandbyCheck {
  const { self, config, ledger, ports } = deps;
  const { clock } = ports;
  const watched = new Map<string, Watched>();
  const histories = new Map<string, History>();
  const requested = new Set<AbortController>();
  const checks = createDirectCheck(deps, () => watched.values());
  const publisher = createTrialPublisher({ ...deps, clock });
  const busy = (): boolean => deps.leaving() || isBusy(config(), ledger(), deps.view(), self);
  const trials = createTrialQueue({
    clock,
    interval: () => config().trialInterval,
    mustYield: () => busy() || isServiced(ledger(), self),
    finished: changed,
  });
  const task = createTask(onGrid(clock, STEP_MS), publish);
  let lastAnswer = 0;
  let storageFaults = 0;

  const keptAs = (guest: string): KeptGuest | undefined => guestsOf(config()).get(guest);
  const entryOf = (guest: string): ReturnType<typeof serviceEntry> =>
    serviceEntry(ledger(), keptAs(guest)?.service ?? '');
  const digestOf = (guest: string): string => guestRecord(ledger(), guest)?.digest ?? '';

  function isStandby(guest: string): boolean {
    return isStandbyOf(config(), ledger(), guest, self);
  }

  function failureOf(guest: string): Millis | undefined {
    const entry = entryOf(guest);
    const here = entry === undefined ? [] : unrefutedFailures(entry).filter(({ node }) => node === self);
    return here.length === 0 ? undefined : Math.max(...here.map(({ at }) => at));
  }

  function historyOf(guest: string): History {
    return histories.getOrInsertComputed(guest, () => ({
      reproduced: lastTrials(ledger(), self)?.guests.find((one) => one.guest === guest)?.reproduced,
    }));
  }

  /** Undefined unless this node is the standby of the guest. */
  function watch(guest: string): Watched | undefined {
    const history = histories.get(guest);
    if (history?.ranHereAt === Infinity) history.ranHereAt = clock.now();
    if (isStandby(guest)) {
      return watched.getOrInsertComputed(guest, () => ({ conflicts: [], answeredAt: clock.now() }));
    }
    const entry = entryOf(guest);
    if (entry === undefined) histories.delete(guest);
    else if (entry.owner === self && ['started', 'migrating'].includes(entry.state))
      histories.set(guest, { ranHereAt: Infinity });
    if (watched.delete(guest)) {
      trials.want(guest);
      publisher.checked(guest, []);
    }
    return undefined;
  }

  async function check(input: CheckInput, isRequested = false): Promise<void> {
    const { guest } = input;
    const state = watch(guest);
    if (state === undefined) return;
    const checked = await checks.run(input, state.direct, failureOf(guest), isRequested);
    const conflicts = typeof checked === 'string' ? [] : await conflictsOf(input, checked);
    const found = typeof checked === 'string' ? [] : [...checked.findings, ...conflicts];
    // One check without a result leaves the guest without one, unless another check has found a fault.
    const direct = (preventsStart(found) ? undefined : found.find(({ unknown }) => unknown)?.text) ?? checked;
    if (watched.get(guest) !== state) return;
    state.libvirtFault = undefined;
    state.silence = typeof direct === 'string' ? direct : undefined;
    if (typeof direct !== 'string') {
      lastAnswer = clock.now();
      state.answeredAt = lastAnswer;
      state.direct = direct;
      state.conflicts = conflicts;
    }
    const usable = typeof direct === 'string' || preventsStart(direct.findings) ? undefined : direct;
    // A trial would only repeat a fault that is already known, or hang on the same storage.
    if (usable !== undefined || typeof direct !== 'string' || isStale(state))
      trials.want(
        guest,
        usable && { inputs: `${usable.inputs} ${usable.observed}`, run: trialOf(guest, usable) },
      );
    changed(guest);
  }

  async function conflictsOf(
    { guest, devices, here }: CheckInput,
    { definition }: Checked,
  ): Promise<readonly GuestFinding[]> {
    const { state, owner } = entryOf(guest) ?? {};
    // During a retry on this host, the guest would conflict with itself.
    if (owner === self) return watched.get(guest)?.conflicts ?? [];
    const withGuests = resourceConflicts(guest, definition, here);
    const withPrograms = withGuests.length > 0 ? [] : await occupiedPorts(ports.files, guest, definition);
    return [
      ...devices,
      ...withGuests,
      // During a migration, the guest's own QEMU may listen here.
      ...(state === 'started' || owner === 0 ? withPrograms : []),
      ...(await hugePageShortage(ledger(), self, keptAs(guest)?.service ?? '', ports.files)),
    ];
  }

  function trialOf(guest: string, { definition }: Checked): (cancel: AbortSignal) => Promise<TrialVerdict> {
    return async (cancel) => {
      const uri = await libvirtUri(ports, keptAs(guest)?.resource.attributes ?? {});
      return deps.trialStart(ports, uri, definition, providedFor(config(), guest), cancel);
    };
  }

  function isStale({ answeredAt, silence }: Watched): boolean {
    const isWaiting = silence === undefined && clock.now() - lastAnswer < STALE;
    return clock.now() - answeredAt >= (isWaiting ? STALE_IN_QUEUE : STALE);
  }

  function findingsOf(guest: string, { direct, conflicts }: Watched): readonly GuestFinding[] {
    const { verdict } = trials.result(guest) ?? {};
    return [
      ...(direct?.findings ?? []),
      ...conflicts,
      ...(verdict?.kind === 'failed' ? verdict.findings : []),
    ];
  }

  /** A fault stays until a later result replaces it, whereas a success applies only while it is current. */
  function assess(guest: string, state: Watched): { findings: readonly GuestFinding[]; trial: GuestTrial } {
    const { direct, libvirtFault } = state;
    const { verdict, at = 0, isOutdated = true } = trials.result(guest) ?? {};
    const found = findingsOf(guest, state);
    const findings = libvirtFault === undefined ? found.filter((one) => !losesState(one)) : [libvirtFault];
    const fault = findings.find(({ stops }) => stops === 'start');
    if (fault !== undefined) return { findings, trial: { guest, state: 'failed' } };
    const doubt = isStale(state)
      ? (state.silence ?? 'the checks of the guests have stalled')
      : verdict?.kind === 'inconclusive'
        ? `a trial start was inconclusive: ${verdict.why}`
        : undefined;
    if (doubt !== undefined) {
      const finding = unchecked(doubt, 'find the cause with picket doctor');
      return { findings: [...findings, finding], trial: { guest, state: 'unknown' } };
    }
    const isCurrent =
      !isOutdated && direct?.digest === digestOf(guest) && direct.failure === failureOf(guest);
    if (!isCurrent) return { findings, trial: { guest, state: 'pending' } };
    const omitted = omittedField(direct.omitted, verdict);
    if (verdict?.kind === 'unproven')
      return { findings, trial: { guest, state: 'unsupported', why: verdict.why, ...omitted } };
    return { findings, trial: { guest, state: 'proven', at, ...omitted } };
  }

  /**
   * The checks can refute a failed start or migration only if they detect its cause. That is assumed if they had a
   * finding at the time, or have one in their first result after it.
   */
  function judgeFailure(guest: string, { state }: GuestTrial): void {
    const history = historyOf(guest);
    const failure = failureOf(guest);
    const isConclusive = state !== 'pending' && state !== 'unknown';
    const isUnfit = state === 'failed' || history.wasUnfit === true;
    if (failure !== history.judged && (isUnfit || isConclusive)) {
      history.judged = failure;
      if (isUnfit) history.reproduced = failure;
    }
    if (isConclusive) history.wasUnfit = state === 'failed';
  }

  function report(guest: string): GuestTrial | undefined {
    const state = watch(guest);
    if (state === undefined) return undefined;
    const { findings, trial } = assess(guest, state);
    judgeFailure(guest, trial);
    publisher.checked(guest, findings);
    const { ranHereAt = -Infinity, reproduced } = historyOf(guest);
    if (trial.state === 'pending' && clock.now() - ranHereAt < JUST_LEFT) return undefined;
    return reproduced === undefined ? trial : { ...trial, reproduced };
  }

  function changed(guest: string): void {
    report(guest);
    task.wake();
  }

  function publish(isRequested = false): undefined {
    // Without a view, no checks are requested.
    if (deps.view() === undefined) for (const state of watched.values()) state.answeredAt = clock.now();
    const guests = [...new Set([...guestsOf(config()).keys(), ...histories.keys()])];
    const results = guests.flatMap((guest) => report(guest) ?? []);
    publisher.offer(results, isRequested);
    const staleAt = Math.min(...watched.values().map(({ answeredAt }) => answeredAt + STALE));
    task.wake(deps.view() === undefined || results.length < watched.size ? 0 : staleAt - clock.now());
  }

  return {
    isStandby,
    async check(input) {
      const before = report(input.guest)?.state;
      await check(input);
      // A repaired guest must not appear ready before its trial.
      if (before === 'failed' && report(input.guest)?.state === 'pending') publish();
    },
    warnings() {
      const node = nameOfNode(config().nodes, self);
      return [...watched].flatMap(([guest, { direct, conflicts }]) =>
        [...(direct?.findings ?? []), ...conflicts]
          .filter((one) => losesState(one) && !one.unknown)
          .map(({ text, fix }) =>
            condition('guest.host-unfit', { guest, node, cause: text, fix, canStart: true }),
          ),
      );
    },
    unanswered(guest, fault) {
      const state = watch(guest);
      if (state === undefined) return;
      state.silence = LIBVIRT_SILENT;
      state.libvirtFault = fault ?? state.libvirtFault;
      trials.want(guest);
      changed(guest);
    },
    async requestedTrial(given, uri, definition, provided, limit, cache) {
      const cancel = new AbortController();
      if (busy()) cancel.abort();
      requested.add(cancel);
      const signal = AbortSignal.any([cancel.signal, ...(limit === undefined ? [] : [limit])]);
      const verdict = await deps.trialStart(given, uri, definition, provided, signal, cache);
      requested.delete(cancel);
      return verdict;
    },
    async refresh(input, trial) {
      const { guest } = input;
      await check(input, true);
      const state = watch(guest);
      if (state === undefined) return undefined;
      const { direct, silence } = state;
      const { disks = [], omitted = [] } = direct ?? {};
      if (silence !== undefined) {
        // The operator is about to see this result, so the status must agree with it.
        state.answeredAt = -Infinity;
        const doubt = error(silence, 'correct the cause on this host, then repeat the check');
        return { disks, omitted, findings: [doubt, ...findingsOf(guest, state)] };
      }
      const uri = await libvirtUri(ports, keptAs(guest)?.resource.attributes ?? {});
      const verdict =
        direct === undefined || preventsStart(direct.findings)
          ? undefined
          : await trial(uri, direct.definition);
      // A requested trial is also inconclusive if it has yielded, or if the other guests have used up the time.
      if (verdict !== undefined && verdict.kind !== 'inconclusive' && state.direct?.inputs === direct?.inputs)
        trials.record(guest, verdict);
      return { disks, omitted, verdict, findings: findingsOf(guest, state) };
    },
    expire: () => checks.expire(),
    publish: () => publish(watched.size > 0),
    results: publisher.offered,
    start: task.start,
    follow() {
      task.wake();
      // Paths that have timed out are inspected rarely, so the return of their storage would be detected late.
      const faults = healthRecord(ledger(), self)?.storage?.length ?? 0;
      if (faults < storageFaults) checks.expire();
      storageFaults = faults;
      if (requested.size > 0 && busy()) for (const cancel of requested) cancel.abort();
      trials.follow();
    },
    stop() {
      for (const cancel of requested) cancel.abort();
      task.stop();
      trials.stop();
      publisher.stop();
    },
  };
}

function losesState({ stops, severity }: GuestFinding): boolean {
  return stops === 'start' && severity === 'warning';
}

/** Whether the guest may run on this node, and either runs on another one or has failed to start here. */
function isStandbyOf(config: ClusterConfig, ledger: Ledger, guest: string, node: NodeId): boolean {
  const entry = serviceEntry(ledger, guestsOf(config).get(guest)?.service ?? '');
  return (runsElsewhere(entry, node) || awaitsRetryOn(entry, node)) && isEligible(config, guest, node);
}
