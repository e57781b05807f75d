/** Connects the watch of the guests' storage to the node: its disks, its ledger and its agents. */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Monitor } from '#src/cluster/base/monitor.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { wrapAgents } from '#src/cluster/base/wrap-agents.ts';
import { inMaintenance } from '#src/cluster/ledger/directive-records.ts';
import { unchecked } from '#src/cluster/ledger/fitness-records.ts';
import type { StorageFault } from '#src/cluster/ledger/health-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { storageWarnings } from '#src/cluster/ledger/storage-records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Fault } from '#src/conditions/fault.ts';
import type { Agent, AgentRegistry } from '#src/config/agent.ts';
import { guestsOf } from '#src/config/guests.ts';
import { lostAmong } from '#src/membership/ledger.ts';
import type { DiskUser } from '#src/preflight/disks/conflicts.ts';
import type { DiskIdentities } from '#src/preflight/disks/identity.ts';
import { groupByStorage, readableDisks, type Storage } from '../../preflight/disks/storage-targets.ts';
import { createStorageWatch } from './storage-watch.ts';

export interface StorageManagerDeps extends Pick<NodeContext, 'clock' | 'config' | 'ledger' | 'membership'> {
  readonly node: Pick<NodeDeps, 'self' | 'ports' | 'drbd'>;
  readonly identities: DiskIdentities;
  /** See DiskSelection.users. */
  readonly users: () => readonly DiskUser[];
  readonly storageChanged: () => void;
  /** Receives the findings about a guest whose storage could not be tested. */
  readonly storageChecked: (guest: string, findings: readonly Fault[]) => void;
}

export interface StorageManager extends Monitor {
  faults(): readonly StorageFault[];
  /** Wraps the agents, so that no stop coincides with a read, and a failed start names a fault of its storage. */
  guard(agents: AgentRegistry): AgentRegistry;
}

export function createStorageManager(deps: StorageManagerDeps): StorageManager {
  const { clock, config, ledger, identities } = deps;
  const { self, ports, drbd } = deps.node;
  const view = () => deps.membership().agreement.activeView;
  const watch = createStorageWatch({
    clock,
    commands: ports.commands,
    targets,
    isFencing,
    changed: deps.storageChanged,
    inconclusive: (guest, name) => deps.storageChecked(guest, name === undefined ? [] : [untested(name)]),
  });

  function isSettled(service: string): boolean {
    const { state, owner, frozen, partial = [] } = serviceEntry(ledger(), service) ?? {};
    if (view() === undefined || inMaintenance(ledger())) return false;
    return state === 'started' && owner === self.id && frozen !== true && partial.length === 0;
  }

  async function targets(): Promise<readonly Storage[]> {
    if (guestsOf(config()).size === 0) return [];
    const disks = readableDisks({
      config: config(),
      self: self.id,
      users: deps.users(),
      identities,
      isSettled,
    });
    // The paths are resolved for the next round, because hung storage must not delay this one.
    void identities.refresh(
      disks.map(({ source }) => source),
      Infinity,
    );
    return groupByStorage(disks, identities, ports.files);
  }

  async function isFencing(): Promise<boolean> {
    if (lostAmong(config().nodes, ledger()).length > 0) return true;
    const resources = await drbd.freshStatus();
    return !('problem' in resources) && resources.some(({ suspended }) => suspended.length > 0);
  }

  function guard(agent: Agent): Agent {
    return {
      ...agent,
      stop: (operation) => watch.without(operation.service, () => agent.stop(operation)),
      async start(operation) {
        const result = await agent.start(operation);
        const fault = watch.faults().find(({ services }) => services.includes(operation.service));
        return result.ok || fault === undefined
          ? result
          : { ...result, reason: `${fault.why} (${result.reason})` };
      },
    };
  }

  return {
    start: watch.start,
    stop: watch.stop,
    faults: watch.faults,
    warnings: () => [
      ...storageWarnings({
        config: config(),
        ledger: ledger(),
        view: view(),
        self: self.id,
        own: watch.faults(),
      }),
      ...watch.lowOnSpace().map((facts) => condition('storage.low', facts)),
    ],
    guard: (agents) => wrapAgents(agents, guard),
  };
}

function untested(name: string): Fault {
  const fix = 'verify that this host can start processes, and that dd is installed';
  return unchecked(`the test read of ${name} did not run`, fix);
}
