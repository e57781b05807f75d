/**
 * Keeps services from running on this node outside Picket's control. systemd is configured to refuse manual starts of
 * managed units, and periodic probes (services/stray-watch.ts) detect any other stray service.
 */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import { createLoop, type Monitor } from '#src/cluster/base/monitor.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { isUnmanaged } from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import {
  createStrayWatch,
  type StrayWatch,
  type StrayWatchDeps,
  TURN_MS,
} from '#src/cluster/services/stray-watch.ts';
import type { AgentRegistry, ManagedUnits, UnitAccess } from '#src/config/agent.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

export function createStrayGuard(
  { self, agents, ports, guardUnits }: NodeDeps,
  local: StrayWatchDeps['local'],
  configManager: { readonly managed: ClusterConfig; heldBack(service: string): string | undefined },
  membership: Pick<Membership, 'agreement'>,
  rpc: Pick<ClusterRpc, 'sendReport'>,
): Monitor & Pick<StrayWatch, 'scan'> {
  const services = (): readonly ServiceConfig[] => configManager.managed.services;
  const watch = createStrayWatch({
    services,
    local,
    agreement: () => membership.agreement,
    isHeldBack: (service) => configManager.heldBack(service) !== undefined,
    sendReport: (report) => rpc.sendReport(report),
    self: self.id,
    clock: ports.clock,
  });
  let started = false;

  function follow(): void {
    if (started) guardUnits?.(managedUnits(services(), agents, membership.agreement.ledger, self.id));
  }

  /** This also verifies the drop-ins of the managed units. */
  function turn(): Millis {
    follow();
    watch.probeDue();
    return TURN_MS;
  }

  const loop = createLoop(ports.clock, turn, TURN_MS);

  return {
    scan: watch.scan,
    follow,
    reloaded: follow,
    // This runs after the initial probes, which allow the units started by an earlier release to keep running.
    start() {
      started = true;
      follow();
      loop.start();
    },
    stop() {
      loop.stop();
      watch.stop();
    },
  };
}

/** Several services may share a unit. The most permissive access applies. */
const PRECEDENCE: readonly (UnitAccess | undefined)[] = [undefined, 'none', 'owner', 'operator'];

function managedUnits(
  services: readonly ServiceConfig[],
  agents: AgentRegistry,
  ledger: Ledger,
  self: NodeId,
): ManagedUnits {
  const units = new Map<string, UnitAccess>();
  for (const service of services) {
    // A service with an instance on every node cannot run twice.
    if (service.instanceOf !== undefined) continue;
    for (const resource of startOrder(service)) {
      const unit = agents.find(resource.type)?.unitOf?.(resource);
      if (unit === undefined) continue;
      const access = accessTo(service.id, ledger, self);
      if (PRECEDENCE.indexOf(access) > PRECEDENCE.indexOf(units.get(unit))) units.set(unit, access);
    }
  }
  return units;
}

function accessTo(service: string, ledger: Ledger, self: NodeId): UnitAccess {
  const owner = serviceEntry(ledger, service)?.owner ?? 0;
  if (owner !== 0 && owner !== self) return 'none';
  if (isUnmanaged(ledger, service)) return 'operator';
  return owner === self ? 'owner' : 'none';
}
