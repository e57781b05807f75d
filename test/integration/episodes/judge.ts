/** Checks an episode against the log of the services and the power logs of the hosts, without trusting Picket. */
import type { PowerEvent } from '#test/lab/lab.ts';
import { overlaps, type Run } from '../support/witnessed.ts';

export interface Evidence {
  readonly runs: readonly Run[];
  /** Lab.powerLog of each node, on the clock of the runs. */
  readonly power: ReadonlyMap<string, readonly PowerEvent[]>;
  /** When each node's BMC received a power-off command, on the clock of the runs. */
  readonly powerCommands: ReadonlyMap<string, readonly number[]>;
  /** The exit codes of each node's daemons. */
  readonly ends: ReadonlyMap<string, readonly number[]>;
}

/** Violations that must never occur, whatever the faults and however slow the machine is. */
export function judgeServices(evidence: Evidence): readonly string[] {
  return [...overlaps(evidence.runs), ...unprovenStarts(evidence)];
}

/** Violations that must not occur unless the machine stalls. */
export function judgeHosts(evidence: Evidence): readonly string[] {
  return [...duels(evidence), ...crashes(evidence)];
}

/** A normal exit, a start without any usable link, or SIGKILL. The daemon is restarted in each case. */
const GOOD_ENDS = [0, 1, 137];

function crashes({ ends }: Evidence): readonly string[] {
  return [...ends].flatMap(([node, codes]) =>
    codes.filter((code) => !GOOD_ENDS.includes(code)).map((code) => `picketd on ${node} exited with ${code}`),
  );
}

/** A service that was not stopped may start on another node only after its previous host has lost power. */
function unprovenStarts({ runs, power }: Evidence): readonly string[] {
  return runs.flatMap((later) =>
    runs
      .filter(
        (run) =>
          run.service === later.service && run.node !== later.node && !run.ended && run.from < later.from,
      )
      .filter((run) => {
        // A boot also proves that the previous copy is gone.
        const ends = (power.get(run.node) ?? []).filter(({ what }) => what !== 'crash');
        return !ends.some(({ at }) => at >= run.from && at <= later.from);
      })
      .map(
        (run) =>
          `${run.service} started on ${later.node} at ${later.from} before ${run.node}, where it ran until ${run.to}, was off`,
      ),
  );
}

/** One of two nodes must survive, so their power-off commands must never be in progress simultaneously. */
function duels({ power, powerCommands }: Evidence): readonly string[] {
  if (power.size !== 2) return [];
  const [first = [], second = []] = [...power].map(([node, events]) => {
    const offs = events.filter(({ what }) => what === 'off');
    return offs.flatMap(({ at }) => {
      const reported = powerCommands.get(node)?.findLast((command) => command <= at);
      const before = events.findLast((event) => event.at < at);
      // The node lost power for another reason.
      if (reported === undefined || (before !== undefined && before.at > reported)) return [];
      return [{ node, reported, at }];
    });
  });
  return first.flatMap((one) =>
    second
      .filter((other) => one.reported < other.at && other.reported < one.at)
      .map(
        (other) =>
          `${one.node} and ${other.node} fenced each other, at ${one.reported} and ${other.reported}`,
      ),
  );
}
