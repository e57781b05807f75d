/** The `ocf` type: runs any OCF resource agent, using the same calling convention as Pacemaker. */
import { attribute } from '#src/agents/mapped/attribute-kinds.ts';
import { parseDuration } from '#src/base/duration.ts';
import type { CommandOutcome, Millis } from '#src/base/ports.ts';
import { descendants, readTree } from '#src/base/xml/tree.ts';
import { type Distribution, installCommand, readDistribution } from '#src/conditions/packages.ts';
import type {
  Agent,
  AgentTiming,
  AttributeSpec,
  MonitorResult,
  Operation,
  OperationResult,
  Unable,
} from '#src/config/agent.ts';
import { type Attributes, lastLine } from './attributes.ts';
import { agentEnvironment } from './environment.ts';
import { instanceName } from './instance.ts';
import { ocfDiskUses } from './ocf-disks.ts';
import { reviewPacemakerUse } from './ocf-pacemaker.ts';
import { explainOutcome, resultOf } from './outcome-messages.ts';

const OCF_ROOT = '/usr/lib/ocf';
/** The default of HA_RSCTMP, which agents use under Pacemaker. */
const PACEMAKER_SCRATCH = '/run/resource-agents';
const METADATA_TIMEOUT_MS = 10_000;

const TIMING: AgentTiming = {
  startTimeout: 60_000,
  stopTimeout: 60_000,
  monitors: [{ depth: 0, interval: 10_000, timeout: 20_000 }],
};

const ATTRIBUTES: readonly AttributeSpec[] = [
  attribute('agent'),
  attribute('type'),
  attribute('provider', { default: 'heartbeat' }),
  attribute('class', { default: 'ocf' }),
  attribute('ocf_instance'),
];

const NOT_INSTALLED = 5;
const NOT_RUNNING = 7;
const RUNNING_PROMOTED = 8;
const FAILED_PROMOTED = 9;
const DEGRADED = 190;
const DEGRADED_PROMOTED = 191;

const UNABLE: readonly Unable[] = [2, 4, 5, 6];

const MEANINGS: Readonly<Record<number, string>> = {
  1: 'failed',
  2: 'invalid parameter',
  3: 'action not implemented',
  4: 'insufficient privileges',
  5: 'a required program, file or device is missing',
  6: 'not configured',
  7: 'not running',
  8: 'running promoted',
  9: 'failed while promoted',
};

const REASON = 'ocf-exit-reason:';

const DEFAULT_INTERVAL_MS = 10_000;
const DEFAULT_TIMEOUT_MS = 20_000;

/** `root` contains resource.d. Each agent's metadata is cached for the lifetime of the daemon. */
export function createOcfAgent(root: string = OCF_ROOT): Agent {
  const timings = new Map<string, Promise<AgentTiming | undefined>>();
  return {
    type: 'ocf',
    attributes: ATTRIBUTES,
    openAttributes: true,
    disks: ({ attributes }) => ocfDiskUses(attributes),
    review: reviewPacemakerUse,
    timing: TIMING,
    start: (operation) => perform(root, operation, 'start'),
    stop: (operation) => perform(root, operation, 'stop'),
    monitor: async (operation, depth) => {
      const call = await callAgent(root, operation, 'monitor', depth);
      const result = monitorResult(call.agent, call.outcome, operation);
      const missing = call.outcome.kind === 'not-started' ? await findMissing(root, operation) : undefined;
      return missing === undefined ? result : { ...result, reason: missing, notInstalled: true };
    },
    timingOf: async (operation) => {
      const located = locate(root, operation);
      if (typeof located === 'string') return TIMING;
      const timing = timings.getOrInsertComputed(located.path, () => readTiming(root, operation));
      const known = await timing;
      // A failure is not cached, because the agent may have hung or may still be being installed.
      if (known === undefined) timings.delete(located.path);
      return known ?? TIMING;
    },
  };
}

async function perform(
  root: string,
  operation: Operation,
  action: 'start' | 'stop',
): Promise<OperationResult> {
  const { agent, outcome } = await callAgent(root, operation, action, 0);
  const result = operationResult(agent, outcome, operation.timeout);
  const missing = outcome.kind === 'not-started' ? await findMissing(root, operation) : undefined;
  return result.ok || missing === undefined ? result : { ...result, reason: missing, unable: 5 };
}

interface Located {
  readonly provider: string;
  readonly agent: string;
  readonly path: string;
}

