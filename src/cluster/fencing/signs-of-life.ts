/**
 * Collects this node's own evidence that a missing node is alive. While there is any, the node cannot be confirmed
 * down, and no advice suggests doing so.
 */

import { type Advice, advise } from '#src/conditions/advise.ts';
import { inSequence, openingSteps } from '#src/conditions/firewall.ts';
import { confirmDown, picket, startDaemon } from '#src/conditions/picket.ts';
import type { Step } from '#src/conditions/step.ts';
import { isOnThisHost } from '#src/config/addresses/conflicts.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { NodeId, View } from '#src/membership/types.ts';

export interface Observation {
  readonly self: NodeId;
  readonly config: Pick<ClusterConfig, 'nodes' | 'heartbeat'>;
  readonly peers: readonly PeerView[];
  readonly view: View | undefined;
  /** The nodes that this node has just powered on, and that are booting. */
  readonly booting?: ReadonlySet<NodeId>;
  /** The nodes that have power but send no heartbeats, with the evidence: `it responds to ping at 10.0.0.2`. */
  readonly powered?: ReadonlyMap<NodeId, string>;
  /** The nodes whose hosts did not reply to the latest ping. */
  readonly silent?: ReadonlySet<NodeId>;
  /** Why this node cannot receive on a link, by link number: `no carrier`. */
  readonly deaf?: ReadonlyMap<number, string>;
  readonly configFile?: string | undefined;
  /** This host's firewall, if it is known. */
  readonly firewall?: string | undefined;
}

export interface SignOfLife {
  readonly what: string;
  /** Advice on reconnecting the two nodes. Empty if they will reconnect automatically. */
  readonly wayOut: Advice;
  /** `wayOut` split into the condition to reach and the commands to run, if it ends with commands. */
  readonly parts?: { readonly when: string; readonly how: Advice };
  readonly hasOtherKey?: true;
  /** The node can be in no view, so it is not deciding anything. */
  readonly isUnwritable?: true;
}

type Remedy = Omit<SignOfLife, 'what'>;

function remedy(when: string, on: string, commands: Advice | Step): Remedy {
  const how = advise`on ${on}: ${commands}`;
  return { wayOut: advise`${when}; ${how}`, parts: { when, how } };
}

export function signOfLife(id: NodeId, observed: Observation): SignOfLife | undefined {
  const { self, config, peers, view } = observed;
  const name = nameOfNode(config.nodes, id);
  const own = nameOfNode(config.nodes, self);
  if (id === self) return { what: `${name} is alive: it is this node`, wayOut: advise`` };
  const { deadtime } = config.heartbeat;
  const peer = peers.find((one) => one.id === id);
  const isMember = view?.members.some((member) => member.id === id) === true;
  const another = isMember ? advise`` : advise`both run the same version of Picket`;
  if ((peer?.silentFor ?? Infinity) < deadtime) {
    if (peer?.heartbeat?.state === 'unknown')
      return {
        what: `${name} is alive, but reports a state that requires a later version of Picket`,
        wayOut: another,
      };
    const isApart = peer?.state === 'unknown' || peer?.state === 'dead';
    if (isApart && (peer.unheardFor ?? Infinity) >= deadtime)
      return {
        what: `${name} is alive: ${own} receives its heartbeats, but it receives none from ${own}`,
        ...bothWays(self, id, config, peer.heartbeat?.firewall),
      };
    const silent = peer?.silentFor ?? 0;
    const more = `; it can be treated as off after another ${Math.ceil((deadtime - silent) / 1_000)} s without one`;
    const isGone = silent > MISSED_KEEPALIVES * config.heartbeat.keepalive;
    if (!isGone && (peer?.heartbeat?.unwritable || peer?.heartbeat?.servesNothing)) return cannotWrite(name);
    const when = isGone ? `${Math.round(silent / 1_000)} s ago${more}` : 'just now';
    return {
      what: `${name} ${isGone ? 'may be' : 'is'} alive: its last heartbeat arrived ${when}`,
      wayOut: advise``,
    };
  }
  if ((peer?.unreadFor ?? Infinity) >= deadtime) return undefined;
  if (peer?.unreadAs === 'later-version')
    return { what: `${name} is alive, but uses the protocol of a later version of Picket`, wayOut: another };
  // The node that has a view is assumed to have the correct file.
  const [from, to] = view === undefined ? [name, own] : [own, name];
  if (peer?.unreadAs === 'other-name')
    return {
      what: `${name} is alive, but the cluster name in its cluster.xml differs from the one on ${own}`,
      ...sameName(from, to, observed.configFile),
    };
  const file =
    peer?.unreadAs === 'other-key' ? 'a different key file' : 'a different key file or cluster name';
  return {
    what: `${name} is alive, but has ${file} than ${own}`,
    ...sameKey(from, to, observed),
    hasOtherKey: true,
  };
}

function cannotWrite(name: string): SignOfLife {
  const powerOff = { command: ['systemctl', 'poweroff'], on: name };
  return {
    what: `${name} is alive, but cannot join because it cannot write to its disk`,
    wayOut: advise`${name} can write to its disk again. To continue without ${name}, shut it down with its services or disconnect it from power, and then follow the advice in the status. Run on ${name}: ${powerOff}`,
    isUnwritable: true,
  };
}

