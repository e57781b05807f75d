/** Assigns a handler to each call in base/calls.ts. */

import { invoke } from '#src/api/operation.ts';
import type { ClusterControl } from '#src/api/operations.ts';
import { UnavailableError } from '#src/cluster/base/call-error.ts';
import type { CallHandlers } from '#src/cluster/base/calls.ts';
import { type CallsOf, PART_NAMES, PARTS, type PartName } from '#src/cluster/reporter/contract.ts';
import type { NodeParts } from './node-parts.ts';

export function callHandlers(control: ClusterControl, parts: NodeParts): CallHandlers {
  const { directives, drbd, reboots, shutdownCommands } = parts;
  // An exception would close the session, which also carries the ledger and the commands.
  const guard = parts.reports.guard('checks');
  const refuse = (): never => {
    throw new UnavailableError('internal error; see the log of picketd for details');
  };
  return {
    ...reportingHandlers(parts),
    ...parts.configManager.handlers,
    ...parts.guests.handlers,
    ...parts.operations.handlers,
    ...parts.rolling.handlers,
    ...parts.watches.tests.handlers,
    preview: parts.preview.answer,
    service: control.service,
    'migration-cancel': control.cancelMigration,
    'move-plan': control.plans.move,
    'standby-plan': control.plans.standby,
    'rebalance-plan': control.plans.rebalance,
    rebalance: control.rebalance,
    'rebalance-cancel': control.cancelRebalance,
    fence: control.fence,
    'fence-test': control.fenceTest,
    'confirm-down': control.confirmDown,
    restrict: directives.handleAsCoordinator,
    'reboot-plan': reboots.plan,
    'rolling-reboot': reboots.all,
    'rolling-reboot-cancel': reboots.cancel,
    drill: reboots.drill,
    // The node that received the command has checked the guests.
    shutdown: (terms) => shutdownCommands.begin({ ...terms, force: true }),
    'shutdown-cancel': shutdownCommands.cancel,
    'config-push': async (command) => ({ ...(await control.config.push(command)), owner: null }),
    reboot: directives.reboots.handleAsCoordinator,
    reset: directives.reboots.handleAsCoordinator,
    async 'check-cancel'({ service }) {
      const checked = await parts.local.control(service, 'check-cancel');
      return { objection: checked.ok ? undefined : checked.reason };
    },
    'disk-users': ({ maxAge }) => parts.disks.answer(maxAge),
    ...drbd.handlers,
    'drbd-state': guard(async () => {
      const found = await parts.node.drbd.freshStatus();
      return 'problem' in found ? { problem: found.problem } : { resources: found };
    }, refuse),
    lockspaces: parts.lockspaces.answer,
  };
}

function reportingHandlers({ reports }: NodeParts): CallHandlers<CallsOf<PartName>> {
  return Object.fromEntries(
    PART_NAMES.flatMap((name) =>
      PARTS[name].calls.map((call) => [call, (...args: unknown[]) => invoke(reports.part(name), call, args)]),
    ),
  ) as CallHandlers<CallsOf<PartName>>;
}