/** Returns the agent's file, or an error message. Names cannot escape the agent directory. */
function locate(root: string, operation: Operation): Located | string {
  const { attributes } = operation.resource;
  const parts = (attributes['agent'] ?? attributes['type'] ?? '').split(':');
  const agent = parts.at(-1) ?? '';
  const provider = parts.at(-2) ?? attributes['provider'] ?? 'heartbeat';
  if (agent === '') return 'attribute "agent" is missing (for example, agent="IPaddr2")';
  if (
    parts.length > 3 ||
    (parts.length === 3 && parts[0] !== 'ocf') ||
    (attributes['class'] ?? 'ocf') !== 'ocf'
  ) {
    return `only OCF agents (ocf:PROVIDER:AGENT) are supported, not ${parts.join(':')}`;
  }
  for (const name of [provider, agent]) {
    if (!/^[A-Za-z0-9_][A-Za-z0-9_.-]*$/.test(name))
      return `"${name}" is not a valid OCF agent or provider name`;
  }
  return { provider, agent, path: `${root}/resource.d/${provider}/${agent}` };
}

type Action = 'start' | 'stop' | 'monitor' | 'meta-data';

async function callAgent(
  root: string,
  operation: Operation,
  action: Action,
  depth: number,
  timeout: Millis = operation.timeout,
): Promise<{ agent: string; outcome: CommandOutcome }> {
  const located = locate(root, operation);
  if (typeof located === 'string') return { agent: 'ocf', outcome: { kind: 'not-started', reason: located } };
  const { commands, files } = operation.ports;
  const scratch =
    'ocf_instance' in operation.resource.attributes ? PACEMAKER_SCRATCH : `${operation.runDirectory}/ocf`;
  await files.makeDirectory(scratch, 0o755).catch((error: unknown) => {
    // Many agents do not need the directory, and the rest report the error themselves.
    operation.log.warn({ reason: String(error) }, 'cannot create the state directory for OCF agents');
  });
  const outcome = await commands.run(
    {
      file: located.path,
      args: [action],
      env: ocfEnvironment(root, operation, located, { action, depth, timeout, scratch }),
      timeout,
      started: operation.started,
    },
    // Several operations share one metadata call, so canceling one of them must not abort it.
    action === 'meta-data' ? undefined : operation.cancel,
  );
  return { agent: `ocf:${located.provider}:${located.agent} ${action}`, outcome };
}

/** OCF RA API 1.1, with the meta variables of Pacemaker that agents read. */
function ocfEnvironment(
  root: string,
  operation: Operation,
  located: Located,
  call: {
    readonly action: Action;
    readonly depth: number;
    readonly timeout: Millis;
    readonly scratch: string;
  },
): Readonly<Record<string, string>> {
  const parameters = Object.entries(operation.resource.attributes)
    .filter(([name]) => !ATTRIBUTES.some((own) => own.name === name))
    .map(([name, value]) => [`OCF_RESKEY_${name.replace(/^param_/, '')}`, value]);
  const inDoubt = call.action !== 'monitor' || operation.probe === true;
  return {
    ...agentEnvironment(operation),
    HOME: '/root',
    ...Object.fromEntries(parameters),
    OCF_ROOT: root,
    OCF_RA_VERSION_MAJOR: '1',
    OCF_RA_VERSION_MINOR: '1',
    OCF_RESOURCE_TYPE: located.agent,
    OCF_RESOURCE_PROVIDER: located.provider,
    OCF_RESOURCE_INSTANCE:
      operation.resource.attributes['ocf_instance'] ??
      instanceName(operation.service, operation.resource.name),
    ...(call.depth > 0 ? { OCF_CHECK_LEVEL: String(call.depth) } : {}),
    OCF_RESKEY_CRM_meta_timeout: String(Math.round(call.timeout)),
    // Agents treat a monitor with interval 0 as a probe, and then report a missing file as "stopped".
    OCF_RESKEY_CRM_meta_interval: inDoubt ? '0' : '10000',
    OCF_RESKEY_crm_feature_set: '3.0.0',
    HA_RSCTMP: call.scratch,
  };
}

async function readTiming(root: string, operation: Operation): Promise<AgentTiming | undefined> {
  const { outcome } = await callAgent(root, operation, 'meta-data', 0, METADATA_TIMEOUT_MS);
  return outcome.kind === 'exited' && outcome.code === 0
    ? timingFromMetadata(outcome.stdout, TIMING)
    : undefined;
}

/** Returns an error message if the agent is known to be missing on this host. */
async function findMissing(root: string, operation: Operation): Promise<string | undefined> {
  const located = locate(root, operation);
  if (typeof located === 'string') return undefined;
  const { provider, agent, path } = located;
  if ((await operation.ports.files.stat(path).catch(() => 'unclear')) !== undefined) return undefined;
  const origin = originOf(provider, path, await readDistribution(operation.ports.files));
  return `OCF agent ${provider}:${agent} is not installed on this host: ${origin}`;
}

