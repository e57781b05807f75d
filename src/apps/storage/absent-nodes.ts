/** What a command that creates a disk or a guest adds to its plan while a node is fenced or has left. */
import type { GuestAddCommand } from '#src/api/types/guest-commands.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { type Cluster, type Node, namesOf } from './node.ts';
import type { Plan, Step } from './plan.ts';

/** The absent nodes that a failover domain allows. */
export function absentNodes(
  { absent = [], config }: Cluster,
  domain: string | undefined,
): readonly NodeConfig[] {
  const found = config.domains.find(({ name }) => name.toLowerCase() === domain?.toLowerCase());
  return absent.filter(
    ({ id }) => found?.restricted !== true || found.members.some(({ node }) => node === id),
  );
}

/** The field with which `guests.add` accepts that these nodes cannot run the guest yet. */
export function withoutAbsent({ absent = [] }: Cluster): Pick<GuestAddCommand, 'without'> {
  return absent.length === 0 ? {} : { without: absent.map(({ name }) => name) };
}

export function rebuildCommand(node: string): string {
  return `picket node rebuild ${node}`;
}

/** Adds the warning about the single copy, and the replication after each node's return. `subject` is like `the guest web0`. */
export function withAbsentNodes(
  cluster: Cluster,
  domain: string | undefined,
  subject: string,
  plan: Plan,
): Plan {
  const absent = absentNodes(cluster, domain);
  if (absent.length === 0 || plan.steps.length === 0) return plan;
  const names = namesOf(absent);
  const scheduled = new Set<string>();
  // These steps come first, so that a disk of an interrupted command is replicated too.
  const steps = absent.map(
    ({ name }): Step => ({
      text: `Schedule the replication to ${name} for its return`,
      async run(report) {
        const problem = await schedule(cluster.local, name);
        if (problem === undefined) scheduled.add(name);
        else report(`Cannot schedule it: ${problem}`);
      },
    }),
  );
  const warning = `${names} ${absent.length === 1 ? 'is' : 'are'} offline. On DRBD, ${subject} has only one copy until it has been replicated there.`;
  return {
    ...plan,
    steps: [...steps, ...plan.steps],
    warnings: [warning, ...(plan.warnings ?? [])],
    result() {
      const result = plan.result();
      const next = absent.map(({ name }) =>
        scheduled.has(name)
          ? `It will be replicated when ${name} has rejoined. If ${cluster.local.name} reboots before that, run: ${rebuildCommand(name)}`
          : `When ${name} has rejoined, run: ${rebuildCommand(name)}`,
      );
      return {
        ...result,
        message: [result.message, ...next].join('\n'),
        missingOn: absent.map(({ name }) => name),
      };
    },
  };
}

/** Returns the reason if that has failed, which must not prevent a recovery. */
async function schedule(local: Node, node: string): Promise<string | undefined> {
  const { code, stderr } = await local.attempt([
    'systemd-run',
    `--unit=picket-rebuild-${node.replaceAll(/[^\w.-]/g, '_')}.service`,
    `--description=Replicate new disks to ${node} when it has rejoined`,
    '--collect',
    '--property=Restart=on-failure',
    '--property=RestartSec=300',
    // The command exits with 2 if the node has been removed from the cluster.
    '--property=RestartPreventExitStatus=2',
    ...['picket', 'node', 'rebuild', node, '--pending', '--yes'],
  ]);
  // The unit of an earlier command covers this disk too.
  if (code === 0 || /already (exists|loaded)/.test(stderr)) return undefined;
  return stderr.trim().split('\n')[0] || `systemd-run exited with ${code}`;
}
