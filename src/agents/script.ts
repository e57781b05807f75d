/** The `script` type: an LSB-style init script that accepts start, stop and status. */
import type { CommandOutcome } from '#src/base/ports.ts';
import type {
  Agent,
  AgentTiming,
  AttributeSpec,
  MonitorResult,
  Operation,
  OperationResult,
} from '#src/config/agent.ts';
import { runProgram } from './environment.ts';
import { instanceName } from './instance.ts';
import { attribute, NAME, SERVICE_NAME } from './mapped/attribute-kinds.ts';
import { catchHostError, explainOutcome, failed, resultOf } from './outcome-messages.ts';
import { removeShutdownOrdering, stopAfterPicket } from './shutdown-order.ts';
import { callSystemctl } from './systemctl.ts';
import { permitStart, revokePermit, updatePermit } from './unit-permit.ts';

const TIMING: AgentTiming = {
  startTimeout: 120_000,
  stopTimeout: 120_000,
  monitors: [{ depth: 0, interval: 30_000, timeout: 30_000 }],
};

const NOT_INSTALLED = 5;

const ATTRIBUTES: readonly AttributeSpec[] = [
  NAME,
  attribute('file', { type: 'path', required: true, unique: true }),
  SERVICE_NAME,
];

export function createScriptAgent(): Agent {
  return {
    type: 'script',
    primary: 'name',
    attributes: ATTRIBUTES,
    openAttributes: false,
    timing: TIMING,
    start: (operation) => catchHostError(() => start(operation)),
    stop: (operation) => catchHostError(() => stop(operation)),
    unitOf,
    async monitor(operation) {
      const result = await monitor(operation);
      const unit = unitOf(operation.resource);
      if (unit !== undefined) await updatePermit(operation, unit, result);
      return result;
    },
  };
}

async function start(operation: Operation): Promise<OperationResult> {
  const { files } = operation.ports;
  const begun = (await files.stat(markOf(operation))) !== undefined;
  await files.makeDirectory(`${operation.runDirectory}/script`, 0o755);
  // The marker file shows a later stop that the resource may be running, even if the script has been deleted by then.
  await files.writeDurably(markOf(operation), new TextEncoder().encode(`${fileOf(operation)}\n`));
  const unit = unitOf(operation.resource);
  if (unit !== undefined) await permitStart(operation, unit);
  const outcome = await call(operation, 'start');
  const result = resultOf(outcome, () => reasonOf(operation, 'start', outcome));
  if (outcome.kind === 'not-started' && !begun) await files.remove(markOf(operation));
  if (result.ok) await keepUnit(operation);
  return withRefusal(result, outcome);
}

/**
 * Marks the result as a refusal if the script could not be executed, because it then has done nothing. An exit code
 * cannot prove that, because any line of the script may produce it.
 */
function withRefusal(result: OperationResult, outcome: CommandOutcome): OperationResult {
  return result.ok || outcome.kind !== 'not-started' ? result : { ...result, unable: NOT_INSTALLED };
}

async function stop(operation: Operation): Promise<OperationResult> {
  const { files } = operation.ports;
  const unit = unitOf(operation.resource);
  if (unit !== undefined) await revokePermit(operation, unit);
  const file = await files.stat(fileOf(operation));
  if (file === undefined) {
    const begun = (await files.stat(markOf(operation))) !== undefined;
    if (!begun) return { ok: true };
    return failed(`cannot stop the resource because ${fileOf(operation)} no longer exists`);
  }
  if (unit !== undefined) await removeShutdownOrdering(operation, unit);
  const outcome = await call(operation, 'stop');
  const result = resultOf(outcome, () => reasonOf(operation, 'stop', outcome));
  if (result.ok) await files.remove(markOf(operation));
  return withRefusal(result, outcome);
}

/** Exit codes of status: LSB 5.0, "Init Script Actions". */
async function monitor(operation: Operation): Promise<MonitorResult> {
  const outcome = await call(operation, 'status');
  const reason = reasonOf(operation, 'status', outcome);
  if (outcome.kind !== 'exited') return { status: 'unknown', reason, ...(await missing(operation, outcome)) };
  switch (outcome.code) {
    case 0:
      return { status: 'running', reason: '' };
    case 3:
      return { status: 'not-running', reason: '' };
    default:
      // Codes 1 and 2 mean that the program died and left a PID or lock file. Many scripts use others for "not
      // running".
      return { status: 'failed', reason };
  }
}

async function missing(
  operation: Operation,
  outcome: CommandOutcome,
): Promise<{ readonly notInstalled?: true }> {
  if (outcome.kind !== 'not-started') return {};
  const file = await operation.ports.files.stat(fileOf(operation)).catch(() => 'unclear');
  return file === undefined ? { notInstalled: true } : {};
}

function call(operation: Operation, action: 'start' | 'stop' | 'status'): Promise<CommandOutcome> {
  const { name } = operation.resource;
  return runProgram(operation, fileOf(operation), [action], {
    HOME: '/root',
    // Variables that scripts written for rgmanager read.
    OCF_RESKEY_name: name,
    OCF_RESKEY_file: fileOf(operation),
    OCF_RESKEY_service_name: operation.service.slice(operation.service.indexOf(':') + 1),
    OCF_RESOURCE_TYPE: 'script',
    OCF_RESOURCE_INSTANCE: `script:${name}`,
  });
}

function reasonOf(operation: Operation, action: string, outcome: CommandOutcome): string {
  return explainOutcome(`${fileOf(operation)} ${action}`, outcome, operation.timeout);
}

function fileOf({ resource }: Pick<Operation, 'resource'>): string {
  return resource.attributes['file']?.trim() ?? '';
}

async function keepUnit(operation: Operation): Promise<void> {
  const unit = unitOf(operation.resource);
  if (unit === undefined) return;
  const active = await callSystemctl(operation, ['is-active', '--quiet', '--', unit]);
  if (active.kind === 'exited' && active.code === 0) await stopAfterPicket(operation, unit);
}

/** systemd runs a distribution's init script, or its replacement, as a unit of the same name. */
function unitOf(resource: Operation['resource']): string | undefined {
  const [, name] = /^\/etc\/(?:rc\.d\/)?init\.d\/([\w@:.-]+)$/.exec(fileOf({ resource })) ?? [];
  return name && `${name.replace(/\.sh$/, '')}.service`;
}

function markOf({ runDirectory, service, resource }: Operation): string {
  return `${runDirectory}/script/${instanceName(service, resource.name)}`;
}
