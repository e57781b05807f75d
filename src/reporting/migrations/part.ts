/** Predicts whether the guests on this node could migrate: the connections, the CPUs, the media and the devices. */
import { type Millis, pause, waitAtMost } from '#src/base/ports.ts';
import type { MigrationFault } from '#src/cluster/base/call-schemas.ts';
import { combined } from '#src/cluster/base/monitor.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { hostUri } from '#src/libvirt/host-uri.ts';
import { virshAt } from '#src/libvirt/virsh.ts';
import { configuredRoutes, testMigrationTarget } from '#src/preflight/guests/connection.ts';
import { libvirtUri } from '#src/preflight/guests/local-definition.ts';
import { inspectPaths } from '#src/preflight/paths.ts';
import { isSharedNetwork } from '#src/preflight/shared-network.ts';
import type { Part, PartContext } from '../part.ts';
import { createCpuWatch } from './cpu-watch.ts';
import { createLiveMedia } from './live-media.ts';
import { createMigrationWatch, type MigrationWatchDeps } from './migration-watch.ts';
import { createStreamPorts } from './stream-ports.ts';

/** A slow comparison must not cost a plan the results of the connection tests. */
const COMPARE_MS: Millis = 15_000;

const WITHOUT_LIBVIRT: Part<'migrations'>['methods'] = {
  predict: async () => [],
  reach: async () => [],
  retest() {},
  blockedPort: async () => undefined,
  'migration-port': () => ({ range: '' }),
  'check-migration': () => ({ faults: [], oneWay: [] }),
  'missing-paths': () => ({ missing: [] }),
};

export function createMigrationChecks(context: PartContext): Part<'migrations'> {
  const { probes } = context.ports;
  if (context.hasLibvirt !== true || probes === undefined) return { methods: WITHOUT_LIBVIRT };
  const { self, core, ports, clock, runDirectory } = context;
  const streams = createStreamPorts({ ...context, probes });
  const deps: MigrationWatchDeps = {
    ...context,
    redactor: async () => createRedactor(await core.secrets()).redact,
    streams,
    isShared: (host) => isSharedNetwork(ports, host),
    media: createLiveMedia(context),
    members: () => context.state.view?.members.map(({ id }) => id) ?? [],
    routes: async ({ attributes }, to, config) =>
      configuredRoutes(config, await hostUri(ports.files), attributes, to),
    connect: (uri) => testMigrationTarget(ports, uri),
  };
  const connections = createMigrationWatch(deps);
  const cpus = createCpuWatch({
    ...deps,
    notes: { runDirectory, ports },
    live: (guest) => context.state.guests.get(guest)?.live,
    candidates: connections.candidates,
    localUri: ({ attributes }) => libvirtUri(ports, attributes),
    virshAt: (uri) => virshAt(ports, uri),
  });

  async function deviceFaults(): Promise<readonly MigrationFault[]> {
    const moves = connections
      .candidates()
      .flatMap(({ service, to }) =>
        serviceEntry(context.ledger(), service)?.owner === self ? { service, to } : [],
      );
    return (await core.deviceObstacles(moves)).map(({ service, to, cause, fix }) => ({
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
    warnings() {
      const explained = cpus.faults().flatMap(({ services }) => services);
      return both
        .warnings()
        .filter((one) => !hasCode(one, 'migration.unproven') || !explained.includes(one.service ?? ''));
    },
    methods: {
      predict: connections.predict,
      reach: connections.reach,
      retest: connections.retest,
      async blockedPort(to, data) {
        const found = await streams.test(to, data, 'failed');
        return typeof found === 'object' ? `${found.cause}. To fix this, ${found.fix.text}` : undefined;
      },
      'migration-port': streams.answer,
      async 'check-migration'() {
        const [faults, devices] = await Promise.all([connections.refresh(), deviceFaults()]);
        await waitAtMost(clock, COMPARE_MS, cpus.refresh());
        // The core receives the warnings of the parts after a timer.
        await pause(clock, 1);
        return { faults: [...faults, ...cpus.faults(), ...devices], oneWay: cpus.oneWay() };
      },
      async 'missing-paths'({ paths }) {
        const seen = await inspectPaths(ports, paths);
        return { missing: paths.filter((path) => seen.get(path)?.is === 'missing') };
      },
    },
  };
}
