/**
 * Checks L4 on the reference pair. After one fault and with no operator, every guest is reachable and writes again
 * within a bound, and a harmless fault reboots nothing. Once the fault is undone, the pair is ready for the next one
 * without a command. Lost writes are violations of S6, which the world checks.
 */
import type { Millis } from '#src/base/ports.ts';
import { times } from '#src/conditions/format.ts';
import { Violation } from '#test/simulator/rules/invariants.ts';
import { type Outcome, outcomeOf } from '#test/simulator/scenario/run.ts';
import type { Observed } from './client.ts';
import type { Wiring } from './config.ts';
import { createPair, MAX_BOOT_MS, type Pair } from './pair.ts';

/** The worst that may happen to a guest. */
export interface Limit {
  /** The longest time without an acknowledged write. */
  readonly gap: Millis;
  /** How often the guest may boot. `true` means once. */
  readonly boots?: true | number;
  /** Whether the guest must run on the other host before the fault is undone. */
  readonly moves?: true;
}

/** A fault or a routine operation that affects one host, and its expected result. */
export interface Trial {
  readonly name: string;
  /** The wiring without which the expected result does not apply. */
  readonly needs?: Partial<Wiring>;
  inject(pair: Pair, node: number): unknown;
  undo?(pair: Pair, node: number): unknown;
  /** The limits for the guests of that host, and for the other guests. */
  readonly own: Limit;
  readonly others: Limit;
  /** The hosts that may lose power, once, or how often each of them may. By default, none may. */
  readonly off?: 'own' | 'both' | { readonly own: number; readonly others: number };
}

/** A live migration pauses a guest for less than this. */
export const UNAFFECTED: Limit = { gap: 1_000 };

/** This exceeds the timeouts of DRBD's handler and of the BMC timer, either of which can cause late damage. */
const FAULT_MS: Millis = 75_000;
const RECOVERY_MS: Millis = MAX_BOOT_MS + 120_000;
/** A fence that was requested during the fault would be executed within this time of the recovery. */
const AFTERMATH_MS: Millis = 20_000;

export async function runTrial(trial: Trial, wiring: Wiring, node: number, seed: number): Promise<Outcome> {
  const pair = createPair({ ...wiring, ...trial.needs }, seed);
  const { world } = pair;
  return outcomeOf(world, async () => {
    const client = await pair.start();
    const check = (isInjected: boolean): void => {
      const problems = [
        ...world.hosts.flatMap(({ id, name, losses }) => {
          return losses > allowedLosses(trial, id === node) ? `${name} has lost power ${times(losses)}` : [];
        }),
        ...client.guests().flatMap((guest) => {
          const limit = guest.home === node ? trial.own : trial.others;
          return guestProblem(guest, limit, isInjected) ?? [];
        }),
      ];
      if (problems.length > 0) throw new Violation('L4', world.now, problems.join('; '));
    };
    world.report(`${trial.name}: ${world.host(node).name}`);
    await trial.inject(pair, node);
    await pair.run(FAULT_MS);
    check(true);
    world.report(`${trial.name}: undone`);
    await trial.undo?.(pair, node);
    await pair.until('"Failover ready"', pair.isReady, RECOVERY_MS);
    await pair.run(AFTERMATH_MS);
    check(false);
  });
}

function allowedLosses({ off }: Trial, isOwn: boolean): number {
  if (typeof off === 'object') return isOwn ? off.own : off.others;
  return Number(off === 'both' || (off === 'own' && isOwn));
}

function guestProblem(
  { service, home, gap, boots, servedBy }: Observed,
  limit: Limit,
  isInjected: boolean,
): string | undefined {
  if (boots > Number(limit.boots ?? 0)) return `${service} has booted ${times(boots)}`;
  if (gap > limit.gap)
    return `${service} acknowledged no write for ${(gap / 1_000).toFixed(1)} s (limit: ${limit.gap / 1_000} s)`;
  if (servedBy === undefined) return `${service} does not acknowledge writes`;
  return isInjected && limit.moves && servedBy === home ? `${service} has not left its host` : undefined;
}
