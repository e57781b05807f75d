/** The `ocf` type: any OCF resource agent (resource-agents, drbd-utils, one's own), called as Pacemaker calls it. */

import { SaxesParser } from 'saxes';
import { parseDuration } from '#src/config/duration.ts';
import type { CommandOutcome, Millis } from '#src/host/ports.ts';
import type {
  Agent,
  AgentTiming,
  AttributeSpec,
  MonitorResult,
  Operation,
  OperationResult,
  Unable,
} from './agent.ts';
import { lastLine } from './attributes.ts';
import { agentEnvironment } from './environment.ts';
import { instanceName } from './instance.ts';
import { explainOutcome, resultOf } from './outcome-messages.ts';

const OCF_ROOT = '/usr/lib/ocf';
const METADATA_TIMEOUT_MS = 10_000;

const TIMING: AgentTiming = {
  startTimeout: 60_000,
  stopTimeout: 60_000,
  monitors: [{ depth: 0, interval: 10_000, timeout: 20_000 }],
};

const ATTRIBUTES: readonly AttributeSpec[] = [
  attribute(
    'agent',
    'Name of the agent, e.g. IPaddr2; or with its provider, e.g. ocf:heartbeat:IPaddr2.',
    undefined,
  ),
  attribute('type', 'The same as agent.', undefined),
  attribute('provider', 'Folder of the agent below /usr/lib/ocf/resource.d.', 'heartbeat'),
  attribute('class', 'ocf; nothing else is known.', 'ocf'),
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
  2: 'an attribute is wrong',
  3: 'the agent does not know this action',
  4: 'not enough permissions',
  5: 'a program it needs is not installed',
  6: 'not configured',
  7: 'not running',
  8: 'running promoted',
  9: 'failed while promoted',
};

const REASON = 'ocf-exit-reason:';

type ActionAttributes = Readonly<Record<string, string>>;

const DEFAULT_INTERVAL_MS = 10_000;
const DEFAULT_TIMEOUT_MS = 20_000;

