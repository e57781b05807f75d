/** The reporting part that checks a guest on its standby and on its owner, after each round of the core's synchronizer. */
import type { Files } from '#src/base/ports.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import { createLoop } from '#src/cluster/base/monitor.ts';
import type { FitnessFinding } from '#src/cluster/ledger/fitness-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { ResourcesInUse } from '#src/cluster/reporter/standby.ts';
import { advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { guestsOf } from '#src/config/guests.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { guestNames } from '#src/libvirt/stand-in-name.ts';
import { isSocketEnabled, libvirtDaemon } from '#src/libvirt/units.ts';
import type { Virsh } from '#src/libvirt/virsh.ts';
import { error } from '#src/preflight/guests/findings.ts';
import { libvirtOf } from '#src/preflight/guests/local-definition.ts';
import { sweepStandIn } from '#src/preflight/guests/stand-in-removal.ts';
import { type Provided, providedFor } from '#src/preflight/provided.ts';
import { awaitsRetryOn } from '#src/resources/rules/failed-starts.ts';
import type { Part, PartContext } from '../part.ts';
import type { CheckInput } from './direct-check.ts';
import { fitsHere, type Refresh } from './fits-here.ts';
import { createOwnerCheck } from './owner-check.ts';
import { createStandbyCheck } from './standby-check.ts';
import { trialStart } from './trial-start.ts';

export interface AutostartCheck {
  /** Unless it is requested, the query runs at most once per interval. Never rejects. */
  check(isRequested?: boolean): Promise<void>;
  warnings(): readonly Condition[];
}

const INTERVAL: Millis = 45_000;

/** This equals the interval of the other timers, so that one update of the core's state serves them all. */
const TICK: Millis = 5_000;
/** The number of guests per request. On hung storage, the core takes 2 s for each of them. */
const BATCH = 16;
/** Installing an update restarts libvirt, which must not cause a warning. */
const LIBVIRT_GRACE: Millis = 10_000;

export function createTrials(context: PartContext, trial: typeof trialStart = trialStart): Part<'trials'> {
  const { self, core, state, config, ports, clock } = context;
  /** When libvirt first failed to respond about each guest, monotonic ms. */
  const silentSince = new Map<string, Millis>();
  let lastRound = 0;
  const loop = createLoop(clock, checkPolled);
  const standby = createStandbyCheck({
    self,
    config,
    ports,
    trialStart: trial,
    ledger: () => state.committed,
    view: () => state.view,
    leaving: () => state.leaving,
    send: (report) => void core.publishStandby(report),
  });

  const owner = createOwnerCheck({ ...context, ledger: () => state.committed, view: () => state.view });
  const autostart = createAutostartCheck(context);

  function virshOf(guest: string): Promise<Virsh> {
    return libvirtOf(ports, guestsOf(config()).get(guest)?.resource.attributes ?? {});
  }

  function providedTo(guest: string): Provided | undefined {
    return guestsOf(config()).has(guest) ? providedFor(config(), guest) : undefined;
  }

  async function* inputsOf(guests: readonly string[]): AsyncIterable<CheckInput> {
    for (let first = 0; first < guests.length; first += BATCH) {
      let taken: Promise<ResourcesInUse> | undefined;
      const inUse = (): Promise<ResourcesInUse> => (taken ??= core.resourcesInUse());
      for (const input of await core.standbyInputs(guests.slice(first, first + BATCH))) {
        if (loop.stopped.aborted) return;
        yield { ...input, inUse, virsh: await virshOf(input.guest) };
      }
    }
  }

  /** Reports a libvirt that is not running. One that is only slow makes the readiness unknown after a while. */
  async function checkLibvirt(guest: string): Promise<void> {
    const since = silentSince.getOrInsertComputed(guest, () => clock.now());
    if (clock.now() - since < LIBVIRT_GRACE || loop.stopped.aborted) return;
    await reportLibvirt(guest);
  }

  async function reportLibvirt(guest: string): Promise<FitnessFinding | undefined> {
    const answer = await (await virshOf(guest))(['domstate', '--domain', guest]);
    const isDown = answer.kind === 'silent' && !answer.late;
    const fault = isDown ? await libvirtDown(ports.files, answer.missing) : undefined;
    for (const check of [standby, owner]) check.unanswered(guest, fault);
    return fault;
  }

  /** A guest that is down is checked at every tick, because its start is retried when the finding is gone. */
  function awaitingRepair(): readonly string[] {
    return standby.results().flatMap(({ guest, state: result }) => {
      if (result !== 'failed' || silentSince.has(guest)) return [];
      const entry = serviceEntry(state.committed, guestsOf(config()).get(guest)?.service ?? '');
      return entry?.owner === 0 && awaitsRetryOn(entry, self) ? guest : [];
    });
  }

  /** Checks one guest at a time, so that thirty guests do not start their checks concurrently. */
  async function checkPolled(): Promise<Millis> {
    if (guestsOf(config()).size === 0) return TICK;
    const rounds = await core.syncRounds(lastRound);
    lastRound = Math.max(lastRound, ...rounds.map(({ number }) => number));
    for (const { guest, isSilent } of rounds) if (!isSilent) silentSince.delete(guest);
    const due = rounds.filter(({ guest }) => standby.isStandby(guest));
    const answered = due.flatMap(({ guest, isSilent }) => (isSilent ? [] : guest));
    for await (const input of inputsOf([...new Set([...answered, ...awaitingRepair()])]))
      await standby.check(input);
    const own = rounds.flatMap(({ guest, isSilent }) => (!isSilent && owner.isDue(guest) ? guest : []));
    for await (const input of inputsOf(own)) await owner.check(input);
    for (const { guest, isSilent } of rounds) if (isSilent && isChecked(guest)) await checkLibvirt(guest);
    if (rounds.some(({ isSilent }) => !isSilent)) await autostart.check();
    return TICK;
  }

  function isChecked(guest: string): boolean {
    return context.hasLibvirt === true && (standby.isStandby(guest) || owner.isOwner(guest));
  }

  const fits: Part<'trials'>['methods']['fits'] = async (question) => {
    const names = question.guests.flatMap(
      ({ definition, planned }) => (planned === undefined && parseDomain(definition)?.name) || [],
    );
    const inputs = new Map<string, CheckInput>();
    for await (const input of inputsOf(names.filter(isChecked))) inputs.set(input.guest, input);
    for (const check of [standby, owner]) check.expire();
    let hasSecondCopy = false;
    const refresh: Refresh = async (guest, attempt) => {
      const input = inputs.get(guest);
      if (input?.definition === undefined) return undefined;
      const found = await (standby.isStandby(guest) ? standby.refresh(input, attempt) : owner.refresh(input));
      const answer = await input.virsh(['domstate', '--domain', guest]);
      const fault = answer.kind === 'silent' ? await reportLibvirt(guest) : undefined;
      hasSecondCopy ||= answer.kind === 'done' && answer.state?.state === 'running' && !owner.isOwner(guest);
      if (found === undefined || fault === undefined) return found;
      return { ...found, findings: [error(fault.cause, fault.fix)] };
    };
    const found = await fitsHere(
      ports,
      question,
      context.nodeName(self),
      providedTo,
      standby.requestedTrial,
      context,
      refresh,
    );
    if (context.hasLibvirt !== true || !names.some((name) => guestsOf(config()).has(name))) return found;
    standby.publish();
    await autostart.check(true);
    if (hasSecondCopy) await context.use('diagnostics', (part) => part.refreshStrays());
    // The core receives the warnings of the parts after a timer.
    await pause(clock, 1);
    await core.publishWarnings();
    return found;
  };

  const methods: Part<'trials'>['methods'] = { fits };
  if (context.hasLibvirt !== true) return { methods };
  return {
    methods,
    start() {
      // The core stops retrying an unfinished removal at the first report.
      void sweepStandIn(ports);
      standby.start();
      loop.start();
    },
    follow: standby.follow,
    reloaded: standby.follow,
    viewEnded: standby.follow,
    warnings: () => [standby, owner, autostart].flatMap((check) => check.warnings()),
    stop() {
      loop.stop();
      standby.stop();
    },
  };
}

/** Finds the managed guests that libvirt would start when this host boots, with one query for all of them. */
function createAutostartCheck({ self, config, ports, clock, nodeName }: PartContext): AutostartCheck {
  let found: readonly string[] = [];
  let dueAt = 0;
  return {
    async check(isRequested = false) {
      if (!isRequested && clock.now() < dueAt) return;
      dueAt = clock.now() + INTERVAL;
      const listed = await (await libvirtOf(ports, {}))(['list', '--name', '--all', '--autostart']);
      if (listed.kind === 'done') found = guestNames(listed.stdout);
    },
    warnings() {
      const guests = found.filter((guest) => guestsOf(config()).has(guest)).toSorted();
      return guests.length === 0 ? [] : [condition('guest.autostart', { node: nodeName(self), guests })];
    },
  };
}

/** The finding about a libvirt that is not running, with the command that starts it. */
async function libvirtDown(files: Pick<Files, 'read' | 'stat'>, isMissing: boolean): Promise<FitnessFinding> {
  if (isMissing)
    return {
      prevents: 'start',
      cause: 'libvirt is not installed',
      fix: 'install it on this host',
      steps: [],
    };
  const daemon = await libvirtDaemon(files, 'qemu');
  const listener = daemon === 'libvirtd' ? daemon : 'virtproxyd';
  // The daemon does not start its migration sockets, and systemd refuses to start them once their daemon is running.
  const sockets: string[] = [];
  for (const socket of [`${listener}-tcp.socket`, `${listener}-tls.socket`])
    if (await isSocketEnabled(files, socket)) sockets.push(socket);
  const { text: fix, steps } =
    advise`run on this host: ${{ command: ['systemctl', 'start', ...sockets, daemon] }}`;
  return { prevents: 'start', cause: 'libvirt is not running', fix, steps };
}
