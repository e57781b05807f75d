/**
 * Keeps ready on this node what its services need for a start, whether they run here or not (Agent.groundwork), and
 * knows what is missing. It waits for no peer: unless `forbids` says so, a disk is connected before the node is a member.
 */

import type { AgentRegistry, Unready } from '#src/agents/agent.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import type { Cancel, Clock, Millis } from '#src/host/ports.ts';
import type { Groundworks } from './local-types.ts';
import type { ResourceRunner } from './resource-runner.ts';
import { createSlots } from './slots.ts';

export interface GroundworkDeps {
  readonly registry: AgentRegistry;
  readonly runner: Pick<ResourceRunner, 'restore' | 'takeDown' | 'lookAtGroundwork' | 'watch'>;
  /** Whether the service is between two nodes. What it stands on is in use on both then, and is left alone. */
  readonly migrates: (service: string) => boolean;
  /** Whether an operator sees to the service: what he takes apart stays so. */
  readonly isUnmanaged: (service: string) => boolean;
  /** Why nothing is brought up now. */
  readonly forbids: () => string | undefined;
  readonly clock: Clock;
  /** Called when something else speaks against a service here than before. */
  readonly changed: () => void;
}

export interface GroundworkKeeper extends Groundworks {
  /** Takes up the services of a configuration; those that are unchanged go on. */
  follow(services: readonly ServiceConfig[]): void;
  /** Reasons for which something could not be made ready, one sentence each. */
  warnings(): readonly Condition[];
  stop(): void;
}

/** Interval of the looks; a change that the agent reports is looked at sooner. */
const LOOK_MS: Millis = 10_000;
const FIRST_PAUSE_MS: Millis = 1_000;
/** Time for what passes by itself, as a host that boots: after that, something may have to be put right again. */
const AGAIN_MS: Millis = 20_000;
/** Devices that are put right at the same time: each starts programs, and hundreds of those would hold up heartbeats. */
const AT_A_TIME = 2;
const LONGEST_PAUSE_MS: Millis = 300_000;
/** Before the first look nobody can tell. */
const UNKNOWN: Unready = { start: 'not looked at yet', move: 'not looked at yet' };

interface Kept {
  readonly service: string;
  readonly resource: ResourceConfig;
  unready: Unready;
  /** When it last became ready for anything, monotonic ms; undefined until it was seen so. */
  readySince: Millis | undefined;
  /** Whether it may be up: true until a look has found it down, and from the beginning of each `restore`. */
  mayBeUp: boolean;
  /** Set from a `takeDown` to the next `restore`, unless it fails. Looks that began earlier would find it up. */
  takenDown: Promise<void> | undefined;
  /** Why it could not be made ready; empty when it is. */
  problem: string;
  /** Whether it has to be put right. */
  due: boolean;
  /** When to try again after a failure, monotonic ms. */
  tryAt: Millis;
  pauseNext: Millis;
  /** The round of attendOnce in progress. */
  busy: Promise<void> | undefined;
  /** Something has changed since the look in progress began. */
  again: boolean;
  timer: Cancel;
  unwatch: () => void;
  over: boolean;
}

