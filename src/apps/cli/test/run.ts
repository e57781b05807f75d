/**
 * `picket test start|stop|status`: runs the resource agents on this host, without a daemon. It is used to test a
 * service before adding it to the cluster, and for manual cleanup.
 */
import { agents } from '#src/agents/registry.ts';
import type { ControlClient } from '#src/api/client.ts';
import { ControlError, isControlError } from '#src/api/client-error.ts';
import { errorMessage, type Files, type Log } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { isSameHost, isSameNode } from '#src/config/node-names.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { redactingAgents } from '#src/config/secrets/redacting-agents.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import type { LocalEvent } from '#src/resources/node/local-types.ts';
import { createResourceRunner } from '#src/resources/node/resource-runner.ts';
import { monitorResource, startTree, stopTree } from '#src/resources/node/tree-runner.ts';
import { readHostname } from '../shared/hostname.ts';
import { CliError } from '../shared/run.ts';
import { print, printError, printJson } from '../shared/terminal.ts';
import { activeConfigFile, findService, readTestFile } from './file.ts';
import type { TestOperation } from './noop.ts';

export interface TestRunOptions {
  readonly json?: boolean;
  /** The agents' runtime directory. It defaults to the daemon's, so that the daemon finds what was started here. */
  readonly run?: string;
  /** The node name to pass to the agents. */
  readonly node?: string;
}

export const RUN_DIRECTORY = '/run/picket';

/**
 * Uses the active cluster.xml if no file is given. Returns exit code 0 on success, which for `status` means that all
 * resources are running.
 */
export async function testRun(
  op: TestOperation,
  given: string | undefined,
  wanted: string,
  options: TestRunOptions & { readonly client: ControlClient },
): Promise<number> {
  const files = createFiles();
  const path = given ?? (await activeConfigFile(options.client, files, wanted));
  const file = await readTestFile(files, path, true);
  const node = options.node ?? (await thisNode(files, file.nodes));
  const service = findService(file, wanted, path, node);
  if (op !== 'status') await refuseIfManaged(options.client, service, op);
  if (op === 'start') await refuseIfDiskInUse(options.client, service);
  if (op === 'start' && file.nodes.length > 1)
    printError(
      `warning: picketd does not supervise this start. Verify that ${service.id} is not running on another node`,
    );
  const bench = createBench({
    nodeName: node,
    clusterName: file.cluster,
    runDirectory: options.run ?? RUN_DIRECTORY,
    json: options.json === true,
  });
  return op === 'status' ? bench.status(service) : bench.change(op, service);
}

/**
 * Refuses a service that the local daemon manages, because the daemon would undo the change or start the service on
 * another node. The exception is stopping a service that is waiting for manual cleanup.
 */
async function refuseIfManaged(
  client: ControlClient,
  { id, instanceOf }: ServiceConfig,
  op: 'start' | 'stop',
): Promise<void> {
  const status = await client.status().catch((error: unknown) => {
    if (isControlError(error, 'no-daemon')) return undefined;
    const reason = errorMessage(error);
    throw new CliError(`nothing was done because picketd may be managing ${id}: ${reason}`);
  });
  const known = status?.services.find((service) => service.id === id || service.id === instanceOf);
  if (known === undefined) return;
  if (op === 'stop' && (known.state === 'failed' || known.state === 'error')) return;
  const where = known.owner === null ? known.state : `${known.state} on ${known.owner}`;
  throw new CliError(
    `nothing was done because picketd on this node manages ${id} (${where}). Use picket enable or disable ${id}`,
  );
}

/** A renamed copy of a managed service has the same disks. libvirt's hook checks those of a guest. */
async function refuseIfDiskInUse(client: ControlClient, service: ServiceConfig): Promise<void> {
  const disks = startOrder(service).flatMap(
    (resource) => agents.find(resource.type)?.disks?.(resource) ?? [],
  );
  if (disks.length === 0) return;
  const verdict = await client.guests.claimDisks(service.id, disks).catch((error: unknown) => {
    // The daemon is not running, or is too old to check disks.
    if (error instanceof ControlError && !['gone', 'timeout'].includes(error.kind)) return undefined;
    throw error;
  });
  if (verdict?.allowed === false) throw new CliError(verdict.message);
}

