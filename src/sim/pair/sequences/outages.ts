/** Determines from the simulated world whether a guest may stay down without an operator (L1). */
import type { Exemption } from '#src/sim/counts.ts';
import type { Device } from '#src/sim/drbd-device.ts';
import { canStore, isManaged } from '#src/sim/rules/pair-history.ts';
import { NODES } from '../config.ts';
import type { Site } from './events.ts';

export interface Outage {
  /** Undefined if the guest must run again automatically. */
  readonly exemption: Exemption | undefined;
  /** The node whose status must offer a command that starts the guest. */
  readonly remedyOn?: number;
  /** The host that the operator must power off first. */
  readonly powerOff?: number;
}

export function judgeOutage(site: Site, device: Device): Outage {
  const { world, lan } = site;
  const copy = (node: number) => world.drbd.side(device, node);
  // Of two equal copies, an operator chooses the UpToDate one, or else the one whose host can power off its peer.
  const rank = (node: number): number =>
    2 * Number(copy(node).disk === 'UpToDate') + Number(hasFenceDevice(site, 3 - node));
  const hangs = (node: number): boolean => world.drbd.disks.speed(node) === 'hangs' && !copy(node).dead;
  const usable = NODES.filter((id) => {
    const host = world.host(id);
    if (hangs(id)) return false;
    return isManaged(host) && canStore(host) && lan.forwards(`host${id}`) && copy(id).disk !== 'Inconsistent';
  }).toSorted((a, b) => copy(b).data - copy(a).data || rank(b) - rank(a));
  const [best] = usable;
  if (best === undefined) return { exemption: 'no-usable-host' };
  const obstacles = usable.map((node) => obstacleOn(site, device, node));
  const [obstacle] = obstacles;
  const peer = world.host(3 - best);
  // A host whose daemon responds is neither fenced by timeout nor confirmed down.
  const responds = world.history.areLinked() && isManaged(peer);
  // L2 forbids the fence of a peer whose working guest has no current copy on the returning host.
  const isSpared = !canStore(peer) && !world.history.hasMetPeer(best) && runsOnlyCopy(site, peer.id);
  const canFence =
    hasFenceDevice(site, peer.id) && !isSpared && obstacle !== 'no-quorum' && obstacle !== 'lone-start';
  const needsFence =
    !canStore(peer) ||
    (hangs(peer.id) && copy(peer.id).role === 'Primary') ||
    obstacle === 'unproven-copy' ||
    obstacle === 'stale-copy';
  if (responds && needsFence && !canFence) return { exemption: 'unfenceable-host', powerOff: peer.id };
  // A witness that cannot store a vote still renews the lease of a host without a daemon.
  const isKept = peer.answers && !isManaged(peer) && site.active.has('witness-read-only');
  if (obstacle === 'no-quorum' && isKept) return { exemption: 'unfenceable-host', powerOff: peer.id };
  const isStuck =
    obstacle === undefined ? responds && !canFence && copy(peer.id).frozen : obstacle !== 'standby';
  if (isStuck && isCutOff(site, device, peer.id))
    return { exemption: 'unreachable-guest', powerOff: peer.id };
  if (obstacles.includes(undefined)) return { exemption: undefined };
  return { exemption: obstacle, remedyOn: best };
}

function runsOnlyCopy({ world: { drbd } }: Site, node: number): boolean {
  return drbd.devices.some(
    (one) =>
      drbd.isUsed(one, node) && !drbd.side(one, node).frozen && drbd.side(one, 3 - node).data < one.written,
  );
}

/** Whether the node runs the guest without its LAN, or without access to any copy. */
function isCutOff({ world, lan }: Site, device: Device, node: number): boolean {
  if (!world.host(node).answers || !world.drbd.isUsed(device, node)) return false;
  const { frozen, disk } = world.drbd.side(device, node);
  return frozen ? disk === 'Inconsistent' : !lan.forwards(`host${node}`);
}

function obstacleOn(site: Site, device: Device, node: number): Exemption | undefined {
  const { drbd, history, host, config, isEvacuated } = site.world;
  const peer = host(3 - node);
  const { data, disk, stayedUp } = drbd.side(device, node);
  if (data < device.written || disk === 'Outdated') return 'stale-copy';
  const isWitnessProof = history.hasWitness(node) && !history.mayBeIndependent(peer.id);
  if (!history.areLinked() || !isManaged(peer) || !canStore(peer)) {
    if (config.quorum.witness === undefined) {
      if (!history.hasMetPeer(node)) return 'lone-start';
    } else if (!history.hasWitness(node) && !history.mustBeIndependent(node)) return 'no-quorum';
    // A restarted daemon cannot rule out that the peer has connected to a running copy since it was fenced.
    const isUnobserved = stayedUp && !history.hasMetPeer(node);
    const fencesItself = config.watchdog !== undefined && isWitnessProof && !isUnobserved;
    if (!fencesItself && !hasFenceDevice(site, peer.id)) return 'unproven-fence';
  }
  if (disk === 'Consistent' && !(isWitnessProof && history.hasOutlivedPeer(node))) return 'unproven-copy';
  // An operator may have made a peer that has power continue without the witness while this host was down.
  if (history.hasFoundPeerOn(node)) return 'possible-waiver';
  const remote = drbd.side(device, peer.id);
  // DRBD 8.4 makes any copy UpToDate next to a diskless peer, so that state proves nothing after a boot.
  if (remote.dead && host(node).losses > 0) return 'unproven-copy';
  return isEvacuated(node) && disk === 'UpToDate' ? 'standby' : undefined;
}

export function hasFenceDevice({ world, lan, active }: Site, target: number): boolean {
  const devices = world.config.nodes.flatMap(({ fence }) => fence.flatMap((method) => method.devices));
  const hasBmc = lan.forwards(`bmc${target}`) && !active.has(`cords:${target}`);
  return hasBmc || devices.some(({ attributes }) => 'outlet' in attributes);
}