export function createGroundwork(deps: GroundworkDeps): GroundworkKeeper {
  const { clock, runner } = deps;
  const all = new Map<string, Kept>();
  const slots = createSlots(() => AT_A_TIME);

  function keyOf(service: string, { type, attributes }: ResourceConfig): string {
    return JSON.stringify([service, type, attributes]);
  }

  function begin(service: string, resource: ResourceConfig): Kept {
    const kept: Kept = {
      service,
      resource,
      unready: UNKNOWN,
      readySince: undefined,
      mayBeUp: true,
      takenDown: undefined,
      problem: '',
      due: true,
      tryAt: 0,
      pauseNext: FIRST_PAUSE_MS,
      busy: undefined,
      again: false,
      timer: () => {},
      unwatch: () => {},
      over: false,
    };
    kept.unwatch = runner.watch(service, resource, () => void attend(kept));
    return kept;
  }

  async function attend(kept: Kept): Promise<void> {
    if (kept.over) return;
    if (kept.busy !== undefined) {
      kept.again = true;
      return;
    }
    kept.timer();
    do {
      kept.again = false;
      kept.busy = attendOnce(kept);
      await kept.busy;
    } while (kept.again && !kept.over);
    kept.busy = undefined;
    if (kept.over) return;
    const wait = kept.due ? Math.max(kept.tryAt - clock.now(), FIRST_PAUSE_MS) : LOOK_MS;
    kept.timer = clock.after(Math.min(wait, LOOK_MS), () => void attend(kept));
  }

  async function attendOnce(kept: Kept): Promise<void> {
    const { service, resource } = kept;
    if (deps.migrates(service)) kept.due = true;
    else if (kept.due && clock.now() >= kept.tryAt) await restore(kept);
    const before = JSON.stringify(kept.unready);
    const wasReady = kept.unready.move === undefined;
    kept.unready = await runner.lookAtGroundwork(service, resource);
    if (kept.takenDown === undefined) kept.mayBeUp = kept.unready.down !== true;
    if (kept.unready.move === undefined) {
      if (!wasReady) kept.readySince = clock.now();
      if (!kept.due) kept.pauseNext = FIRST_PAUSE_MS;
    } else if (!kept.due) again(kept);
    if (JSON.stringify(kept.unready) !== before) deps.changed();
  }

  /** Something is missing that may have come back meanwhile: a link that was given up, a disk that was replaced. */
  function again(kept: Kept): void {
    if (kept.unready.byHand === true || deps.isUnmanaged(kept.service)) return;
    kept.due = true;
    kept.pauseNext = Math.min(Math.max(AGAIN_MS, 2 * kept.pauseNext), LONGEST_PAUSE_MS);
    kept.tryAt = clock.now() + kept.pauseNext;
  }

  async function restore(kept: Kept): Promise<void> {
    if (kept.takenDown !== undefined && deps.forbids() === undefined) await kept.takenDown;
    const release = await slots.acquire();
    const forbidden = deps.forbids();
    if (forbidden !== undefined) {
      kept.problem = kept.mayBeUp ? '' : forbidden;
      return release();
    }
    kept.takenDown = undefined;
    kept.mayBeUp = true;
    const result = await runner.restore(kept.service, kept.resource);
    release();
    kept.due = !result.ok;
    kept.problem = result.ok ? '' : result.reason;
    kept.tryAt = clock.now() + (result.ok ? 0 : kept.pauseNext);
    if (!result.ok) kept.pauseNext = Math.min(2 * kept.pauseNext, LONGEST_PAUSE_MS);
  }

  async function takeDown(kept: Kept): Promise<void> {
    await kept.busy;
    // Before anything else can bring it up, a `restore` has to make the looks count again.
    kept.due = true;
    kept.tryAt = 0;
    if (!kept.mayBeUp) return;
    const release = await slots.acquire();
    const result = await runner.takeDown(kept.service, kept.resource);
    release();
    kept.mayBeUp = !result.ok;
    kept.problem = result.ok ? '' : result.reason;
    if (!result.ok) kept.takenDown = undefined;
  }

  function end(kept: Kept): void {
    kept.over = true;
    kept.timer();
    kept.unwatch();
  }

  return {
    follow(services) {
      const wanted = new Map(
        services.flatMap((service) =>
          startOrder(service)
            .filter(({ type }) => deps.registry.find(type)?.groundwork !== undefined)
            .map((resource) => [keyOf(service.id, resource), { id: service.id, resource }] as const),
        ),
      );
      for (const [key, kept] of all) {
        if (wanted.has(key)) continue;
        end(kept);
        all.delete(key);
      }
      for (const [key, { id, resource }] of wanted) {
        if (all.has(key)) continue;
        const kept = begin(id, resource);
        all.set(key, kept);
        void attend(kept);
      }
    },
    unready() {
      // What was not looked at yet must not pass for a reason against this node: others wait for its first word.
      if ([...all.values()].some(({ unready }) => unready === UNKNOWN)) return new Map();
      const found = new Map<string, Unready>();
      for (const { service, unready } of all.values())
        found.set(service, { ...unready, ...found.get(service) });
      return found;
    },
    known: (type) =>
      [...all.values()]
        .filter(({ resource }) => resource.type === type)
        .map(({ service, resource, unready, readySince }) => ({
          service,
          replica: unready.replica,
          resource,
          ready: unready.move === undefined,
          since: readySince,
        })),
    check() {
      for (const kept of all.values()) {
        if (deps.migrates(kept.service)) kept.due = true;
        else if (kept.due && kept.problem === '') void attend(kept);
      }
    },
    mayBeUp: () => [...all.values()].some(({ mayBeUp }) => mayBeUp),
    async takeDown() {
      const going = [...all.values()].map(async (kept) => {
        kept.takenDown ??= takeDown(kept);
        await kept.takenDown;
      });
      await Promise.all(going);
    },
    warnings: () =>
      [...all.values()]
        .filter(({ problem }) => problem !== '')
        .map(({ service, resource, problem }) =>
          condition('resource.not-ready', { service, resource: resource.id, cause: problem }),
        ),
    stop() {
      for (const kept of all.values()) end(kept);
      all.clear();
    },
  };
}
