/** Executes a plan on all hosts: copies and checks the files, tests the fence devices, starts Picket, and waits for it. */
import type { FencePath } from '#src/api/types/commands.ts';
import { HostError, type Millis } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { listed } from '#src/conditions/format.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import { CLUSTER_FILE, KEY_FILE } from './cluster-files.ts';
import type { SetupHost } from './hosts.ts';
import { PATH_LINE } from './inventory.ts';
import { type Placed, placeFiles } from './place-files.ts';
import type { Plan } from './plan.ts';

export interface HostOutcome {
  readonly node: string;
  /** The result for each path. Empty if the host was unreachable. */
  readonly files: Readonly<Record<string, Placed>>;
  /** Problems that require an operator. */
  readonly problems: readonly string[];
}

const CHECK_WITHIN: Millis = 60_000;
const TEST_WITHIN: Millis = 300_000;
const START_WITHIN: Millis = 120_000;

/** Copies the files to the host and runs `picket check` there. */
export async function equip(host: SetupHost, { files }: Plan, picket: string): Promise<HostOutcome> {
  const { name: node, shell, reach, inventory } = host;
  if (shell === undefined) return { node, files: {}, problems: [manualSteps(node, reach ?? node, files)] };
  try {
    const placed = await placeFiles(shell, files);
    const others = [...placed].filter(([, how]) => how === 'other').map(([path]) => path);
    const problems = others.length > 0 ? [otherFiles(node, reach, others)] : [];
    if (inventory?.picket === 'missing' && reach !== undefined)
      problems.push(`Picket is not installed on ${node}. See docs/install.md`);
    else if (others.length === 0) {
      const { code, stdout } = await shell.run(`${PATH_LINE}${picket} check 2>&1`, CHECK_WITHIN);
      const findings = stdout
        .split('\n')
        .filter((line) => /: (?:error|warning): |^(?:error|warning): /.test(line));
      problems.push(...findings, ...(code !== 0 && findings.length === 0 ? [stdout.trim()] : []));
    }
    return { node, files: Object.fromEntries(placed), problems };
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    return {
      node,
      files: {},
      problems: [`${node}: ${error.message}. Run the same command again to resume`],
    };
  }
}

/** Instructions for a host that does not accept an SSH login as root. */
function manualSteps(node: string, reach: string, files: Plan['files']): string {
  const paths = files.map(({ path }) => path);
  const target = `root@${reach.includes(':') ? `[${reach}]` : reach}`;
  const steps: readonly Pick<Step, 'command'>[] = [
    { command: ['ssh', `root@${reach}`, 'install', '-d', '-m', '700', '/etc/picket'] },
    { command: ['scp', '-p', ...paths, `${target}:/etc/picket/`] },
  ];
  return `The files were not copied to ${node} because the SSH login as root failed. Once it works, run picket init again, or run:
${steps.map((step) => `  ${commandLine(step)}`).join('\n')}
You can copy the files in any other way, as long as only root can read them.`;
}

function otherFiles(node: string, reach: string | undefined, paths: readonly string[]): string {
  const what = `${node} has a different ${listed(paths)}, which was not changed`;
  if (paths.includes(KEY_FILE))
    return `${what}. Nodes with different keys reject each other. To use this host's key, run: ${commandLine({ command: ['scp', '-p', KEY_FILE, `root@${reach ?? node}:${KEY_FILE}`] })}`;
  if (paths.includes(CLUSTER_FILE))
    return `${what}. Use picket config push to apply one version on all nodes`;
  return `${what}. If it is no longer needed, remove it and run picket init again`;
}

/**
 * Tests each node's fence devices from all other hosts, or from this host if no other is available. No node is fenced.
 * A host that does not respond is reported as a failed test.
 */
export async function testFences({ config, hosts }: Plan, picket: string): Promise<readonly FencePath[]> {
  const able = hosts.filter(({ shell, inventory }) => shell !== undefined && inventory?.picket !== 'missing');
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
    const args = commandLine({ command: ['fence', node, '--test', '--json'] });
    const reply = await host.shell?.run(`${PATH_LINE}${program} ${args} 2>/dev/null`, TEST_WITHIN);
    const answer = JSON.parse(reply?.stdout ?? '') as {
      readonly paths?: readonly FencePath[];
      readonly message?: string;
      readonly error?: string;
    };
    return answer.paths !== undefined && answer.paths.length > 0
      ? answer.paths
      : failed(answer.message ?? answer.error ?? 'no response');
  } catch (error) {
    return failed(error instanceof HostError ? error.message : 'no response');
  }
}

/** Enables and starts picketd on the host. Resolves with the reason if that fails. */
export async function start({ name, shell }: SetupHost): Promise<string | undefined> {
  if (shell === undefined) return `${name}: run systemctl enable --now picket on that host`;
  try {
    const { code, stdout } = await shell.run(`${PATH_LINE}systemctl enable --now picket 2>&1`, START_WITHIN);
    return code === 0 ? undefined : `${name}: ${oneLine(stdout.trim())}`;
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    return `${name}: ${error.message}`;
  }
}
