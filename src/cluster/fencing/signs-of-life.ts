/**
 * Signs, seen by this node itself, that a node which may be down is alive. As long as there is any, nobody can confirm
 * that it is off, and no advice proposes to. Pure.
 */

import { type Advice, advise } from '#src/conditions/advise.ts';
import { confirmDown, picket, startDaemon } from '#src/conditions/picket.ts';
import type { Step } from '#src/conditions/step.ts';
import { isOnThisHost } from '#src/config/address-meanings.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { NodeId, View } from '#src/membership/types.ts';

export interface Sight {
  readonly self: NodeId;
  readonly config: Pick<ClusterConfig, 'nodes' | 'heartbeat'>;
  readonly peers: readonly PeerView[];
  readonly view: View | undefined;
  /** Nodes that this one has switched on a moment ago: they boot. */
  readonly booting?: ReadonlySet<NodeId>;
  /** Nodes that have power though nothing of them is heard, with the sign of it: `it answers ping at 10.0.0.2`. */
  readonly powered?: ReadonlyMap<NodeId, string>;
  /** Nodes whose hosts were asked by ping just now, and did not answer. */
  readonly silent?: ReadonlySet<NodeId>;
  /** Why this node can't hear anybody on a link, by the link's number: `no carrier`. */
  readonly deaf?: ReadonlyMap<number, string>;
  readonly configFile?: string | undefined;
}

export interface SignOfLife {
  readonly what: string;
  /** Advice that brings the two nodes together; empty where they will find each other. */
  readonly wayOut: Advice;
  /** The two parts of `wayOut`, if it ends with commands. */
  readonly parts?: { readonly when: string; readonly how: Advice };
  readonly hasOtherKey?: true;
}

type Remedy = Omit<SignOfLife, 'what'>;

function remedy(when: string, on: string, commands: Advice | Step): Remedy {
  const how = advise`on ${on}: ${commands}`;
  return { wayOut: advise`${when}; ${how}`, parts: { when, how } };
}

export function signOfLife(id: NodeId, sight: Sight): SignOfLife | undefined {
  const { self, config, peers, view } = sight;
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
        what: `${name} is alive, and does what only a later version of Picket knows`,
        wayOut: another,
      };
    const isApart = peer?.state === 'unknown' || peer?.state === 'dead';
    if (isApart && (peer.unheardFor ?? Infinity) >= deadtime)
      return {
        what: `${name} is alive: ${own} hears it, and it does not hear ${own}`,
        ...bothWays(self, id, config),
      };
    const silent = peer?.silentFor ?? 0;
    const more = `, and may count as off after ${Math.ceil((deadtime - silent) / 1_000)} s more of silence`;
    const isGone = silent > MISSED_KEEPALIVES * config.heartbeat.keepalive;
    const when = isGone ? `${Math.round(silent / 1_000)} s ago${more}` : 'just now';
    return { what: `${name} ${isGone ? 'may be' : 'is'} alive: it was heard ${when}`, wayOut: advise`` };
  }
  if ((peer?.unreadFor ?? Infinity) >= deadtime) return undefined;
  if (peer?.unreadAs === 'later-version')
    return { what: `${name} is alive, and speaks as only a later version of Picket does`, wayOut: another };
  // A node with a view has what is right: the other one takes it.
  const [from, to] = view === undefined ? [name, own] : [own, name];
  if (peer?.unreadAs === 'other-name')
    return {
      what: `${name} is alive, but its cluster.xml gives the cluster another name than that of ${own}`,
      ...sameName(from, to, sight.configFile),
    };
  const file = peer?.unreadAs === 'other-key' ? 'another key file' : 'another key file or cluster name';
  return {
    what: `${name} is alive, but has ${file} than ${own}`,
    ...sameKey(from, to, sight),
    hasOtherKey: true,
  };
}

/** What this node sees of one that it does not hear; empty while it knows nothing but the silence. */
export function whatIsSeen(id: NodeId, sight: Sight): readonly string[] {
  const power = signOfPower(id, sight);
  if (power !== undefined) return [power.what];
  const name = nameOfNode(sight.config.nodes, id);
  const own = nameOfNode(sight.config.nodes, sight.self);
  const deaf = deafLinks(sight).join(', ');
  if (isCutOff(sight)) return [`no link of ${own} works (${deaf}): it may be ${own} that is cut off`];
  const silent = `its host does not answer ping: ${name} has no power or has crashed, or the network to it is cut and it still runs`;
  return [
    ...(sight.silent?.has(id) === true ? [silent] : []),
    ...(deaf === '' ? [] : [`${own} itself can't use every link (${deaf})`]),
  ];
}