/** Whether all links on this node are down, in which case missing heartbeats prove nothing about other nodes. */
export function isCutOff({ deaf, config }: Observation): boolean {
  return deaf !== undefined && deaf.size > 0 && deaf.size >= config.heartbeat.links.length;
}

/** Advice on confirming the node down manually. The operator must verify that it is off, because this node cannot. */
export function manualConfirmation(id: NodeId, observed: Observation): Advice {
  const confirm = mayConfirmDown(id, observed);
  if (confirm === undefined) return advise``;
  const name = nameOfNode(observed.config.nodes, id);
  const isSilent = observed.silent?.has(id) === true || isCutOff(observed);
  const how = isSilent ? ' (check the host itself; being unreachable is not proof)' : '';
  return advise`if you have verified that ${name} is powered off${how}, run: ${confirm}`;
}

/**
 * Returns evidence that the node's daemon is alive or, failing that, that its host has power. If the host only has
 * power, an operator must power it off before confirming it down.
 */
export function signOfPower(id: NodeId, observed: Observation): SignOfLife | undefined {
  const alive = signOfLife(id, observed);
  if (alive !== undefined) return alive;
  const { config, peers } = observed;
  const name = nameOfNode(config.nodes, id);
  const peer = peers.find((one) => one.id === id);
  const sign = observed.powered?.get(id);
  if (!isOnThisHost(id, config) && (peer?.refusedFor ?? Infinity) < config.heartbeat.deadtime)
    return {
      what: `${name} has power, but picketd is not running there: the host reports that UDP port ${config.heartbeat.port} is closed`,
      wayOut: advise`picketd is started on ${name}: ${startDaemon(name)} (if it is already running, allow ${portOf(id, config)}/udp in the firewall of ${name})`,
    };
  if (sign === undefined) return undefined;
  if (observed.silent?.has(id) === true) {
    // With one-way links every interface is up, and only the node that still receives can detect the fault.
    const check = { ...picket('status'), on: name };
    return {
      what: `${name} has power (${sign}), but does not respond to ping: its network is down or one-way, or the host is hung`,
      wayOut: advise`its packets arrive here again: check the cables, the switch and the firewalls; on ${name}, ${check} shows which heartbeats that node receives`,
    };
  }
  const node = nameOfNode(config.nodes, observed.self);
  const port = portOf(observed.self, config);
  const steps = openingSteps({ node, port, protocol: 'udp', source: 'any', firewall: observed.firewall });
  const open = steps.length === 0 ? '' : advise` (on ${node}: ${inSequence(steps)})`;
  return {
    what: `${name} has power (${sign}), but no heartbeats arrive from its picketd on ${port}/udp`,
    wayOut: advise`the firewalls allow ${port}/udp${open} and picketd is started on ${name}: ${startDaemon(name)}`,
  };
}

function portOf(id: NodeId, { nodes, heartbeat }: Observation['config']): number {
  return nodes.find((node) => node.id === id)?.addresses[0]?.port ?? heartbeat.port;
}

/** The confirm-down command for the node, if this node would currently accept it. */
export function mayConfirmDown(id: NodeId, observed: Observation): Step | undefined {
  // The command would be refused while the host has power.
  if (signOfPower(id, observed) !== undefined || observed.booting?.has(id) === true) return undefined;
  return confirmDown(nameOfNode(observed.config.nodes, id));
}

function sameKey(from: string, to: string, { config, peers }: Observation): Remedy {
  const isCertain = peers.some(({ unreadAs }) => unreadAs === 'other-key');
  const what = isCertain ? 'the same key file' : 'the same name in cluster.xml and the same key file';
  return remedy(`both have ${what}`, to, copyAndRestart(config.heartbeat.auth, from, to));
}

function sameName(from: string, to: string, configFile = '/etc/picket/cluster.xml'): Remedy {
  return remedy('both have the same name in cluster.xml', to, copyAndRestart(configFile, from, to));
}

/** Advice to copy a file from the peer and restart the daemon. */
function copyAndRestart(file: string, from: string, to: string): Advice {
  const copy = { command: ['scp', `${from}:${file}`, file], on: to };
  const restart = { command: ['systemctl', 'restart', 'picket'], on: to };
  return advise`${copy} && ${restart}`;
}

/** The remedy for a one-way link. The usual cause is a firewall, or a switch that has learned the wrong port. */
function bothWays(
  self: NodeId,
  id: NodeId,
  config: Observation['config'],
  firewall: string | undefined,
): Remedy {
  const [from = '', to = ''] = [self, id].map(
    (one) => config.nodes.find((node) => node.id === one)?.addresses[0]?.ip,
  );
  const ping = { command: ['ping', '-c', '3', '-I', from, to], on: nameOfNode(config.nodes, self) };
  const [a, b] = [nameOfNode(config.nodes, self), nameOfNode(config.nodes, id)];
  const port = portOf(id, config);
  const steps = openingSteps({ node: b, port, protocol: 'udp', source: 'any', firewall });
  if (steps.length > 0) return remedy(`the firewall of ${b} allows ${port}/udp`, b, inSequence(steps));
  return remedy(`the firewalls and the switch also pass ${port}/udp from ${a} to ${b}`, a, ping);
}
