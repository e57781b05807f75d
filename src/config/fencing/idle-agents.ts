/** Programs that are sometimes configured as fence agents, but never power off a node under Picket. */

/** What such a program does, and what to use instead. */
export interface IdleAgent {
  readonly does: string;
  readonly wayOut: string;
  /** Set if the program still reports success, so that services would start elsewhere while the node is running. */
  readonly pretends?: true;
}

const MANUAL_REMEDY = 'if all other methods fail, use picket confirm-down NODE instead';
const REAL_DEVICE = 'use the agent for the device that controls the power';

const IDLE_AGENTS: Readonly<Record<string, IdleAgent>> = {
  fence_manual: { does: 'does not power off a node: it only waits for an operator', wayOut: MANUAL_REMEDY },
  fence_ack_manual: { does: 'does not power off a node: it only prompts an operator', wayOut: MANUAL_REMEDY },
  fence_pcmk: {
    does: 'forwards requests to Pacemaker, which does not run here, so fencing would always fail',
    wayOut:
      "the devices and services are defined in Pacemaker's configuration; see pcs config or cibadmin --query",
  },
  fence_node: { does: 'is the command that requests fencing, not an agent', wayOut: REAL_DEVICE },
  fence_gnbd: { does: 'is for GNBD, which no longer exists', wayOut: REAL_DEVICE },
  fence_dummy: {
    does: 'does not power off a node: it is for tests only',
    wayOut: REAL_DEVICE,
    pretends: true,
  },
  fence_watchdog: {
    does: "does not power off a node: it represents the watchdog in Pacemaker's configuration",
    wayOut: 'use <method name="self"/> with <watchdog/>',
  },
  fence_crosslink: {
    does: 'does not power off a node: it assumes that an unreachable node is dead, so services could run twice',
    wayOut: REAL_DEVICE,
    pretends: true,
  },
  fence_heuristics_ping: {
    does: 'does not power off a node: it only pings',
    wayOut: 'use <ping address="..."/> in <heartbeat> to decide which node fences first',
    pretends: true,
  },
  fence_compute: {
    does: 'does not power off a node: it reports a dead host to OpenStack',
    wayOut: REAL_DEVICE,
  },
  fence_evacuate: {
    does: 'does not power off a node: it reports a dead host to OpenStack',
    wayOut: REAL_DEVICE,
  },
  fence_vmware_helper: {
    does: 'is a helper for fence_vmware, not an agent',
    wayOut: 'use fence_vmware_soap',
  },
  fence_scsi_test: { does: 'is a disk test tool, not an agent', wayOut: 'use fence_scsi' },
  fence_kdump_send: { does: 'runs on the crashed host and is not an agent', wayOut: 'use fence_kdump' },
  fence_sanlockd: { does: 'is a daemon, not an agent', wayOut: 'use fence_sanlock' },
  fence_virtd: { does: 'is a daemon, not an agent', wayOut: 'use fence_virt or fence_xvm' },
  fence_xvmd: { does: 'is a daemon, not an agent', wayOut: 'use fence_xvm' },
};

/** Looks up an agent by its name or standard path. Returns undefined if the agent may be able to fence. */
export function idleAgent(agent: string): IdleAgent | undefined {
  const name = programOf(agent);
  return Object.hasOwn(IDLE_AGENTS, name) ? IDLE_AGENTS[name] : undefined;
}

/** Strips a standard directory such as /usr/sbin. A program elsewhere is treated as custom, whatever its name. */
export function programOf(agent: string): string {
  return agent.replace(/^\/(?:usr\/)?s?bin\//, '');
}
