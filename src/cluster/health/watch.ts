/**
 * Runs the checks of `<health>` on this node, each at its interval, and tells the coordinator what has changed.
 *
 * A failed check moves a service only after every node has run that check. Otherwise the service would move to the node
 * that detects the failure last.
 */

import { lookAtCarrier } from '#src/agents/carrier-look.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import {
  type HealthRecord,
  type HealthState,
  healthKey,
  healthRecord,
  UNFENCE_CHECK,
} from '#src/cluster/ledger/health-records.ts';
import type { Tell } from '#src/cluster/ledger/publisher.ts';
import { createPublisher } from '#src/cluster/ledger/publisher.ts';
import { oneLine, shortened } from '#src/config/harmless.ts';
import type { ClusterConfig, HealthCheck } from '#src/config/model.ts';
import { pingOnce } from '#src/fencing/isolation.ts';
import { sameJson } from '#src/host/json.ts';
import { type Files, type Host, type Millis, pause } from '#src/host/ports.ts';
import type { Epoch, Ledger, NodeId } from '#src/membership/types.ts';

export interface HealthWatchDeps {
  readonly self: NodeId;
  readonly nodeName: string;
  readonly boot: string;
  readonly config: () => Pick<ClusterConfig, 'health' | 'nodes'>;
  readonly ledger: () => Ledger;
  readonly epoch: () => Epoch | undefined;
  /** See UnfenceController.state. */
  readonly unfence: () => HealthState | undefined;
  readonly tell: Tell;
  readonly ports: Pick<Host, 'clock' | 'commands'> & {
    readonly files: Pick<Files, 'read' | 'list' | 'stat'>;
  };
  readonly redact: (text: string) => string;
  readonly emit: (event: EventFields) => void;
}

export interface HealthWatch {
  /** Begins the checks of cluster.xml as it is now; call it again when that has changed. */
  start(): void;
  /** Call it when the ledger or the view has changed: this node's results may be missing there. */
  follow(): void;
  stop(): void;
}

/** Pause before a first failure is checked again: it counts only then, as services move because of it. */
const SECOND_LOOK_MS: Millis = 1_000;
const SCRIPT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const LONGEST_REASON = 200;

export function createHealthWatch(deps: HealthWatchDeps): HealthWatch {
  const { clock } = deps.ports;
  const states = new Map<string, HealthState>();
  let run = 0;
  /** Ends the pause before the next look, by check. */
  const wakers = new Map<string, () => void>();
  let failingElsewhere: ReadonlySet<string> = new Set();

  async function watch(check: HealthCheck, mine: number): Promise<void> {
    while (run === mine) {
      let why = await look(check, deps.ports, deps.nodeName);
      if (why !== '' && states.get(check.name)?.ok !== false) {
        await pause(clock, SECOND_LOOK_MS);
        why = await look(check, deps.ports, deps.nodeName);
      }
      if (run !== mine) return;
      found(check, why);
      await untilDue(check);
    }
  }

  /** Waits for the check's interval, or until another node finds the check failing. */
  function untilDue({ name, interval }: HealthCheck): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = clock.after(interval, resolve);
    wakers.set(name, () => {
      timer();
      resolve();
    });
    return promise;
  }

  /** Repeats checks at once that fail on other nodes: whether they pass here decides whether services move here. */
  function lookWhereOthersFail(): void {
    const failing = new Set<string>();
    const { health, nodes } = deps.config();
    if (health.length === 0) return;
    for (const { id } of nodes) {
      const checks = Object.entries(healthRecord(deps.ledger(), id)?.checks ?? {});
      for (const [name, { ok }] of checks) if (!ok) failing.add(name);
    }
    for (const name of failing) {
      if (!failingElsewhere.has(name) && states.get(name)?.ok === true) wakers.get(name)?.();
    }
    failingElsewhere = failing;
  }

  function found({ name }: HealthCheck, said: string): void {
    const why = oneLine(deps.redact(said));
    const before = states.get(name);
    const ok = why === '';
    if (before?.ok === ok) return;
    states.set(name, { ok, since: clock.wall(), why });
    if (!ok)
      deps.emit({ name: 'health.failed', message: `health check ${name} fails on ${deps.nodeName}: ${why}` });
    else if (before !== undefined)
      deps.emit({ name: 'health.back', message: `health check ${name} passes again on ${deps.nodeName}` });
    publisher.follow();
  }

  function record(): HealthRecord | undefined {
    const unfence = deps.unfence();
    const known = unfence === undefined ? [...states] : [...states, [UNFENCE_CHECK, unfence] as const];
    if (known.length === 0) return undefined;
    // Always in the same order, so that equal records are equal as text.
    const checks = known.sort(([a], [b]) => (a < b ? -1 : 1));
    return { boot: deps.boot, checks: Object.fromEntries(checks) };
  }

  const publisher = createPublisher({
    key: healthKey(deps.self),
    epoch: deps.epoch,
    tell: deps.tell,
    clock,
    fact: record,
    isStored: (mine) => sameJson(mine, healthRecord(deps.ledger(), deps.self)),
  });

  return {
    start() {
      run += 1;
      const { health } = deps.config();
      for (const name of [...states.keys()])
        if (!health.some((check) => check.name === name)) states.delete(name);
      for (const check of health) void watch(check, run);
    },
    follow() {
      lookWhereOthersFail();
      publisher.follow();
    },
    stop() {
      run = 0;
      publisher.stop();
      for (const wake of wakers.values()) wake();
    },
  };
}

/** Runs a check: resolves with the fault, in one line, or ''. Never rejects; settles within the check's timeout. */
async function look(
  { kind, target, timeout }: HealthCheck,
  { commands, files }: HealthWatchDeps['ports'],
  nodeName: string,
): Promise<string> {
  switch (kind) {
    case 'carrier':
      return lookAtCarrier(files, target);
    case 'ping': {
      const answer = await pingOnce(commands, target);
      return answer === 'silent' ? `${target} does not answer` : '';
    }
    case 'script': {
      const env = { PATH: SCRIPT_PATH, LC_ALL: 'C', PICKET_NODE: nodeName };
      const outcome = await commands.run({ file: target, args: [], env, timeout });
      if (outcome.kind === 'exited' && outcome.code === 0) return '';
      return outcome.kind === 'exited'
        ? lastLine(outcome.stderr) || lastLine(outcome.stdout) || `${target} exited with ${outcome.code}`
        : `${target}: ${outcome.kind}`;
    }
  }
}

function lastLine(text: string): string {
  return shortened((text.trimEnd().split('\n').at(-1) ?? '').trim(), LONGEST_REASON);
}
