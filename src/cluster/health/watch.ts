/**
 * Runs the `<health>` checks on this node, each at its own interval, and reports changes to the coordinator.
 *
 * A failed check moves a service only after every node has run that check. Otherwise a failure that affects all nodes
 * would move the service to whichever node detects it last.
 */

import { carrierFault } from '#src/base/carrier.ts';
import { type Commands, type Millis, pause } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { abridgedOutput } from '#src/base/secrets/abridged-output.ts';
import { quotedOutput } from '#src/base/secrets/quoted-output.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Monitor } from '#src/cluster/base/monitor.ts';
import type { Publication } from '#src/cluster/base/publisher.ts';
import {
  HEALTH,
  type HealthRecord,
  type HealthState,
  healthRecord,
  type NetworkState,
  type StorageFault,
  UNFENCE_CHECK,
} from '#src/cluster/ledger/health-records.ts';
import type { HealthCheck } from '#src/config/model.ts';
import { pingOnce } from '#src/fencing/isolation.ts';

export interface HealthWatchDeps extends NodeContext {
  /** See UnfenceController.state. */
  readonly unfence: () => HealthState | undefined;
  readonly networks: () => readonly NetworkState[];
  readonly storage: () => readonly StorageFault[];
  readonly redact: (text: string) => string;
}

/** A one-line description of the fault, or ''. Undefined while the network interfaces are unknown. */
type Result = string | undefined;

/** Delay before a first failure is rechecked. A failure must be confirmed because it causes services to move. */
const RECHECK_MS: Millis = 1_000;
/** How long a check that times out is repeated before it fails, because the host may only be overloaded. */
const OVERLOAD_MS: Millis = 60_000;
const LONGEST_REASON = 200;

/** `update` must be called when one of the parts in `deps` has changed. */
export function createHealthWatch(deps: HealthWatchDeps): Monitor & Pick<Publication, 'update'> {
  const { clock } = deps;
  const node = deps.nodeName(deps.self);
  const states = new Map<string, HealthState>();
  let run = 0;
  /** Interrupts the wait before each check's next run. */
  const wakers = new Map<string, () => void>();
  let failingElsewhere: ReadonlySet<string> = new Set();

  async function watch(check: HealthCheck, mine: number): Promise<void> {
    while (run === mine) {
      let { why } = await attempt(check);
      if (why && states.get(check.name)?.ok !== false) why = await confirm(check, mine);
      if (run !== mine) return;
      if (why !== undefined) found(check, why);
      await untilDue(check);
    }
  }

  /** Repeats a check that has failed once, and returns the final result. */
  async function confirm(check: HealthCheck, mine: number): Promise<Result> {
    const isTolerant = check.kind === 'ping' || check.hasDefaultTimeout === true;
    const end = clock.now() + (isTolerant ? OVERLOAD_MS : 0);
    for (;;) {
      await pause(clock, RECHECK_MS);
      if (check.kind === 'carrier') await deps.ports.network.refresh();
      const { why, timedOut } = await attempt(check);
      // If the check fails on another node, its services would move here unless this node reports in time.
      if (!timedOut || clock.now() >= end || failingElsewhere.has(check.name) || run !== mine) return why;
    }
  }

  async function attempt(check: HealthCheck): Promise<{ readonly why: Result; readonly timedOut: boolean }> {
    let timedOut = false;
    const commands: Commands = {
      ...deps.ports.commands,
      async run(command, cancel) {
        const outcome = await deps.ports.commands.run(command, cancel);
        timedOut = outcome.kind === 'timed-out';
        return outcome;
      },
    };
    const why = await runCheck(check, { ...deps.ports, commands }, node);
    return { why, timedOut };
  }

  /** Waits for the check's interval, until another node finds the check failing, or until a carrier may have changed. */
  function untilDue({ name, interval }: HealthCheck): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = clock.after(interval, resolve);
    wakers.set(name, () => {
      timer();
      resolve();
    });
    return promise;
  }

  /**
   * Immediately reruns checks that fail on other nodes, because the local result decides whether services move here.
   */
  function recheckFailingElsewhere(): void {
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

  function found({ name }: HealthCheck, output: string): void {
    const why = oneLine(deps.redact(output));
    const before = states.get(name);
    const ok = why === '';
    if (before?.ok === ok) return;
    states.set(name, { ok, since: clock.wall(), why });
    if (!ok) deps.emit({ name: 'health.failed', message: `health check ${name} fails on ${node}: ${why}` });
    else if (before !== undefined)
      deps.emit({ name: 'health.back', message: `health check ${name} passes again on ${node}` });
    published.update();
  }

  function record(): HealthRecord | undefined {
    const unfence = deps.unfence();
    const known = unfence === undefined ? [...states] : [...states, [UNFENCE_CHECK, unfence] as const];
    const networks = deps.networks();
    const storage = deps.storage();
    const stored = healthRecord(deps.ledger(), deps.self);
    const mustClear = (stored?.networks ?? stored?.storage) !== undefined;
    if (known.length + networks.length + storage.length === 0 && !mustClear) return undefined;
    // The checks are sorted so that equal records serialize identically.
    const checks = known.sort(([a], [b]) => (a < b ? -1 : 1));
    return {
      boot: deps.boot,
      checks: Object.fromEntries(checks),
      ...(networks.length > 0 && { networks }),
      ...(storage.length > 0 && { storage }),
    };
  }

  const published = deps.publisher.add(HEALTH, record);

  deps.ports.network.onChange(() => {
    for (const { name, kind } of deps.config().health) if (kind === 'carrier') wakers.get(name)?.();
  });

  function start(): void {
    run += 1;
    const { health } = deps.config();
    for (const name of [...states.keys()])
      if (!health.some((check) => check.name === name)) states.delete(name);
    for (const check of health) void watch(check, run);
  }

  return {
    start,
    reloaded: start,
    follow: recheckFailingElsewhere,
    update: published.update,
    stop() {
      run = 0;
      for (const wake of wakers.values()) wake();
    },
  };
}

/** Never rejects, and settles within the check's timeout. */
async function runCheck(
  { kind, target, timeout }: HealthCheck,
  { commands, network }: HealthWatchDeps['ports'],
  nodeName: string,
): Promise<Result> {
  switch (kind) {
    case 'carrier': {
      const all = network.current();
      return all && carrierFault(all, target);
    }
    case 'ping': {
      const answer = await pingOnce(commands, target);
      if (answer === 'unknown') return 'cannot run ping. Check that iputils-ping is installed';
      return answer === 'silent' ? `${target} does not respond` : '';
    }
    case 'script': {
      const env = { PATH: USUAL_PATH, LC_ALL: 'C', PICKET_NODE: nodeName };
      const outcome = await commands.run({ file: target, args: [], env, timeout, series: target });
      if (outcome.kind === 'exited' && outcome.code === 0) return '';
      return outcome.kind === 'exited'
        ? lastLine(outcome.stderr) || lastLine(outcome.stdout) || `${target} exited with ${outcome.code}`
        : `${target}: ${outcome.kind}`;
    }
  }
}

function lastLine(text: string): string {
  return quotedOutput(abridgedOutput((text.trimEnd().split('\n').at(-1) ?? '').trim(), LONGEST_REASON));
}
