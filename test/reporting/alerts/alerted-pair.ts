/** The reference pair with an alert program, which can deliver only while its host reaches the router. */
import type { Millis } from '#src/base/ports.ts';
import type { Alert } from '#src/reporting/alerts/alert.ts';
import { EPOCH_MS } from '#src/sim/host.ts';
import type { Program } from '#src/sim/processes.ts';
import { HTTP_PROGRAM } from '#test/simulator/daemon.ts';
import type { Wiring } from '#test/simulator/pair/config.ts';
import { createPair, type Pair } from '#test/simulator/pair/pair.ts';

export const MINUTE: Millis = 60_000;
export const PROGRAM = '<alert program="/bin/page"/>';

export interface AlertedPair extends Pair {
  readonly alerts: readonly Alert[];
  /** The names of the nodes that have sent a ping, in order. */
  readonly pings: string[];
  /** The nodes on which the program fails. */
  readonly broken: Set<number>;
  /** One line for each alert, to explain a failed assertion. */
  transcript(): string;
  untilCleared(within?: Millis): Promise<void>;
}

export async function startAlertedPair(wiring: Wiring, seed: number, xml = PROGRAM): Promise<AlertedPair> {
  const alerts: Alert[] = [];
  const broken = new Set<number>();
  const pings: string[] = [];
  const isOnline = (node: number): boolean => pair.lan.forwards(`host${node}`) && pair.lan.forwards('router');
  const request =
    (node: number): Program =>
    ({ exit }) => {
      if (isOnline(node)) pings.push(`node${node}`);
      exit(isOnline(node) ? 0 : 1);
    };
  const page =
    (node: number): Program =>
    ({ command, exit }) => {
      const works = !broken.has(node) && isOnline(node);
      if (works) alerts.push(JSON.parse(String(command.input)) as Alert);
      exit(works ? 0 : 1);
    };
  const pair: Pair = createPair(wiring, seed, {
    xml,
    programs: (node) =>
      new Map([
        ['/bin/page', page(node)],
        [HTTP_PROGRAM, request(node)],
      ]),
  });
  await pair.start();
  const line = ({ at, sender, phase, severity, title, problems }: Alert): string =>
    `${Math.round((at - EPOCH_MS) / 1_000)} s ${sender} ${phase} ${severity} [${problems.map(({ code }) => code)}] ${title}`;
  return {
    ...pair,
    alerts,
    pings,
    broken,
    transcript: () => alerts.map(line).join('\n'),
    untilCleared: (within = 10 * MINUTE) =>
      pair.until('the alert "cleared"', () => alerts.at(-1)?.phase === 'cleared', within),
  };
}
