/**
 * Additions of shared volume groups to the OCF agent LVM-activate, which only uses lvmlockd: that runs before the first group is
 * activated here, and has given all its locks back after the last one.
 */
import { runProgram } from '#src/agents/environment.ts';
import type { CommandOutcome } from '#src/host/ports.ts';
import type { Agent, Operation, OperationResult } from '../agent.ts';
import { explainOutcome } from '../outcome-messages.ts';
import { callSystemctl, systemctlReason } from '../systemctl.ts';
import { groupOf } from './volumes.ts';

const LOCKSPACES = '/sys/kernel/dlm';
/** The lockspace of all volume groups; each has one of its own besides. */
const GLOBAL = 'lvm_global';

/** The same agent for groups whose locks Picket leads, with lvmlockd around them. */
export function withLvmlockd(agent: Agent): Agent {
  return {
    ...agent,
    async start(operation) {
      const why = await begin(operation);
      return why === undefined ? agent.start(operation) : { ok: false, reason: why, timedOut: false };
    },
    async stop(operation) {
      const result = await agent.stop(operation);
      return result.ok ? end(operation) : result;
    },
  };
}

async function begin(operation: Operation): Promise<string | undefined> {
  const outcome = await callSystemctl(operation, ['start', 'lvmlockd.service']);
  if (outcome.kind === 'exited' && outcome.code === 0) return giveLocks(operation);
  if (outcome.kind === 'cancelled') return 'cancelled';
  const reason = systemctlReason(outcome, operation.timeout);
  return `lvmlockd does not start: ${reason}; on Debian it is in the package lvm2-lockd`;
}

/**
 * Makes a volume group of one host one of lvmlockd, which only now can give locks. A group that another host claims (system id) is
 * refused by LVM. The result says why there are none; undefined also when nobody can tell: the agent does, then.
 */
async function giveLocks(operation: Operation): Promise<string | undefined> {
  const { timeout, resource } = operation;
  const group = groupOf(resource.attributes, resource.name);
  const run = (file: string, ...args: readonly string[]): Promise<CommandOutcome> =>
    runProgram({ ...operation, timeout: timeout / 3 }, file, args);
  const hasNone = async (): Promise<boolean> => {
    const outcome = await run('vgs', '--noheadings', '-o', 'vg_lock_type', '--', group);
    return outcome.kind === 'exited' && outcome.code === 0 && /^(none)?$/.test(outcome.stdout.trim());
  };
  if (!(await hasNone())) return undefined;
  const given = await run('vgchange', '--lock-type', 'dlm', '--', group);
  // Its exit code tells nothing: 0 when lvmlockd refused, another one when another node was faster.
  if (!(await hasNone())) return undefined;
  const why = explainOutcome('vgchange', given, timeout / 3);
  return `volume group "${group}" has no locks, and can't be given any: ${why}; its volumes must be active on no host: vgchange --activate n ${group}`;
}

/** lvmlockd keeps the lockspace of all groups, and a node that has one can't leave the cluster. */
async function end(operation: Operation): Promise<OperationResult> {
  const { ports } = operation;
  const left = (await ports.files.list(LOCKSPACES).catch(() => [])).filter((name) => name.startsWith('lvm_'));
  if (left.length !== 1 || left[0] !== GLOBAL) return { ok: true };
  // What fails here is tried again by the next stop; until then the node says what keeps it.
  await runProgram(operation, 'lvmlockctl', ['--stop-lockspaces']);
  return { ok: true };
}
