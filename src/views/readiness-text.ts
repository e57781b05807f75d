/** The wording of the failover readiness, which the reporter's events and all views share. */
import { capitalized } from '#src/conditions/advise.ts';
import { firstOf, listed } from '#src/conditions/format.ts';

interface Outcome {
  readonly node: string;
  readonly state: string;
  readonly down: readonly string[];
  readonly bound: readonly string[];
  readonly yielding?: readonly string[] | undefined;
  readonly causes: readonly { readonly kind?: string; readonly text: string; readonly startsAnyway?: true }[];
}

const MAX_SERVICES = 4;
const MAX_NODES = 3;
const IMPAIRMENTS: Readonly<Record<string, string>> = {
  network: 'without a network',
  'copies-differ': 'on a copy that may be damaged',
};

/** One line about the whole cluster. `isLabeled` is false below a title that already says that it is ready. */
export function readinessSummary(
  { state, nodes }: { readonly state: string; readonly nodes: readonly Outcome[] },
  isLabeled = true,
): string {
  const worst = nodes.filter((one) => one.state === state);
  if (state === 'not-ready') {
    const more = worst.length > MAX_NODES ? [`${worst.length - MAX_NODES} more nodes are affected`] : [];
    return [...worst.slice(0, MAX_NODES).map((one) => outcomeText(one, one.causes[0]?.text)), ...more].join(
      '. ',
    );
  }
  if (state === 'ready') {
    const bound = nodes.flatMap((one) => one.bound).length;
    const except =
      bound === 0
        ? ''
        : ` (${bound} node-bound ${bound === 1 ? 'service does' : 'services do'} not fail over)`;
    const yielding = [...new Set(nodes.flatMap((one) => one.yielding ?? []))];
    const price =
      yielding.length === 0 ? '' : `; ${firstOf(yielding, MAX_SERVICES)} would yield and stay stopped`;
    const text = `${nodes.length === 2 ? 'either' : 'any one'} node can fail${except}${price}`;
    return isLabeled ? `Failover ready: ${text}` : capitalized({ text, steps: [] }).text;
  }
  const [cause] = worst.flatMap(({ causes }) => causes);
  const text = `Failover readiness is ${state === 'checking' ? 'still being checked' : 'unknown'}`;
  return cause === undefined ? text : `${text}: ${cause.text}`;
}

/** `If n1 fails, vm:db0 and vm:ci stay down: n2 is 22 GiB short of memory`. */
export function outcomeText(
  { node, down, causes }: Pick<Outcome, 'node' | 'down' | 'causes'>,
  cause: string | undefined,
): string {
  const names = down.length > MAX_SERVICES ? firstOf(down, MAX_SERVICES - 1) : listed(down);
  const starts = causes.length > 0 && causes.every(({ startsAnyway }) => startsAnyway);
  const [stay, start] = down.length === 1 ? ['stays', 'starts'] : ['stay', 'start'];
  const how = IMPAIRMENTS[causes[0]?.kind ?? ''] ?? 'on an overcommitted host';
  const fate = starts ? `${start} ${how}` : `${stay} down`;
  const impact = down.length === 0 ? 'no service can be recovered' : `${names} ${fate}`;
  return `If ${node} fails, ${impact}${cause === undefined ? '' : `: ${cause}`}`;
}
