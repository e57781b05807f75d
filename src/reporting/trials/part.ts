/** The reporting part that checks a guest on its standby and on its owner, after each change of the guest and periodically. */

import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import { sameItems } from '#src/base/json.ts';
import { type Files, type Millis, pause } from '#src/base/ports.ts';
import { createTask, onGrid } from '#src/cluster/base/monitor.ts';
import { guestKey } from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { StandbyInput } from '#src/cluster/reporter/standby.ts';
import { advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { guestsOf, hasDefinitionFile } from '#src/config/guests.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { guestNames } from '#src/libvirt/stand-in-name.ts';
import { isSocketEnabled, libvirtDaemon } from '#src/libvirt/units.ts';
import type { Virsh } from '#src/libvirt/virsh.ts';
import { error, nameConflicts } from '#src/preflight/guests/findings.ts';
import { libvirtOf } from '#src/preflight/guests/local-definition.ts';
import { sweepStandIn } from '#src/preflight/guests/stand-in-removal.ts';
import { type Provided, providedFor } from '#src/preflight/provided.ts';
import { awaitsRetryOn } from '#src/resources/rules/failed-starts.ts';
import { type Part, type PartContext, STEP_MS } from '../part.ts';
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

/** The paths, the devices and the software of the host have no events. */
const SWEEP: Millis = 30_000;
/** The number of guests per request. On hung storage, the core takes 2 s for each of them. */
const BATCH = 16;
/** Installing an update restarts libvirt, which must not cause a warning. */
const LIBVIRT_GRACE: Millis = 10_000;

export function createTrials(context: PartContext, trial: typeof trialStart = trialStart): Part<'trials'> {
  const { self, core, state, config, ports, clock } = context;
  /** When libvirt first failed to respond about each guest, monotonic ms. */
  const silentSince = new Map<string, Millis>();
  /** The facts about each guest at its last check. */
  let checked = new Map<string, readonly unknown[]>();
  let sweepAt: Millis = 0;
  const task = createTask(onGrid(clock, STEP_MS), checkDue, 0);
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

  function twinsOf({ guest, definition = '' }: StandbyInput): StandbyInput['devices'] {
    const [kept, local] = [guestsOf(config()).get(guest), state.guests.get(guest)?.definition];
    if (kept === undefined || local === undefined || hasDefinitionFile(kept)) return [];
    return nameConflicts(parseDomain(local)?.uuid, parseDomain(definition)?.uuid);
  }

  async function* inputsOf(guests: readonly string[]): AsyncIterable<CheckInput> {
    for (let first = 0; first < guests.length; first += BATCH) {
      for (const input of await core.standbyInputs(guests.slice(first, first + BATCH))) {
        if (task.stopped.aborted) return;
        yield {
          ...input,
          devices: [...twinsOf(input), ...input.devices],
          here: state.guests,
          virsh: async (...args) => (await virshOf(input.guest))(...args),
        };
      }
    }
  }

  /** Reports a libvirt that is not running. One that is only slow makes the readiness unknown after a while. */
  async function checkLibvirt(guest: string): Promise<void> {
    const since = silentSince.getOrInsertComputed(guest, () => clock.now());
    if (clock.now() - since < LIBVIRT_GRACE || task.stopped.aborted) return;
    await reportLibvirt(guest);
  }

  async function reportLibvirt(guest: string): Promise<GuestFinding | undefined> {
    const answer = await (await virshOf(guest))(['domstate', '--domain', guest]);
    const isDown = answer.kind === 'silent' && !answer.late;
    const fault = isDown ? await libvirtDown(ports.files, answer.missing) : undefined;
    for (const check of [standby, owner]) check.unanswered(guest, fault);
    return fault;
  }

  function awaitsRetry(guest: string): boolean {
    const entry = serviceEntry(state.committed, guestsOf(config()).get(guest)?.service ?? '');
    return entry?.owner === 0 && awaitsRetryOn(entry, self);
  }

  /** A guest that is down is checked at every step, because its start is retried when the finding is gone. */
  function awaitingRepair(): readonly string[] {
    return standby
      .results()
      .flatMap(({ guest, state: result }) =>
        result === 'failed' && !silentSince.has(guest) && awaitsRetry(guest) ? guest : [],
      );
  }

  function factsOf(guest: string): readonly unknown[] {
    const kept = guestsOf(config()).get(guest);
    const { state: serviceState, owner } = serviceEntry(state.committed, kept?.service ?? '') ?? {};
    const records = (['definition', 'usage', 'accepted'] as const).map(
      (kind) => state.committed.get(guestKey(guest, kind))?.value,
    );
    return [kept, serviceState, owner, state.guests.get(guest), ...records];
  }

  const isSilent = (guest: string): boolean => state.guests.get(guest)?.isSilent === true;
  const isOutdated = (guest: string): boolean =>
    isSilent(guest) || !sameItems(factsOf(guest), checked.get(guest));

  /** Checks one guest at a time, so that thirty guests do not start their checks concurrently. */
  async function checkDue(): Promise<Millis | undefined> {
    const all = (): readonly string[] => [...guestsOf(config()).keys()];
    if (state.view === undefined || all().length === 0) return undefined;
    const isSweep = clock.now() >= sweepAt;
    if (isSweep) sweepAt = Math.floor((clock.now() + SWEEP) / STEP_MS) * STEP_MS;
    const due = all().filter((guest) => isSweep || isOutdated(guest));
    const answered = due.filter((guest) => !isSilent(guest));
    checked = new Map(all().map((guest) => [guest, factsOf(guest)]));
    for (const guest of answered) silentSince.delete(guest);
    for await (const input of inputsOf([
      ...new Set([...answered.filter(standby.isStandby), ...awaitingRepair()]),
    ]))
      await standby.check(input);
    for await (const input of inputsOf(answered.filter(owner.isDue))) await owner.check(input);
    for (const guest of due) if (isSilent(guest) && isChecked(guest)) await checkLibvirt(guest);
    if (answered.length > 0) await autostart.check();
    return all().some((guest) => isOutdated(guest) || awaitsRetry(guest)) ? 0 : sweepAt - clock.now();
  }

  function follow(): void {
    standby.follow();
    task.wake();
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
      return { ...found, findings: [fault] };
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
      task.start();
    },
    follow,
    reloaded: follow,
    viewEnded: follow,
    warnings: () => [standby, owner, autostart].flatMap((check) => check.warnings()),
    stop() {
      task.stop();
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
async function libvirtDown(files: Pick<Files, 'read' | 'stat'>, isMissing: boolean): Promise<GuestFinding> {
  if (isMissing) return error('libvirt is not installed', 'install it on this host');
  const daemon = await libvirtDaemon(files, 'qemu');
  const listener = daemon === 'libvirtd' ? daemon : 'virtproxyd';
  // The daemon does not start its migration sockets, and systemd refuses to start them once their daemon is running.
  const sockets: string[] = [];
  for (const socket of [`${listener}-tcp.socket`, `${listener}-tls.socket`])
    if (await isSocketEnabled(files, socket)) sockets.push(socket);
  const { text: fix, steps } =
    advise`run on this host: ${{ command: ['systemctl', 'start', ...sockets, daemon] }}`;
  return error('libvirt is not running', fix, { steps });
}
