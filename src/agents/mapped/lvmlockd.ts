/**
 * Extends the OCF agent LVM-activate, which uses lvmlockd but does not manage it. lvmlockd is started before the first
 * shared volume group is activated, and releases all its locks after the last one is deactivated.
 */
import { runProgram } from '#src/agents/environment.ts';
import { type CommandOutcome, type Millis, pause } from '#src/base/ports.ts';
import type { Agent, Operation, OperationResult } from '#src/config/agent.ts';
import { isInstanceOn } from '#src/config/services/instances.ts';
import { explainOutcome } from '../outcome-messages.ts';
import { callSystemctl, systemctlReason } from '../systemctl.ts';
import { groupOf } from './volumes.ts';

const LOCKSPACES = '/sys/kernel/dlm';
/** The global lockspace. Each volume group also has its own. */
const GLOBAL = 'lvm_global';
/** The tag that the storage commands put on a volume while they write it. */
const INCOMPLETE = 'picket_incomplete';
/** A storage command closes its volume within seconds of a shutdown. */
const RELEASE_MS: Millis = 15_000;
const RETRY_MS: Millis = 500;

/** Wraps the agent to manage lvmlockd, for volume groups under Picket's DLM control. */
export function withLvmlockd(agent: Agent): Agent {
  return {
    ...agent,
    async start(operation) {
      const why = await begin(operation);
      return why === undefined ? agent.start(operation) : { ok: false, reason: why, timedOut: false };
    },
    async stop(operation) {
      const { service, nodeName, ports, timeout } = operation;
      const deadline = ports.clock.now() + timeout;
      // The stop of a single guest must not disturb a storage command.
      if (isInstanceOn(service, nodeName)) await releaseIncomplete(operation);
      const result = await agent.stop({ ...operation, timeout: Math.max(1, deadline - ports.clock.now()) });
      return result.ok ? end(operation) : result;
    },
  };
}

async function begin(operation: Operation): Promise<string | undefined> {
  const outcome = await callSystemctl(operation, ['start', 'lvmlockd.service']);
  if (outcome.kind === 'exited' && outcome.code === 0) return enableLocking(operation);
  if (outcome.kind === 'cancelled') return 'canceled';
  const reason = systemctlReason(outcome, operation.timeout);
  return `cannot start lvmlockd: ${reason}; it is provided by the lvm2-lockd package`;
}

/**
 * Converts a local volume group to a shared one, which requires a running lvmlockd. LVM refuses if another host owns
 * the group (system ID). Returns the reason for a failure. If the lock type is unreadable, the agent reports the error.
 */
async function enableLocking(operation: Operation): Promise<string | undefined> {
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
  // The exit code is unreliable: 0 if lvmlockd refused, and nonzero if another node converted the group first.
  if (!(await hasNone())) return undefined;
  const why = explainOutcome('vgchange', given, timeout / 3);
  return `cannot enable locking for volume group "${group}": ${why}. Deactivate its volumes on all hosts with vgchange --activate n ${group}`;
}

/** No service owns the volume of an interrupted storage command. It would keep the lockspace and the device below in use. */
async function releaseIncomplete(operation: Operation): Promise<void> {
  const { resource, ports, cancel } = operation;
  const group = groupOf(resource.attributes, resource.name);
  const timeout = Math.min(RELEASE_MS, operation.timeout / 4);
  const end = ports.clock.now() + timeout;
  const run = (file: string, ...args: readonly string[]): Promise<CommandOutcome> =>
    runProgram({ ...operation, timeout }, file, args);
  const listing = await run(
    'lvs',
    '--noheadings',
    '-o',
    'lv_name,lv_tags',
    '-S',
    'lv_active=active',
    '--',
    group,
  );
  const volumes = (listing.kind === 'exited' ? listing.stdout.split('\n') : []).flatMap((line) => {
    const [name, ...tags] = line.trim().split(/[\s,]+/);
    return tags.includes(INCOMPLETE) ? `${group}/${name}` : [];
  });
  while (volumes.length > 0) {
    const outcome = await run('lvchange', '--activate', 'n', '--', ...volumes);
    if (outcome.kind !== 'exited' || outcome.code === 0 || ports.clock.now() >= end) return;
    await pause(ports.clock, RETRY_MS, cancel);
  }
}

/** Releases the global lockspace if it is the last one. lvmlockd would keep it, and the node could then not leave. */
async function end(operation: Operation): Promise<OperationResult> {
  const { ports } = operation;
  const left = (await ports.files.list(LOCKSPACES).catch(() => [])).filter((name) => name.startsWith('lvm_'));
  if (left.length !== 1 || left[0] !== GLOBAL) return { ok: true };
  // The next stop retries after a failure. Until then, the node reports the lockspace that blocks it.
  await runProgram(operation, 'lvmlockctl', ['--stop-lockspaces']);
  return { ok: true };
}
