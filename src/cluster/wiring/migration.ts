/** Constructs the watches of the migration connections and the CPUs. */
import { type Millis, waitAtMost } from '#src/base/ports.ts';
import type { MigrationFault } from '#src/cluster/base/call-schemas.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Guard } from '#src/cluster/base/guard.ts';
import { combined } from '#src/cluster/base/monitor.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { type CpuWatch, createCpuWatch } from '#src/cluster/guests/cpu-watch.ts';
import { createLiveMedia, type GuestTexts } from '#src/cluster/guests/live-media.ts';
import {
  createMigrationWatch,
  type MigrationWatch,
  type MigrationWatchDeps,
} from '#src/cluster/guests/migration-watch.ts';
import { createStreamPorts, type StreamPorts } from '#src/cluster/health/stream-ports.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { deviceObstacles } from '#src/cluster/services/device-obstacles.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { hostUri } from '#src/libvirt/host-uri.ts';
import { virshAt } from '#src/libvirt/virsh.ts';
import { configuredRoutes, testMigrationTarget } from '#src/preflight/guests/connection.ts';
import { libvirtUri } from '#src/preflight/guests/local-definition.ts';

/** A slow comparison must not cost a plan the results of the connection tests. */
const COMPARE_MS: Millis = 15_000;

export interface Connections extends MigrationWatch, Pick<CpuWatch, 'oneWay'> {
  readonly streams: StreamPorts | undefined;
}

/** Undefined on a node without libvirt. */
export function wireMigrationWatch(
  context: NodeContext,
  { agents, ports, guestsDirectory, runDirectory, isSharedNetwork }: NodeDeps,
  redact: (text: string) => string,
  guard: Guard,
  texts: GuestTexts,
): Connections | undefined {
  if (guestsDirectory === undefined) return undefined;
  const streams = ports.probes && createStreamPorts({ ...context, ports, probes: ports.probes });
  const deps: MigrationWatchDeps = {
    ...context,
    agents,
    redact,
    streams,
    isShared: isSharedNetwork,
    guard,
    media: createLiveMedia(context, texts),
    members: () => context.membership().agreement.activeView?.members.map(({ id }) => id) ?? [],
    routes: async ({ attributes }, to, config) =>
      configuredRoutes(config, await hostUri(ports.files), attributes, to),
    connect: (uri) => testMigrationTarget(ports, uri),
  };
  const connections = createMigrationWatch(deps);
  const cpus = createCpuWatch({
    ...deps,
    notes: { runDirectory, ports },
    candidates: connections.candidates,
    localUri: ({ attributes }) => libvirtUri(ports, attributes),
    virshAt: (uri) => virshAt(ports, uri),
  });
  async function deviceFaults(): Promise<readonly MigrationFault[]> {
    const requests = connections
      .candidates()
      .filter(({ service }) => serviceEntry(context.ledger(), service)?.owner === context.self)
      .map(({ service, to }) => deviceObstacles(context, [service], [to]));
    return (await Promise.all(requests)).flat().map(({ service, to, cause, fix }) => ({
      to,
      services: [service],
      cause: `on ${context.nodeName(to)}, ${cause}`,
      fix: { text: fix, steps: [] },
      isConnected: true,
      isDevice: true,
    }));
  }
  const both = combined([connections, cpus]);
  return {
    ...both,
    candidates: connections.candidates,
    streams,
    predict: async (next) => guard(connections.predict, () => [])(next),
    reach: connections.reach,
    retest: connections.retest,
    warnings() {
      const explained = cpus.faults().flatMap(({ services }) => services);
      return both
        .warnings()
        .filter((one) => !hasCode(one, 'migration.unproven') || !explained.includes(one.service ?? ''));
    },
    oneWay: cpus.oneWay,
    async refresh() {
      const [faults, devices] = await Promise.all([connections.refresh(), deviceFaults()]);
      await waitAtMost(ports.clock, COMPARE_MS, cpus.refresh());
      return [...faults, ...cpus.faults(), ...devices];
    },
  };
}
