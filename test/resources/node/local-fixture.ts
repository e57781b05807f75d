/** A test bed for local services, with real agents, real programs and a temporary directory. */
import { createOcfAgent } from '#src/agents/ocf.ts';
import { createProcessAgent } from '#src/agents/process.ts';
import { createRegistry } from '#src/agents/registry.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import type { ActionOverride, ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { createLocalServices } from '#src/resources/node/local-services.ts';
import type { LocalDeps, LocalEvent, LocalServices, TreeResult } from '#src/resources/node/local-types.ts';
import { type Fixture, makeFixture, ports } from '#test/agents/fixture.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { until } from '#test/host/until.ts';
import { service } from '#test/resources/service-samples.ts';

export interface LocalFixture extends Fixture {
  readonly events: readonly LocalEvent[];
  /** Creates a daemon's local services. A second call simulates the daemon after a crash. */
  daemon(services: readonly ServiceConfig[], deps?: Partial<LocalDeps>): LocalServices;
  /** A `process` resource that appends to `order` when it starts and when it exits. */
  traced(name: string, ...children: readonly ResourceConfig[]): ResourceConfig;
  failures(): readonly LocalEvent[];
  /** Closes all daemons too. */
  clearAll(): Promise<void>;
}

/** The callbacks of a node that has no cluster. */
export const STANDALONE = {
  earlier: async () => undefined,
  mayRestartResources: () => true,
  mayRepeatStart: () => true,
  previousOwner: () => undefined,
  migrates: () => false,
  migrationEnded: () => false,
  isUnmanaged: () => false,
  isGraceful: () => false,
  isEvacuating: () => false,
  force: () => new AbortController().signal,
  hasDeadline: () => false,
  awaitsShutdown: () => false,
  isOutdated: () => false,
  forcedOff: () => {},
  runsElsewhere: () => false,
  recordedHere: () => undefined,
  forbidsPrerequisites: () => undefined,
  prerequisitesChanged: () => {},
  maxParallel: () => 8,
  needsReset: () => {},
} satisfies Partial<LocalDeps>;

export function makeLocalFixture(): LocalFixture {
  const fixture = makeFixture();
  const events: LocalEvent[] = [];
  const daemons: LocalServices[] = [];
  return {
    ...fixture,
    events,
    daemon: (services, deps = {}) => {
      const daemon = createLocalServices({
        ...STANDALONE,
        registry: newRegistry(),
        ports,
        log: SILENT,
        services,
        nodeName: 'node1',
        clusterName: 'lab',
        runDirectory: fixture.path('run'),
        journalDirectory: fixture.directory,
        bootId: 'a'.repeat(32),
        reported: (event) => events.push(event),
        ...deps,
      });
      daemons.push(daemon);
      return daemon;
    },
    traced: (name, ...children) => {
      const [order, ready] = [fixture.path('order'), fixture.path('ready')];
      const command = `trap 'echo -${name} >> ${order}; exit 0' TERM; echo +${name} >> ${order}; : > ${ready}.$$; while :; do sleep 0.02; done`;
      // The check looks for the current process, because after a restart `order` already contains its name.
      const record = `${fixture.path('run/process')}/service.\${PICKET_SERVICE#service:}.${name}.stat`;
      const check = `read -r pid rest < ${record} && test -e ${ready}.$pid`;
      return { ...program(name, { command, check }), children };
    },
    failures: () => events.filter(({ type }) => type === 'failed'),
    clearAll: async () => {
      await Promise.all(daemons.map((daemon) => daemon.close()));
      await until('the end of all orders', () => daemons.every((daemon) => daemon.idle()));
      fixture.clear();
    },
  };
}

/** Agents without any state from an earlier daemon. */
export function newRegistry(): AgentRegistry {
  return createRegistry([createProcessAgent(), createOcfAgent()]);
}

export function program(
  name: string,
  attributes: Record<string, string> = {},
  actions: readonly ActionOverride[] = [],
): ResourceConfig {
  return {
    ...RESOURCE_DEFAULTS,
    type: 'process',
    name,
    id: `process:${name}`,
    attributes: { command: 'exec sleep 1000', ...attributes },
    actions,
  };
}

export function web(...resources: readonly ResourceConfig[]): ServiceConfig {
  return service({ resources });
}

export function every(interval: number): readonly ActionOverride[] {
  return [{ name: 'status', depth: '*', interval, timeout: undefined }];
}

/** Returns the reason for a failure, and fails the test on success. */
export function reasonOf(result: TreeResult): string {
  if (result.ok) throw new Error('it was a success');
  return result.reason;
}
