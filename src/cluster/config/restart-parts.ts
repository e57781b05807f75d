/**
 * The parts of cluster.xml that a daemon reads only at startup, such as the nodes and their heartbeat settings. This
 * module detects changes to them that block a new version, and combines a version with the settings that a daemon
 * started with.
 */
import { sameJson } from '#src/base/json.ts';
import type { ClusterConfig, FenceMethod } from '#src/config/model.ts';
import type { NodeId } from '#src/membership/types.ts';

/** Returns the reasons why the version cannot be applied to running daemons, one per line, each with its remedy. */
export function restartObjections(running: ClusterConfig, next: ClusterConfig): readonly string[] {
  if (running === next) return [];
  const objections: string[] = [];
  const restart = 'use picket config apply, which restarts the daemons one at a time';
  if (running.name !== next.name) {
    objections.push(
      'the cluster name changed: stop picket on all nodes, copy the file to each, and start picket again',
    );
  }
  if (!sameJson(running.heartbeat, next.heartbeat)) objections.push(`<heartbeat> changed: ${restart}`);
  if (!sameJson(votes(running), votes(next))) objections.push(`votes or two_node changed: ${restart}`);
  if (!sameJson(running.watchdog, next.watchdog)) objections.push(`<watchdog> changed: ${restart}`);
  if (!sameJson(running.bmcTimer, next.bmcTimer)) objections.push(`<bmc_timer> changed: ${restart}`);
  if (!sameJson(identities(running), identities(next)))
    objections.push(`nodes or their addresses changed: ${restart}`);
  return objections;
}

export function nodeChanges(
  before: ClusterConfig,
  after: ClusterConfig,
): Readonly<Record<'added' | 'removed' | 'kept', ClusterConfig['nodes']>> {
  const has = ({ nodes }: ClusterConfig, id: number): boolean => nodes.some((node) => node.id === id);
  return {
    added: after.nodes.filter(({ id }) => !has(before, id)),
    removed: before.nodes.filter(({ id }) => !has(after, id)),
    kept: before.nodes.filter(({ id }) => has(after, id)),
  };
}

/** The nodes that one of the other versions lacks, or all nodes if its witness has several votes. See Votes.unsettled. */
export function unsettledVoters(running: ClusterConfig, others: readonly ClusterConfig[]): readonly NodeId[] {
  const affected = others.flatMap((other) =>
    (other.quorum.witness?.votes ?? 0) > 1 ? running.nodes : nodeChanges(running, other).removed,
  );
  return affected.filter((node) => node.votes > 0).map(({ id }) => id);
}

/** Returns `next` with its startup-only settings replaced by those of `running`, which the daemon started with. */
export function withRunning(next: ClusterConfig, running: ClusterConfig): ClusterConfig {
  const { noQuorumGrace, noQuorumPolicy } = next.quorum;
  const { watchdog: _, bmcTimer: _timer, ...rest } = next;
  return {
    ...rest,
    ...(running.watchdog && { watchdog: running.watchdog }),
    ...(running.bmcTimer && { bmcTimer: running.bmcTimer }),
    name: running.name,
    heartbeat: running.heartbeat,
    quorum: { ...running.quorum, noQuorumGrace, noQuorumPolicy },
    nodes: running.nodes.map((node) => {
      const { fence, unfence, ignoreHardware } = next.nodes.find(({ id }) => id === node.id) ?? node;
      const { unfence: _before, ignoreHardware: _ignored, ...others } = node;
      return { ...others, fence, ...(unfence && { unfence }), ...(ignoreHardware && { ignoreHardware }) };
    }),
  };
}

/**
 * Returns the startup configuration of a daemon whose file is newer than the active version. The file supplies the
 * startup-only settings and the fence device credentials. Applying a version requires a view, so a node that is alone
 * would otherwise have no way to correct a wrong password. The set of devices is never taken from the file, because an
 * unfinished file may omit one of two power supplies.
 */
export function atStart(active: ClusterConfig, file: ClusterConfig): ClusterConfig {
  const begins = withRunning(active, file);
  const nodes = begins.nodes.map((node) => {
    const fence = file.nodes.find(({ id }) => id === node.id)?.fence ?? [];
    return sameJson(withoutLogin(fence), withoutLogin(node.fence)) ? { ...node, fence } : node;
  });
  return { ...begins, nodes };
}

/** Attributes that control how to log in to a device, but not which device or outlet is used. */
const LOGIN: ReadonlySet<string> = new Set([
  ...['login', 'username', 'user', 'passwd', 'password', 'passwd_script', 'password_script'],
  ...['auth', 'cipher', 'lanplus', 'privlvl', 'identity_file', 'secure', 'ssh', 'ssl', 'ssl_insecure'],
  ...['ssl_fingerprint', 'ssl_ca_file'],
]);

function withoutLogin(fence: readonly FenceMethod[]): unknown {
  return fence.map(({ devices, ...method }) => ({
    ...method,
    devices: devices.map(({ attributes, ...device }) => ({
      ...device,
      attributes: Object.entries(attributes).filter(([name]) => !LOGIN.has(name)),
    })),
  }));
}

function identities({ nodes }: ClusterConfig): unknown {
  return nodes.map(({ id, name, votes: own, addresses }) => ({ id, name, own, addresses }));
}

/** Quorum settings that require a restart. The grace period and policy do not, because they are read on demand. */
function votes({ quorum }: ClusterConfig): unknown {
  const { noQuorumGrace: _grace, noQuorumPolicy: _policy, ...counted } = quorum;
  return counted;
}
