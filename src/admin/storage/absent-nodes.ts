/** What a command that creates a disk or a guest adds to its plan while a node is fenced or has left. */
import type { GuestAddCommand } from '#src/api/types/guest-commands.ts';
import { oneLine } from '#src/base/safe-text.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { allowsNode, type Scope } from '#src/config/services/may-run.ts';
import { type Cluster, namesOf } from './node.ts';
import type { Plan, Step } from './plan.ts';

/** systemd would escape any other name, which the unit then could not find. */
const INSTANCE = /^[\w.-]+$/;

/** The absent nodes that the scope allows. */
export function absentNodes({ absent = [], config }: Cluster, scope: Scope): readonly NodeConfig[] {
  return absent.filter((node) => allowsNode(scope, config, node));
}

/** The field with which `guests.add` accepts that these nodes cannot run the guest yet. */
export function withoutAbsent({ absent = [] }: Cluster): Pick<GuestAddCommand, 'without'> {
  return absent.length === 0 ? {} : { without: absent.map(({ name }) => name) };
}

export function rebuildCommand(node: string): string {
  return `picket node rebuild ${node}`;
}

/** Adds the warning about the single copy, and the replication after each node's return. `subject` is like `the guest web0`. */
export function withAbsentNodes(cluster: Cluster, scope: Scope, subject: string, plan: Plan): Plan {
  const absent = absentNodes(cluster, scope);
  if (absent.length === 0 || plan.steps.length === 0) return plan;
  const names = namesOf(absent);
  const next = new Map(
    absent.map(({ name }) => [name, `When ${name} has rejoined, run: ${rebuildCommand(name)}`]),
  );
  // These steps come first, so that a disk of an interrupted command is replicated too.
  const steps = absent
    .filter(({ name }) => INSTANCE.test(name))
    .map(
      ({ name }): Step => ({
        text: `Schedule the replication to ${name} for its return`,
        async run(report) {
          const unit = `picket-rebuild@${name}.service`;
          const { code, stderr } = await cluster.local.attempt([
            'systemctl',
            'enable',
            '--now',
            '--no-block',
            unit,
          ]);
          // A failure must not prevent a recovery.
          if (code !== 0) report(`Cannot enable ${unit}: ${oneLine(stderr.trim())}`);
          else next.set(name, `It will be replicated automatically when ${name} has rejoined`);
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
      return {
        ...result,
        message: [result.message, ...next.values()].join('\n'),
        missingOn: absent.map(({ name }) => name),
      };
    },
  };
}
