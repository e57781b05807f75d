/**
 * The measured services, the anchor service, and the files that record their timestamps. All times are from this
 * machine's clock, in ms since 1970.
 */
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Victim of the failovers; the measured services prefer it. */
export const VICTIM = 'n2';
export const SURVIVOR = 'n1';

/**
 * Returns an <rm> with `count` services s1 .. sN on the victim. With `anchor`, the survivor runs a service that gives it
 * the higher fencing priority, so it fences without a delay.
 */
export function rmXml(directory: string, count: number, anchor: boolean): string {
  const script = writeStampScript(directory);
  const domain = (name: string, node: string, other: string): string =>
    `<failoverdomain name="${name}" ordered="1"><failoverdomainnode name="${node}" priority="1"/>` +
    `<failoverdomainnode name="${other}" priority="2"/></failoverdomain>`;
  const services = Array.from({ length: count }, (_, index) => {
    const name = `s${index + 1}`;
    return `    <service name="${name}" domain="on-victim" priority="1"><process name="${name}" command="${script} ${name}"/></service>`;
  });
  const first = `    <service name="anchor" domain="on-survivor" priority="${2 * count + 2}"><process name="anchor" command="${script} anchor"/></service>`;
  return `  <rm auto_failback="off">
    <failoverdomains>
      ${domain('on-victim', VICTIM, SURVIVOR)}
      ${domain('on-survivor', SURVIVOR, VICTIM)}
    </failoverdomains>
${anchor ? `${first}\n` : ''}${services.join('\n')}
  </rm>`;
}

/** The trivial start command: appends its time and its name to one file, then sleeps. */
function writeStampScript(directory: string): string {
  const script = join(directory, 'stamp-and-sleep');
  writeFileSync(
    script,
    `#!/bin/sh\necho "$(date +%s%N) $1" >>'${startFile(directory)}'\nexec sleep 1000000\n`,
  );
  chmodSync(script, 0o755);
  return script;
}

const startFile = (directory: string): string => join(directory, 'start.stamps');
const agentFile = (directory: string): string => join(directory, 'agent.stamps');

function lines(file: string): readonly string[] {
  try {
    return readFileSync(file, 'utf8').split('\n').slice(0, -1);
  } catch {
    return [];
  }
}

/** Time of the first start of each measured service at or after `since`. */
export function starts(directory: string, since: number): ReadonlyMap<string, number> {
  const found = new Map<string, number>();
  for (const line of lines(startFile(directory))) {
    const [nanos = '', name = ''] = line.split(' ');
    const at = Number(nanos) / 1e6;
    if (name !== 'anchor' && at >= since && !found.has(name)) found.set(name, at);
  }
  return found;
}

/** Returns a fence agent that wraps `command` and records the start and end time of each call. */
export function stampedAgent(command: string, directory: string): string {
  // Do as little as possible outside the two timestamps, because that time is attributed to Picket's overhead.
  return `#!/bin/sh
begin=$(date +%s%N)
input=$(cat)
printf '%s\\n' "$input" | ${command} "$@"
code=$?
case $input in
  *action=off*) action=off ;;
  *action=on*) action=on ;;
  *action=reboot*) action=reboot ;;
  *) action=status ;;
esac
echo "$begin $(date +%s%N) $action" >>'${agentFile(directory)}'
exit $code
`;
}

export interface AgentCall {
  readonly begin: number;
  readonly end: number;
  readonly action: string;
}

/** Finished calls of the agent that began at or after `since`. */
export function agentCalls(directory: string, since: number): readonly AgentCall[] {
  return lines(agentFile(directory))
    .map((line) => line.split(' '))
    .map(([begin, end, action = '']) => ({ begin: Number(begin) / 1e6, end: Number(end) / 1e6, action }))
    .filter(({ begin }) => begin >= since);
}