export type Probe = Awaited<ReturnType<typeof monitorResource>> & { readonly resource: string };

export function isRunning({ status }: Probe): boolean {
  return status === 'running' || status === 'degraded';
}

export function probeText({ resource, status, reason }: Probe): string {
  return `${resource}: ${status.replace('-', ' ')}${reason && ` (${reason})`}`;
}

interface Bench {
  probe(service: ServiceConfig): Promise<readonly Probe[]>;
  change(op: 'start' | 'stop', service: ServiceConfig): Promise<number>;
  status(service: ServiceConfig): Promise<number>;
}

export function createBench(options: {
  readonly nodeName: string;
  readonly clusterName: string;
  readonly runDirectory: string;
  readonly json: boolean;
}): Bench {
  const { json } = options;
  const clock = createClock();
  const ports = { clock, commands: createCommands(), files: createFiles() };
  const runner = createResourceRunner({
    ...options,
    registry: redactingAgents(agents, createRedactor()),
    ports,
    log: warnings,
  });
  const events: LocalEvent[] = [];
  const reported = (event: LocalEvent): void => {
    events.push(event);
    if (event.type !== 'resource' || json) return;
    if (event.phase === 'begin') print(oneLine(`[${event.op}] ${event.resource}`));
    else if (event.phase === 'failed') printError(oneLine(`${event.resource}: ${event.reason}`));
  };
  const deps = { clock, runner, reported };

  async function probe(
    service: ServiceConfig,
    cancel: AbortSignal,
    each: (result: Probe) => void,
  ): Promise<readonly Probe[]> {
    const probes: Probe[] = [];
    for (const resource of startOrder(service)) {
      const result = {
        ...(await monitorResource(deps, service.id, resource, cancel, { probe: true })),
        resource: resource.id,
      };
      probes.push(result);
      each(result);
    }
    return probes;
  }

  return {
    change: async (op, service) => {
      const cancel = interruptible();
      const work = { service: service.id, mark: 'test', cancel, started: () => {} };
      const result = await (op === 'start' ? startTree : stopTree)(deps, service, work);
      const steps = events.filter((event) => event.type === 'resource' && event.phase !== 'begin');
      const document = { ...result, ...(!result.ok && { stopNeeded: true }), service: service.id, op, steps };
      if (json) return printJson(document, result.ok);
      if (!result.ok) {
        const reason = cancel.aborted ? 'was interrupted' : `failed: ${result.reason}`;
        throw new CliError(
          `${op} of ${service.id} ${reason}; ${op === 'start' ? 'the resources that were started are still running' : 'the service may still be running'}`,
        );
      }
      print(`${service.id}: ${op === 'start' ? 'started' : 'stopped'}`);
      return 0;
    },
    probe: (service) => probe(service, new AbortController().signal, () => {}),
    status: async (service) => {
      const probes = await probe(service, interruptible(), (result) => {
        if (!json) print(oneLine(`[status] ${probeText(result)}`));
      });
      const ok = probes.every(isRunning);
      if (json) printJson({ ok, service: service.id, op: 'status', resources: probes });
      return ok ? 0 : 1;
    },
  };
}

/** Ctrl-C terminates the running agent and aborts the operation. */
function interruptible(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => controller.abort());
  return controller.signal;
}

/** The node name in the file that matches the host name, with or without its domain. */
export async function thisNode(files: Files, nodes: readonly string[]): Promise<string> {
  const host = await readHostname(files);
  const named = nodes.find((name) => name === host) ?? nodes.find((name) => isSameNode(name, host));
  return named ?? nodes.find((name) => isSameHost(name, host)) ?? host;
}

export const warnings: Log = {
  debug: () => {},
  info: () => {},
  warn: (fields, message) => printError(oneLine(`warning: ${message} (${String(fields['reason'] ?? '')})`)),
  error: (fields, message) => printError(oneLine(`error: ${message} (${String(fields['reason'] ?? '')})`)),
  child: () => warnings,
};
