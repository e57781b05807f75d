/** Records the calls to the DRBD tools on lab hosts, with their start and end times. */
import { readFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import type { Lab } from '#test/lab/lab.ts';

export interface ToolCall {
  /** The command without the resource and options, such as `drbdadm primary`. */
  readonly what: string;
  /** In ms since 1970, with a resolution of 10 ms. */
  readonly begin: number;
  /** Undefined while it runs. */
  readonly end: number | undefined;
  readonly failed: boolean;
}

const FILE = '/run/drbd-calls';

/** Instruments the DRBD tools. Call it before the first boot. The tools read /proc/uptime, which is their cheapest clock. */
export async function noteCalls(lab: Lab): Promise<void> {
  const note = `sub note {
  open(my $clock, '<', '/proc/uptime'); my ($now) = split ' ', <$clock>;
  open(my $file, '>>', '${FILE}'); syswrite($file, join(' ', $now, $$, $_[0], $0 =~ m{([^/]*)$}, @ARGV) . "\\n");
}
note('begin'); END { note($? ? 'failed' : 'done') }
`;
  for (const name of ['drbdadm', 'drbdsetup']) {
    const path = `${lab.directory}/drbd-tools/${name}`;
    const text = await readFile(path, 'utf8');
    await writeFile(
      path,
      text.replace('\n', () => `\n${note}`),
    );
  }
}

/** Returns the calls in the host's current boot that began at or after `since`, in ms since 1970. */
export async function callsOf(lab: Lab, node: string, since: number): Promise<readonly ToolCall[]> {
  const booted = Date.now() - 1_000 * Number(readFileSync('/proc/uptime', 'utf8').split(' ')[0]);
  const text = await readFile(await lab.inside(node, FILE), 'utf8').catch(() => '');
  const calls = new Map<string, ToolCall>();
  for (const line of text.split('\n').slice(0, -1)) {
    const [now, pid = '', phase, ...args] = line.split(' ');
    const at = booted + 1_000 * Number(now);
    const [tool, command] = args.filter((arg) => !arg.startsWith('-'));
    const begun = calls.get(pid);
    if (phase === 'begin')
      calls.set(pid, { what: `${tool} ${command}`, begin: at, end: undefined, failed: false });
    else if (begun !== undefined) calls.set(pid, { ...begun, end: at, failed: phase === 'failed' });
  }
  return [...calls.values()].filter(({ begin }) => begin >= since);
}
