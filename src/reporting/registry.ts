/** The implementation of each part in cluster/reporter/contract.ts. */

import type { PartName } from '#src/cluster/reporter/contract.ts';
import { createAlertMonitor } from './alerts/monitor.ts';
import { createNotifier } from './alerts/notifier.ts';
import { createBackupTracker } from './backups/tracker.ts';
import { createDiagnostics } from './diagnostics/part.ts';
import { createGuestCommands } from './guests/commands.ts';
import { createHardwareWatch } from './hardware/part.ts';
import { createIoWatch } from './io/part.ts';
import { createLinkChecks } from './links/part.ts';
import { renderMetrics } from './metrics/render.ts';
import { createMigrationChecks } from './migrations/part.ts';
import { createNetworkProbes } from './networks/part.ts';
import type { Part, PartContext } from './part.ts';
import { createReadinessWatch } from './readiness/watch.ts';
import { createResyncQueue } from './resyncs/part.ts';
import { createStatus } from './status/part.ts';
import { createWhy } from './status/why.ts';
import { createTrials } from './trials/part.ts';
import { createVerification } from './verify/part.ts';
import { createWebLinks } from './web/links.ts';

export const REGISTRY: { readonly [Name in PartName]: (context: PartContext) => Part<Name> } = {
  status: createStatus,
  why: createWhy,
  metrics: (context) => ({ methods: { render: () => renderMetrics(context) } }),
  notifications: (context) =>
    createNotifier({
      ...context,
      nodeName: context.nodeName(context.self),
      conditions: () => context.status().conditions ?? [],
    }),
  host: ({ checkHost, checkRequirements, config }) => ({
    methods: {
      problems: async (what) => checkHost?.(what, config().services) ?? [],
      unmet: async (extra, next = config()) =>
        checkRequirements?.(next, extra) ?? { unmet: [], unfinished: [] },
    },
  }),
  hardware: createHardwareWatch,
  links: createLinkChecks,
  trials: createTrials,
  migrations: createMigrationChecks,
  guests: createGuestCommands,
  io: createIoWatch,
  verify: createVerification,
  resyncs: createResyncQueue,
  networks: createNetworkProbes,
  readiness: createReadinessWatch,
  alerts: createAlertMonitor,
  diagnostics: createDiagnostics,
  backups: createBackupTracker,
  web: createWebLinks,
};
