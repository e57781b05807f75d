/**
 * Runs this node's `<unfence>`. After a boot, the node restores the access that fencing removed, and accepts no service
 * until then. As under cman, it does so only as a member of a quorate view. Outside such a view it must not touch the
 * disks, because another node may be about to fence it, or a majority may be running without it. The agents are
 * canceled when the view ends.
 */
import { backoff } from '#src/base/backoff.ts';
import { sameJson } from '#src/base/json.ts';
import type { Cancel, Millis } from '#src/base/ports.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import type { HealthState } from '#src/cluster/ledger/health-records.ts';
import { condition } from '#src/conditions/catalog.ts';
import { times } from '#src/conditions/format.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { callAgent } from '#src/fencing/agents/calls.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import type { UnfenceNotes } from './unfence-note.ts';

export interface UnfenceControllerDeps {
  readonly nodeName: string;
  readonly boot: string;
  /** The devices in this node's `<unfence>`, according to the current cluster.xml. */
  readonly devices: () => readonly FenceDevice[];
  /** Whether this node is a member of an active view that has a majority. */
  readonly mayRun: () => boolean;
  readonly ports: UnfencePorts;
  readonly notes: UnfenceNotes;
  readonly emit: (event: EventFields) => void;
  readonly changed: () => void;
}

export interface UnfenceController {
  /** Reads what an earlier daemon did during this boot. Must be awaited before this node joins. Never rejects. */
  begin(): Promise<void>;
  /** Must be called when the view, the quorum or cluster.xml may have changed. */
  follow(): void;
  viewEnded(): void;
  forbidsStart(): string | undefined;
  /** State for the coordinator; undefined without `<unfence>` and before the first attempt. */
  state(): HealthState | undefined;
  waits(): readonly Condition[];
  stop(): void;
}

const FIRST_PAUSE_MS: Millis = 1_000;
const LONGEST_PAUSE_MS: Millis = 60_000;
const POLL_MS: Millis = 1_000;

interface Failure {
  readonly attempts: number;
  readonly why: string;
  /** Wall-clock ms. */
  readonly since: Millis;
}

