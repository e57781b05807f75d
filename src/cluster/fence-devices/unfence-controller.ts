/**
 * `<unfence>` of this node: in a new boot it gives itself back what its fence took, and takes no service before. As
 * under cman it does so only as a member of a view with a majority: otherwise somebody may still be about to fence it,
 * or a majority works without it, and its disks must be left alone. When the view ends, its agents are cancelled.
 */

import type { EventFields } from '#src/cluster/base/event-log.ts';
import type { HealthState } from '#src/cluster/ledger/health-records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { times } from '#src/conditions/words.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { callAgent } from '#src/fencing/agents/calls.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import type { Cancel, Millis } from '#src/host/ports.ts';
import type { UnfenceNotes } from './unfence-note.ts';

export interface UnfenceControllerDeps {
  readonly nodeName: string;
  readonly boot: string;
  /** Devices in this node's `<unfence>`, by cluster.xml as it is now. */
  readonly devices: () => readonly FenceDevice[];
  /** Whether this node is a member of an active view that has a majority. */
  readonly mayRun: () => boolean;
  readonly ports: UnfencePorts;
  readonly notes: UnfenceNotes;
  readonly emit: (event: EventFields) => void;
  readonly changed: () => void;
}

export interface UnfenceController {
  /** Reads what an earlier daemon of this boot has done. To be awaited before this node takes part. Never rejects. */
  begin(): Promise<void>;
  /** Call it when the view, the majority or cluster.xml may have changed. */
  follow(): void;
  viewEnded(): void;
  forbidsStart(): string | undefined;
  /** State for the coordinator; undefined without `<unfence>`, and before the first try. */
  state(): HealthState | undefined;
  waits(): readonly Condition[];
  stop(): void;
}

const FIRST_PAUSE_MS: Millis = 1_000;
const LONGEST_PAUSE_MS: Millis = 60_000;
const LOOK_AGAIN_MS: Millis = 1_000;

interface Trouble {
  readonly attempts: number;
  readonly why: string;
  /** Wall-clock ms. */
  readonly since: Millis;
}

export function createUnfenceController(deps: UnfenceControllerDeps): UnfenceController {
  const { clock } = deps.ports;
  const began = clock.wall();
  /** Devices that were unfenced in this boot, and when. */
  let done: { readonly devices: readonly string[]; readonly at: Millis } | undefined;
  let trouble: Trouble | undefined;
  let running: AbortController | undefined;
  let next: { readonly cancel: Cancel; readonly at: Millis } | undefined;
  /** Timer for the next look whether a try is allowed: a majority can come back without notice. */
  let glance: Cancel | undefined;
  let stopped = false;

  function isDone(): boolean {
    const names = namesOf(deps.devices());
    return names.length === 0 || names.join('\n') === done?.devices.join('\n');
  }

  function follow(): void {
    if (isDone()) forgetTrouble();
    if (isDone() || stopped || running !== undefined || next !== undefined) return;
    if (deps.mayRun()) void attempt();
    else
      glance ??= clock.after(LOOK_AGAIN_MS, () => {
        glance = undefined;
        follow();
      });
  }

  /** Drops a failure that no longer matters: cluster.xml may not ask for it any more. */
  function forgetTrouble(): void {
    next?.cancel();
    next = undefined;
    trouble = undefined;
  }

  async function attempt(): Promise<void> {
    const mine = new AbortController();
    running = mine;
    const devices = deps.devices();
    if (trouble === undefined) {
      const message = `${deps.nodeName} gives itself back what its fence took (${listOf(devices)})`;
      deps.emit({ name: 'unfence.started', node: deps.nodeName, message });
    }
    const why = await unfenceOnce(devices, deps.nodeName, deps.ports, mine.signal);
    running = undefined;
    // Another view may be there already, and another cluster.xml.
    if (!mine.signal.aborted && !stopped) {
      if (why === undefined) await succeeded(devices);
      else failed(devices, why);
      deps.changed();
    }
    follow();
  }

  async function succeeded(devices: readonly FenceDevice[]): Promise<void> {
    trouble = undefined;
    done = { devices: namesOf(devices), at: clock.wall() };
    const message = `${deps.nodeName} has what its fence took again (${listOf(devices)})`;
    deps.emit({ name: 'unfence.succeeded', node: deps.nodeName, message });
    await deps.notes.write({ boot: deps.boot, ...done });
  }

  function failed(devices: readonly FenceDevice[], why: string): void {
    const attempts = (trouble?.attempts ?? 0) + 1;
    if (trouble?.why !== why) {
      const message = `${deps.nodeName} can't give itself back what its fence took (${listOf(devices)}): ${why}`;
      deps.emit({ name: 'unfence.failed', node: deps.nodeName, message });
    }
    trouble = { attempts, why, since: trouble?.since ?? clock.wall() };
    const wait = Math.min(FIRST_PAUSE_MS * 2 ** (attempts - 1), LONGEST_PAUSE_MS);
    const cancel = clock.after(wait, () => {
      next = undefined;
      follow();
    });
    next = { cancel, at: clock.now() + wait };
  }

  function progress(): string {
    if (trouble === undefined)
      return running === undefined ? 'it is no member of a view with a majority yet' : 'being done';
    const tried = `failed ${times(trouble.attempts)}: ${trouble.why}`;
    if (running !== undefined) return `${tried}; being tried again`;
    if (next === undefined) return `${tried}; tried again in a view with a majority`;
    return `${tried}; next try in ${Math.max(1, Math.ceil((next.at - clock.now()) / 1000))} s`;
  }

  return {
    async begin() {
      if (deps.devices().length > 0) done = await deps.notes.read(deps.boot);
    },
    follow,
    viewEnded: () => running?.abort(),
    forbidsStart() {
      if (isDone()) return undefined;
      const why = trouble === undefined ? '' : `: ${trouble.why}`;
      return `the unfencing of ${deps.nodeName} has not finished (${listOf(deps.devices())})${why}`;
    },
    state() {
      if (deps.devices().length === 0) return undefined;
      if (isDone()) return { ok: true, since: done?.at ?? 0, why: '' };
      return trouble === undefined ? undefined : { ok: false, since: trouble.since, why: trouble.why };
    },
    waits() {
      if (isDone()) return [];
      const since = trouble?.since ?? began;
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
      glance?.();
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
 * Turns on all devices in their order, also after one that failed (fenced does the same). Undefined when each took the
 * order and none that can tell reads off afterwards; else what failed, one line, without secrets. Never rejects;
 * settles within twice the devices' timeouts and a few seconds for the metadata of each agent.
 */
export async function unfenceOnce(
  devices: readonly FenceDevice[],
  nodeName: string,
  ports: UnfencePorts,
  cancel: AbortSignal,
): Promise<string | undefined> {
  const failures: string[] = [];
  for (const device of devices) {
    if (cancel.aborted) return 'called off';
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
  if (cancel.aborted) return 'called off';
  const order = await callAgent(ports, device, 'on', nodeName, cancel);
  if (order.kind === 'failed') return order.reason;
  if (metadata?.actions.has('status') !== true) return undefined;
  const status = await callAgent(ports, device, 'status', nodeName, cancel);
  // Only a device that reads off shows that the order had no effect; one that can't be read has taken it all the same.
  return status.kind === 'power' && !status.on ? `it took "on", and reads off afterwards` : undefined;
}
