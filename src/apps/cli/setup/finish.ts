/** Carries a plan out on all hosts: the files, their check, the test of the fence devices, the start. */

import type { FencePath } from '#src/api/types/commands.ts';
import { CLUSTER_FILE, KEY_FILE } from '#src/apps/setup/cluster-files.ts';
import { PATH_LINE } from '#src/apps/setup/look.ts';
import { type Placed, placeFiles } from '#src/apps/setup/place-files.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import { listed } from '#src/conditions/words.ts';
import { oneLine } from '#src/config/harmless.ts';
import { HostError, type Millis } from '#src/host/ports.ts';
import type { SetupHost } from './hosts.ts';
import type { Plan } from './plan.ts';

/** What became of one host. */
export interface HostOutcome {
  readonly node: string;
  /** By path; empty for a host that was not reached. */
  readonly files: Readonly<Record<string, Placed>>;
  /** What a person has to see to; empty when all is well. */
  readonly problems: readonly string[];
}

const CHECK_WITHIN: Millis = 60_000;
const TEST_WITHIN: Millis = 300_000;
const START_WITHIN: Millis = 120_000;

/** Puts the files on the host, and has its own picket check them. */
export async function equip(host: SetupHost, { files }: Plan, picket: string): Promise<HostOutcome> {
  const { name: node, shell, reach, look } = host;
  if (shell === undefined) return { node, files: {}, problems: [byHand(node, reach ?? node, files)] };
  try {
    const placed = await placeFiles(shell, files);
    const others = [...placed].filter(([, how]) => how === 'other').map(([path]) => path);
    const problems = others.length > 0 ? [otherFiles(node, reach, others)] : [];
    if (look?.picket === 'missing' && reach !== undefined)
      problems.push(`Picket is not installed on ${node}: docs/install.md`);
    else if (others.length === 0) {
      const { code, stdout } = await shell.run(`${PATH_LINE}${picket} check 2>&1`, CHECK_WITHIN);
      const said = stdout
        .split('\n')
        .filter((line) => /: (?:error|warning): |^(?:error|warning): /.test(line));
      problems.push(...said, ...(code !== 0 && said.length === 0 ? [stdout.trim()] : []));
    }
    return { node, files: Object.fromEntries(placed), problems };
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    return {
      node,
      files: {},
      problems: [`${node}: ${error.message}; the same command goes on where this one ended`],
    };
  }
}

/** The commands for a host that root can't log in to from here. */
function byHand(node: string, reach: string, files: Plan['files']): string {
  const paths = files.map(({ path }) => path);
  const target = `root@${reach.includes(':') ? `[${reach}]` : reach}`;
  const steps: readonly Pick<Step, 'command'>[] = [
    { command: ['ssh', `root@${reach}`, 'install', '-d', '-m', '700', '/etc/picket'] },
    { command: ['scp', '-p', ...paths, `${target}:/etc/picket/`] },
  ];
  return `${node} has no files yet, as root can't log in there by ssh. As soon as that works, run picket init again, or type:
${steps.map((step) => `  ${commandLine(step)}`).join('\n')}
Any other way will do that leaves them to root alone.`;
}

function otherFiles(node: string, reach: string | undefined, paths: readonly string[]): string {
  const what = `${node} has another ${listed(paths)}, which was left as it is`;
  if (paths.includes(KEY_FILE))
    return `${what}: with different keys nodes refuse each other. Keep one key: ${commandLine({ command: ['scp', '-p', KEY_FILE, `root@${reach ?? node}:${KEY_FILE}`] })}`;
  if (paths.includes(CLUSTER_FILE)) return `${what}: picket config push puts one in force on all nodes`;
  return `${what}: remove it if it is of no use any more, then run picket init again`;
}

/**
 * Tries the devices of each node from all others; from here where no other host can be asked. Nothing is switched. Never
 * rejects for a host that does not answer.
 */
export async function testFences({ config, hosts }: Plan, picket: string): Promise<readonly FencePath[]> {
  const able = hosts.filter(({ shell, look }) => shell !== undefined && look?.picket !== 'missing');
  const here = hosts.filter(({ reach }) => reach === undefined);
  const found = new Map<string, FencePath>();
  for (const { name, fence } of config.nodes) {
    if (!fence.some(({ devices }) => devices.length > 0)) continue;
    const others = able.filter((host) => host.name !== name);
    for (const host of others.length > 0 ? others : here)
      for (const path of await testFrom(host, name, picket))
        found.set(`${path.from} ${path.method}/${path.device}`, path);
  }
  return [...found.values()];
}

async function testFrom(host: SetupHost, node: string, picket: string): Promise<readonly FencePath[]> {
  const program = host.reach === undefined ? picket : 'picket';
  const failed = (result: string): readonly FencePath[] => [
    {
      device: '',
      method: '',
      from: host.name,
      ok: false,
      result: `${node}: ${result}`,
      right: 'unseen',
      belongs: 'unseen',
      ms: null,
    },
  ];
  try {
    const words = commandLine({ command: ['fence', node, '--test', '--json'] });
    const { stdout } = (await host.shell?.run(
      `${PATH_LINE}${program} ${words} 2>/dev/null`,
      TEST_WITHIN,
    )) ?? { stdout: '' };
    const answer = JSON.parse(stdout) as {
      readonly paths?: readonly FencePath[];
      readonly message?: string;
      readonly error?: string;
    };
    return answer.paths !== undefined && answer.paths.length > 0
      ? answer.paths
      : failed(answer.message ?? answer.error ?? 'no answer');
  } catch (error) {
    return failed(error instanceof HostError ? error.message : 'no answer');
  }
}

/** Starts picketd there, now and at each boot. Resolves with the reason when that failed. */
export async function start({ name, shell }: SetupHost): Promise<string | undefined> {
  if (shell === undefined) return `${name}: systemctl enable --now picket has to be typed there`;
  try {
    const { code, stdout } = await shell.run(`${PATH_LINE}systemctl enable --now picket 2>&1`, START_WITHIN);
    return code === 0 ? undefined : `${name}: ${oneLine(stdout.trim())}`;
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    return `${name}: ${error.message}`;
  }
}
