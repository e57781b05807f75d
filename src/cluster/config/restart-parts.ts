/**
 * Parts of cluster.xml that a daemon takes up only when it starts: who the nodes are and how they hear each other.
 * Tells which changes of them stand against a new version, and how a daemon that runs with other parts uses a version.
 * Pure.
 */
import type { ClusterConfig, FenceMethod } from '#src/config/model.ts';
import { sameJson } from '#src/host/json.ts';

/** Why the new version can't be put in force while daemons run, one line each, with the way out; empty when it can. */
export function restartObjections(running: ClusterConfig, next: ClusterConfig): readonly string[] {
  const objections: string[] = [];
  const restart =
    'copy the file to all nodes as cluster.xml and restart picket there (picket restart-daemon), then push it';
  if (running.name !== next.name) {
    objections.push(
      "the cluster's name changed: stop picket on all nodes, copy the file there, and start it again",
    );
  }
  if (!sameJson(running.heartbeat, next.heartbeat)) objections.push(`<heartbeat> changed: ${restart}`);
  if (!sameJson(votes(running), votes(next))) objections.push(`votes or two_node changed: ${restart}`);
  if (!sameJson(running.watchdog, next.watchdog)) objections.push(`<watchdog> changed: ${restart}`);
  if (!sameJson(identities(running), identities(next)))
    objections.push(`nodes or their addresses changed: ${restart}`);
  return objections;
}

/** The version as a daemon that started with `running` uses it: those parts stay as they are until it is restarted. */
export function withRunning(next: ClusterConfig, running: ClusterConfig): ClusterConfig {
  const { noQuorumGrace, noQuorumPolicy } = next.quorum;
  const { watchdog: _, ...rest } = next;
  return {
    ...rest,
    ...(running.watchdog && { watchdog: running.watchdog }),
    name: running.name,
    heartbeat: running.heartbeat,
    quorum: { ...running.quorum, noQuorumGrace, noQuorumPolicy },
    nodes: running.nodes.map((node) => {
      const { fence, unfence } = next.nodes.find(({ id }) => id === node.id) ?? node;
      const { unfence: _before, ...others } = node;
      return { ...others, fence, ...(unfence && { unfence }) };
    }),
  };
}

/**
 * Configuration at the start of a daemon whose file is newer than the version in force. From the file come the parts
 * that are taken up only at a start, and the logins of fence devices: a node that is alone and has a wrong password
 * could not correct it otherwise, as only a view can put a version in force. Never other devices: an unfinished file
 * may lack one of two power supplies.
 */
export function atStart(inForce: ClusterConfig, file: ClusterConfig): ClusterConfig {
  const begins = withRunning(inForce, file);
  const nodes = begins.nodes.map((node) => {
    const fence = file.nodes.find(({ id }) => id === node.id)?.fence ?? [];
    return sameJson(withoutLogin(fence), withoutLogin(node.fence)) ? { ...node, fence } : node;
  });
  return { ...begins, nodes };
}

/** Attributes that decide who may log in to a device and how, but not which device or outlet it is. */
const LOGIN: ReadonlySet<string> = new Set([
  ...['login', 'username', 'user', 'passwd', 'password', 'passwd_script', 'password_script'],
  ...['auth', 'cipher', 'lanplus', 'privlvl', 'identity_file', 'secure', 'ssh', 'ssl', 'ssl_insecure'],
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

/** Quorum settings that need a restart. Grace and policy do not: they are read when they matter. */
function votes({ quorum }: ClusterConfig): unknown {
  const { noQuorumGrace: _grace, noQuorumPolicy: _policy, ...counted } = quorum;
  return counted;
}