export function createUnfenceController(deps: UnfenceControllerDeps): UnfenceController {
  const { clock } = deps.ports;
  const began = clock.wall();
  /** Devices that were unfenced in this boot, and when. */
  let done: { readonly devices: readonly FenceDevice[]; readonly at: Millis } | undefined;
  let lastFailure: Failure | undefined;
  let running: AbortController | undefined;
  let next: { readonly cancel: Cancel; readonly at: Millis } | undefined;
  /** Timer that polls whether an attempt is allowed, because quorum can return without a notification. */
  let pollTimer: Cancel | undefined;
  let stopped = false;

  function isDone(): boolean {
    const devices = deps.devices();
    return devices.length === 0 || sameJson(done?.devices, devices);
  }

  function follow(): void {
    if (isDone()) clearFailure();
    if (isDone() || stopped || running !== undefined || next !== undefined) return;
    if (deps.mayRun()) void attempt();
    else
      pollTimer ??= clock.after(POLL_MS, () => {
        pollTimer = undefined;
        follow();
      });
  }

  /** Clears a failure that no longer matters, for example because cluster.xml no longer requires unfencing. */
  function clearFailure(): void {
    next?.cancel();
    next = undefined;
    lastFailure = undefined;
  }

  async function attempt(): Promise<void> {
    const controller = new AbortController();
    running = controller;
    const devices = deps.devices();
    if (lastFailure === undefined) {
      const message = `unfencing ${deps.nodeName} (${listOf(devices)})`;
      deps.emit({ name: 'unfence.started', node: deps.nodeName, message });
    }
    const why = await unfenceOnce(devices, deps.nodeName, deps.ports, controller.signal);
    running = undefined;
    // The view or cluster.xml may have changed during the attempt.
    if (!controller.signal.aborted && !stopped) {
      if (why === undefined) await succeeded(devices);
      else failed(devices, why);
      deps.changed();
    }
    follow();
  }

  async function succeeded(devices: readonly FenceDevice[]): Promise<void> {
    lastFailure = undefined;
    done = { devices, at: clock.wall() };
    const message = `${deps.nodeName} is unfenced (${listOf(devices)})`;
    deps.emit({ name: 'unfence.succeeded', node: deps.nodeName, message });
    await deps.notes.write({ boot: deps.boot, devices: namesOf(devices), at: done.at });
  }

  function failed(devices: readonly FenceDevice[], why: string): void {
    const attempts = (lastFailure?.attempts ?? 0) + 1;
    if (lastFailure?.why !== why) {
      const message = `cannot unfence ${deps.nodeName} (${listOf(devices)}): ${why}`;
      deps.emit({ name: 'unfence.failed', node: deps.nodeName, message });
    }
    lastFailure = { attempts, why, since: lastFailure?.since ?? clock.wall() };
    const wait = backoff(FIRST_PAUSE_MS, LONGEST_PAUSE_MS, attempts - 1);
    const cancel = clock.after(wait, () => {
      next = undefined;
      follow();
    });
    next = { cancel, at: clock.now() + wait };
  }

  function progress(): string {
    if (lastFailure === undefined)
      return running === undefined ? 'it is not a member of a quorate view yet' : 'in progress';
    const tried = `failed ${times(lastFailure.attempts)}: ${lastFailure.why}`;
    if (running !== undefined) return `${tried}; retrying`;
    if (next === undefined) return `${tried}; will retry in a quorate view`;
    return `${tried}; next attempt in ${Math.max(1, Math.ceil((next.at - clock.now()) / 1000))} s`;
  }

  return {
    async begin() {
      const devices = deps.devices();
      // The note has only the names, because the settings may contain passwords.
      const note = devices.length > 0 ? await deps.notes.read(deps.boot) : undefined;
      if (note !== undefined && sameJson(note.devices, namesOf(devices))) done = { devices, at: note.at };
    },
    follow,
    viewEnded: () => running?.abort(),
    forbidsStart() {
      if (isDone()) return undefined;
      const why = lastFailure === undefined ? '' : `: ${lastFailure.why}`;
      return `unfencing of ${deps.nodeName} has not finished (${listOf(deps.devices())})${why}`;
    },
    state() {
      if (deps.devices().length === 0) return undefined;
      if (isDone()) return { ok: true, since: done?.at ?? 0, why: '' };
      return lastFailure === undefined
        ? undefined
        : { ok: false, since: lastFailure.since, why: lastFailure.why };
    },
    waits() {
      if (isDone()) return [];
      const since = lastFailure?.since ?? began;
      return [
        condition('fence.unfencing', {
          node: deps.nodeName,
          device: listOf(deps.devices()),
          progress: progress(),
          since,
        }),
      ];
    },
    stop() {
      stopped = true;
      running?.abort();
      next?.cancel();
      pollTimer?.();
    },
  };
}

function namesOf(devices: readonly FenceDevice[]): readonly string[] {
  return devices.map(({ name }) => name);
}

function listOf(devices: readonly FenceDevice[]): string {
  return [...new Set(namesOf(devices))].join(', ');
}

interface UnfencePorts extends AgentPorts {
  readonly catalog: AgentCatalog;
}

/**
 * Turns on all devices in order and continues after a failure, as cman's fenced does. Resolves with undefined if every
 * device accepted the command and none reports off afterward, or else with the failures on one line, without secrets.
 * Never rejects, and settles within twice the devices' timeouts plus a few seconds for each agent's metadata.
 */
export async function unfenceOnce(
  devices: readonly FenceDevice[],
  nodeName: string,
  ports: UnfencePorts,
  cancel: AbortSignal,
): Promise<string | undefined> {
  const failures: string[] = [];
  for (const device of devices) {
    if (cancel.aborted) return 'canceled';
    const failure = await turnOn(device, nodeName, ports, cancel);
    if (failure !== undefined) failures.push(`${device.name}: ${failure}`);
  }
  return failures.length === 0 ? undefined : failures.join('; ');
}

async function turnOn(
  device: FenceDevice,
  nodeName: string,
  ports: UnfencePorts,
  cancel: AbortSignal,
): Promise<string | undefined> {
  const metadata = await ports.catalog.metadata(device.agent);
  if (cancel.aborted) return 'canceled';
  const order = await callAgent(ports, device, 'on', nodeName, cancel);
  if (order.kind === 'failed') return order.reason;
  if (metadata?.actions.has('status') === false) return undefined;
  const status = await callAgent(ports, device, 'status', nodeName, cancel);
  // Only "off" shows that the command had no effect. A device that cannot be read has still accepted it.
  return status.kind === 'power' && !status.on ? `it accepted "on" but still reports off` : undefined;
}
