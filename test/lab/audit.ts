/** Safety violations that a missed deadline may hide in any cluster of real daemons (../deadline.ts). */

/** Node.js or V8 aborted, or a supervisor of the lab saw picketd exit with anything but 0, 1 or SIGKILL. */
const ABORTED =
  /^(?:FATAL ERROR|# Fatal|Node\.js v\d)|picketd ended with (?!(?:0|1|137)$)|(?:Segmentation fault|Aborted) .*picketd/;

interface LogLine {
  readonly stack?: unknown;
  readonly level?: unknown;
  readonly incarnation?: { readonly boot?: string };
  readonly event?: string;
  readonly node?: string;
  readonly service?: string;
}

/** Finds crashes and starts before the fence in the output of the daemon on `host`. */
export function auditLog(host: string, output: string): readonly string[] {
  const findings: string[] = [];
  const lost = new Set<string>();
  const owners = new Map<string, string>();
  let boot: string | undefined;
  for (const text of output.split('\n')) {
    const { level, stack, incarnation, event = '', node = '', service = '' } = parse(text);
    if (ABORTED.test(text) || (level === 'error' && stack !== undefined))
      findings.push(`picketd crashed on ${host}: ${text.slice(0, 300)}`);
    // While the host was down, other nodes may have fenced or admitted a lost node, which this log does not show.
    if (incarnation?.boot !== undefined && incarnation.boot !== boot) {
      boot = incarnation.boot;
      lost.clear();
    }
    if (event === 'node.lost') lost.add(node);
    if (event === 'node.fenced' || event === 'node.joined') lost.delete(node);
    if (event === 'service.stopped') owners.delete(service);
    if (event !== 'service.starting' && event !== 'service.started') continue;
    const owner = owners.get(service) ?? node;
    if (owner !== node && lost.has(owner))
      findings.push(`${service} was started on ${node} before ${owner} was fenced`);
    owners.set(service, node);
  }
  return findings;
}

function parse(text: string): LogLine {
  try {
    return (JSON.parse(text) as LogLine | null) ?? {};
  } catch {
    return {};
  }
}

/** Finds crashes in the journal of picket.service. Its lines have no fields to verify the order of a takeover, so any lost node counts too. */
export function auditJournal(journal: string): readonly string[] {
  return journal.split('\n').filter((line) => /code=dumped|status=70\/|\[node\.lost\]$/.test(line));
}

type PowerLog = readonly { readonly at: number; readonly what: string }[];

/** Finds a moment at which every host had been powered off, given the power log of each. */
export function auditPower(logs: readonly PowerLog[]): readonly string[] {
  const isOff = (log: PowerLog, time: number): boolean =>
    log.findLast(({ at }) => at <= time)?.what === 'off';
  const allOff = logs.flat().some(({ at }) => logs.every((log) => isOff(log, at)));
  return logs.length > 1 && allOff ? ['all hosts were off at the same time'] : [];
}