/** `root` holds resource.d. The agents' meta-data is read once per daemon. */
export function createOcfAgent(root: string = OCF_ROOT): Agent {
  const timings = new Map<string, Promise<AgentTiming | undefined>>();
  return {
    type: 'ocf',
    aliases: [],
    summary: 'Any OCF resource agent. All attributes but its own are passed on as OCF_RESKEY_name.',
    attributes: ATTRIBUTES,
    openAttributes: true,
    timing: TIMING,
    start: (operation) => perform(root, operation, 'start'),
    stop: (operation) => perform(root, operation, 'stop'),
    monitor: async (operation, depth) => {
      const call = await callAgent(root, operation, 'monitor', depth);
      const result = monitorResult(call.agent, call.outcome, operation.timeout);
      const missing = call.outcome.kind === 'not-started' ? await findMissing(root, operation) : undefined;
      return missing === undefined ? result : { ...result, reason: missing, notInstalled: true };
    },
    timingOf: async (operation) => {
      const located = locate(root, operation);
      if (typeof located === 'string') return TIMING;
      const timing = timings.get(located.path) ?? readTiming(root, operation);
      timings.set(located.path, timing);
      const known = await timing;
      // An agent that is being installed or hangs may tell the next time.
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

/** The agent's file, or in words why the attributes name none. Names can't lead out of the folder. */
function locate(root: string, operation: Operation): Located | string {
  const { attributes } = operation.resource;
  const parts = (attributes['agent'] ?? attributes['type'] ?? '').split(':');
  const agent = parts.at(-1) ?? '';
  const provider = parts.at(-2) ?? attributes['provider'] ?? 'heartbeat';
  if (agent === '') return 'the attribute agent is missing (e.g. agent="IPaddr2")';
  if (
    parts.length > 3 ||
    (parts.length === 3 && parts[0] !== 'ocf') ||
    (attributes['class'] ?? 'ocf') !== 'ocf'
  ) {
    return `only OCF agents can be called (ocf:PROVIDER:AGENT), not ${parts.join(':')}`;
  }
  for (const name of [provider, agent]) {
    if (!/^[A-Za-z0-9_][A-Za-z0-9_.-]*$/.test(name))
      return `"${name}" is no name of an OCF agent or provider`;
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
  const scratch = `${operation.runFolder}/ocf`;
  await files.makeFolder(scratch, 0o755).catch((error: unknown) => {
    // Many agents don't need the folder; those that do say so themselves.
    operation.log.warn({ reason: String(error) }, 'cannot make the folder for the state of OCF agents');
  });
  const outcome = await commands.run(
    {
      file: located.path,
      args: [action],
      env: ocfEnvironment(root, operation, located, { action, depth, timeout, scratch }),
      timeout,
      started: operation.started,
    },
    // All wait for the one reading of the meta-data, so one of them giving up doesn't end it.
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
    OCF_RESOURCE_INSTANCE: instanceName(operation.service, operation.resource.name),
    ...(call.depth > 0 ? { OCF_CHECK_LEVEL: String(call.depth) } : {}),
    OCF_RESKEY_CRM_meta_timeout: String(Math.round(call.timeout)),
    // Agents take a monitor with the interval 0 for a probe, and then a missing file for "stopped".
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

/** Says that the agent itself is not on this host; undefined when it is, or nobody can tell. */
async function findMissing(root: string, operation: Operation): Promise<string | undefined> {
  const located = locate(root, operation);
  if (typeof located === 'string') return undefined;
  const { provider, agent, path } = located;
  if ((await operation.ports.files.stat(path).catch(() => 'unclear')) !== undefined) return undefined;
  return `this host has no OCF agent ${provider}:${agent}: ${originOf(provider, path)}`;
}

/** How a missing agent gets onto a host. */
export function originOf(provider: string, path: string): string {
  return provider === 'heartbeat'
    ? 'apt-get install resource-agents'
    : `it belongs to ${path.slice(0, path.lastIndexOf('/'))}`;
}

function attribute(name: string, doc: string, fallback: string | undefined): AttributeSpec {
  return { name, type: 'string', required: false, default: fallback, unique: false, secret: false, doc };
}

// Turns what an OCF agent answered into results. Exit codes: OCF RA API 1.1, section "Exit status codes".

/** For start and stop: only exit code 0 is a success. */
function operationResult(agent: string, outcome: CommandOutcome, timeout: Millis): OperationResult {
  const result = resultOf(outcome, () => explain(agent, outcome, timeout));
  const unable = outcome.kind === 'exited' ? UNABLE.find((code) => code === outcome.code) : undefined;
  return result.ok || unable === undefined ? result : { ...result, unable };
}

/** A monitor that gave no verdict (killed, timed out, not started, no such action) leaves the state unknown. */
function monitorResult(agent: string, outcome: CommandOutcome, timeout: Millis): MonitorResult {
  const reason = explain(agent, outcome, timeout);
  if (outcome.kind !== 'exited') return { status: 'unknown', reason };
  switch (outcome.code) {
    case 0:
    case RUNNING_PROMOTED:
      return { status: 'running', reason: '' };
    case NOT_RUNNING:
      return { status: 'not-running', reason: said(outcome.stderr) };
    case 1:
    case FAILED_PROMOTED:
      return { status: 'failed', reason };
    case DEGRADED:
    case DEGRADED_PROMOTED:
      return { status: 'degraded', reason: said(outcome.stderr) || 'degraded' };
    case NOT_INSTALLED:
      return { status: 'unknown', reason, notInstalled: true };
    default:
      return { status: 'unknown', reason };
  }
}

function explain(agent: string, outcome: CommandOutcome, timeout: Millis): string {
  return explainOutcome(agent, outcome, timeout, ({ code, stderr }) => {
    const meaning = MEANINGS[code];
    const words = said(stderr);
    const both = words && meaning ? `: ${meaning}` : '';
    return `${agent}: ${words || meaning || 'no reason given'} (exit code ${code}${both})`;
  });
}

/** The agent's last `ocf-exit-reason:`, else the last line of its standard error. */
function said(stderr: string): string {
  const reason = stderr
    .split('\n')
    .findLast((line) => line.startsWith(REASON) && line.length > REASON.length);
  return lastLine(reason === undefined ? stderr : reason.slice(REASON.length));
}

/**
 * Timing that an OCF resource agent gives in its `meta-data`, read leniently. Format: OCF RA API 1.1. Undefined when the
 * text is no meta-data. The depths above 0 have the interval 0 (never by themselves): they may be costly or write to the
 * disk, so they run only when the configuration asks for them.
 */
export function timingFromMetadata(xml: string, fallback: AgentTiming): AgentTiming | undefined {
  const actions = actionsOf(xml);
  if (actions === undefined) return undefined;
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

/** Monitors of a promoted clone have another interval; Picket runs no promoted resources by way of this type. */
function forPromoted(action: ActionAttributes): boolean {
  return action['role'] === 'Master' || action['role'] === 'Promoted';
}

/** 0 when absent or no time. */
function time(text: string | undefined): Millis {
  return text === undefined ? 0 : (parseDuration(text.trim(), 'rgmanager') ?? 0);
}

function actionsOf(xml: string): readonly ActionAttributes[] | undefined {
  const actions: ActionAttributes[] = [];
  let isAgent = false;
  let broken = false;
  const parser = new SaxesParser();
  parser.on('error', () => {
    broken = true;
  });
  parser.on('opentag', (tag) => {
    if (tag.name === 'resource-agent') isAgent = true;
    if (tag.name === 'action') actions.push({ ...tag.attributes });
  });
  parser.write(xml).close();
  return isAgent && !broken ? actions : undefined;
}