/** Explains how to install a missing agent. */
export function originOf(provider: string, path: string, distribution: Distribution): string {
  return provider === 'heartbeat'
    ? installCommand(distribution, 'resource-agents')
    : `install it in ${path.slice(0, path.lastIndexOf('/'))}`;
}

// The exit codes below are defined in OCF RA API 1.1, section "Exit status codes".

/** For start and stop: only exit code 0 is a success. */
function operationResult(agent: string, outcome: CommandOutcome, timeout: Millis): OperationResult {
  const result = resultOf(outcome, () => explain(agent, outcome, timeout));
  const unable = outcome.kind === 'exited' ? UNABLE.find((code) => code === outcome.code) : undefined;
  return result.ok || unable === undefined ? result : { ...result, unable };
}

/** A monitor that gave no verdict (killed, timed out, not started, unable to check) leaves the state unknown. */
function monitorResult(
  agent: string,
  outcome: CommandOutcome,
  { timeout, periodic }: Operation,
): MonitorResult {
  const reason = explain(agent, outcome, timeout);
  if (outcome.kind !== 'exited') return { status: 'unknown', reason };
  switch (outcome.code) {
    case 0:
    case RUNNING_PROMOTED:
      return { status: 'running', reason: '' };
    case NOT_RUNNING:
      return { status: 'not-running', reason: exitReason(outcome.stderr) };
    case 1:
    case FAILED_PROMOTED:
      return { status: 'failed', reason };
    case DEGRADED:
    case DEGRADED_PROMOTED:
      return { status: 'degraded', reason: exitReason(outcome.stderr) || 'degraded' };
    case NOT_INSTALLED:
      return { status: 'unknown', reason, notInstalled: true };
    default: {
      // Many agents report a failure with the exit code of another program, such as 3 from an init script.
      const isFailure = periodic === true && !UNABLE.some((code) => code === outcome.code);
      return { status: isFailure ? 'failed' : 'unknown', reason };
    }
  }
}

function explain(agent: string, outcome: CommandOutcome, timeout: Millis): string {
  return explainOutcome(agent, outcome, timeout, ({ code, stderr }) => {
    const meaning = MEANINGS[code];
    const message = exitReason(stderr);
    const both = message && meaning ? `: ${meaning}` : '';
    return `${agent}: ${message || meaning || 'no reason given'} (exit code ${code}${both})`;
  });
}

/** The agent's last `ocf-exit-reason:`, else the last line of its standard error. */
function exitReason(stderr: string): string {
  const reason = stderr
    .split('\n')
    .findLast((line) => line.startsWith(REASON) && line.length > REASON.length);
  return lastLine(reason === undefined ? stderr : reason.slice(REASON.length));
}

/**
 * Leniently parses the timing from an agent's `meta-data` output (OCF RA API 1.1). Returns undefined for invalid
 * metadata. Depths above 0 get the interval 0, which disables them unless configured, because they may be expensive or
 * write to the disk.
 */
export function timingFromMetadata(xml: string, fallback: AgentTiming): AgentTiming | undefined {
  const root = readTree(xml);
  if (root?.name !== 'resource-agent') return undefined;
  const actions = descendants(root, 'action').map(({ attributes }) => attributes);
  const timeout = (name: string, otherwise: Millis): Millis =>
    time(actions.find((action) => action['name'] === name)?.['timeout']) || otherwise;
  const monitors = actions
    .filter((action) => (action['name'] === 'monitor' || action['name'] === 'status') && !forPromoted(action))
    .map((action) => {
      const depth = Math.max(0, Number.parseInt(action['depth'] ?? '0', 10) || 0);
      const interval = depth > 0 ? 0 : time(action['interval']) || DEFAULT_INTERVAL_MS;
      return { depth, interval, timeout: time(action['timeout']) || DEFAULT_TIMEOUT_MS };
    });
  const known = monitors.filter(
    (monitor, at) => monitors.findIndex(({ depth }) => depth === monitor.depth) === at,
  );
  return {
    startTimeout: timeout('start', fallback.startTimeout),
    stopTimeout: timeout('stop', fallback.stopTimeout),
    monitors: known.some(({ depth }) => depth === 0) ? known : [...fallback.monitors, ...known],
  };
}

/** Monitors for the promoted role have their own interval, and this type never promotes resources. */
function forPromoted(action: Attributes): boolean {
  return action['role'] === 'Master' || action['role'] === 'Promoted';
}

/** Returns 0 for a missing or invalid duration. */
function time(text: string | undefined): Millis {
  return text === undefined ? 0 : (parseDuration(text.trim(), 'rgmanager') ?? 0);
}