function deafLinks({ deaf = new Map<number, string>(), config }: Sight): readonly string[] {
  return [...deaf].map(([link, why]) => `${config.heartbeat.links[link] ?? link}: ${why}`);
}

/** What a person has to mend first where no link of this node works; empty otherwise. */
export function mendOwnLinks(sight: Sight): Advice {
  if (!isCutOff(sight)) return advise``;
  const own = nameOfNode(sight.config.nodes, sight.self);
  const look = { command: ['ip', '-brief', 'link'], on: own };
  return advise`the cables and the switch ports of ${own} are mended ("UP" is then printed on ${own} by: ${look})`;
}

/** Whether no link of this node works, so that the silence of others says nothing of them. */
export function isCutOff({ deaf, config }: Sight): boolean {
  return deaf !== undefined && deaf.size > 0 && deaf.size >= config.heartbeat.links.length;
}

/** What a person has to do before this node may count as off: it can't see that itself, or it would have fenced it. */
export function confirmByHand(id: NodeId, sight: Sight): Advice {
  const confirm = mayConfirmDown(id, sight);
  if (confirm === undefined) return advise``;
  const name = nameOfNode(sight.config.nodes, id);
  const isSilent = sight.silent?.has(id) === true || isCutOff(sight);
  const how = isSilent ? ' (at the host itself: its silence proves nothing)' : '';
  return advise`when you have made sure that ${name} is off${how}, run: ${confirm}`;
}

/** A sign of life; or else of power, which leaves it to a person to switch the host off and to confirm that. */
export function signOfPower(id: NodeId, sight: Sight): SignOfLife | undefined {
  const alive = signOfLife(id, sight);
  if (alive !== undefined) return alive;
  const { config, peers } = sight;
  const name = nameOfNode(config.nodes, id);
  const peer = peers.find((one) => one.id === id);
  const sign = sight.powered?.get(id);
  if (!isOnThisHost(id, config) && (peer?.refusedFor ?? Infinity) < config.heartbeat.deadtime)
    return {
      what: `${name} has power, and picketd does not run there: its host answers that nothing listens on UDP port ${config.heartbeat.port}`,
      wayOut: advise`picketd runs there, on ${name}: ${startDaemon(name)}`,
    };
  if (sign === undefined) return undefined;
  if (sight.silent?.has(id) === true) {
    // Where links pass one way only, every interface is up, and only the node that still hears can tell.
    const look = { ...picket('status'), on: name };
    return {
      what: `${name} has power (${sign}), but its host does not answer ping: its network is cut or passes one way only, or it hangs`,
      wayOut: advise`its packets arrive here again: look at cables, the switch and firewalls; on ${name}, ${look} says what it sees`,
    };
  }
  return {
    what: `${name} has power (${sign}), and nothing is heard of its picketd`,
    wayOut: advise`picketd runs there, on ${name}: ${startDaemon(name)}, and firewalls let its datagrams pass`,
  };
}

/** Command that confirms the node down, when this node would accept that now. */
export function mayConfirmDown(id: NodeId, sight: Sight): Step | undefined {
  // Where the host has power, the command would be refused.
  if (signOfPower(id, sight) !== undefined || sight.booting?.has(id) === true) return undefined;
  return confirmDown(nameOfNode(sight.config.nodes, id));
}

function sameKey(from: string, to: string, { config, peers }: Sight): Remedy {
  const isCertain = peers.some(({ unreadAs }) => unreadAs === 'other-key');
  const what = isCertain ? 'the same key file' : 'the same name in cluster.xml and the same key file';
  return remedy(`both have ${what}`, to, copied(config.heartbeat.auth, from, to));
}

function sameName(from: string, to: string, configFile = '/etc/picket/cluster.xml'): Remedy {
  return remedy('both have the same name in cluster.xml', to, copied(configFile, from, to));
}

/** Takes a file from the other node, and starts the daemon again with it. */
function copied(file: string, from: string, to: string): Advice {
  const copy = { command: ['scp', `${from}:${file}`, file], on: to };
  const restart = { command: ['systemctl', 'restart', 'picket'], on: to };
  return advise`${copy} && ${restart}`;
}

/** Mostly a firewall, or a switch that has learnt a wrong port. */
function bothWays(self: NodeId, id: NodeId, config: Sight['config']): Remedy {
  const [from = '', to = ''] = [self, id].map(
    (one) => config.nodes.find((node) => node.id === one)?.addresses[0]?.ip,
  );
  const ping = { command: ['ping', '-c', '3', '-I', from, to], on: nameOfNode(config.nodes, self) };
  const [a, b] = [nameOfNode(config.nodes, self), nameOfNode(config.nodes, id)];
  return remedy(`packets pass from ${a} to ${b} as well: look at firewalls and the switch`, a, ping);
}
