/**
 * Starts hosts that are off, or have no daemon, after everything was repaired: somebody presses the button. Of two
 * nodes the one that is up starts the other by itself, by the fence device, when it knows it as a member or lost (L1).
 */
import { doubtedDevices } from '#src/cluster/fence-devices/doubted-devices.ts';
import { directive, rebootKey, standbyKey } from '#src/cluster/ledger/directive-records.ts';
import { lastFenceOf } from '#src/cluster/ledger/records.ts';
import { nodeRecord, toLedger } from '#src/membership/ledger.ts';
import { readLedger } from './ledger-file.ts';
import type { World } from './world-type.ts';

export function lend(world: World, node: number): void {
  const host = world.host(node);
  if (host.powered) host.startDaemon();
  else host.powerOn();
}

/** Starts hosts after the repair: all that need it, or one of two that are both off if it will wake the other. */
export function lendToAll(world: World): void {
  const { hosts, seed } = world;
  const first = hosts[seed % hosts.length];
  const isForOne = hosts.length === 2 && hosts.every(({ powered }) => !powered);
  for (const { id } of hosts) {
    const other = hosts.find((host) => host.id !== id)?.id ?? id;
    if (!isForOne || id === first?.id || !wouldWake(world, other, id)) lend(world, id);
  }
}

/** `other` is off, and the second node will switch it on. */
export function isWoken(world: World, other: number): boolean {
  const [node] = world.hosts.filter(({ id }) => id !== other);
  if (node === undefined || world.hosts.length !== 2 || world.host(other).powered) return false;
  // A node that has a view, as it may with a witness, needs nobody.
  const waits = node.daemon?.activeView === undefined;
  return node.powered && waits && wouldWake(world, node.id, other);
}

/** Whether `node` would switch `other` on, by its stored ledger and the devices in cluster.xml. */
function wouldWake({ config, host }: World, node: number, other: number): boolean {
  const state = readLedger(host(node).disk);
  if (state === undefined) return false;
  const ledger = toLedger(state.records);
  // A node that was shut down before the others wakes nobody.
  if (nodeRecord(ledger, node).standing === 'left' && directive(ledger, rebootKey(node)) === undefined)
    return false;
  const { standing } = nodeRecord(ledger, other);
  const last = lastFenceOf(ledger, other)?.record;
  // An operator may want the other node to be off.
  if (directive(ledger, standbyKey(other)) !== undefined || last?.asked === true) return false;
  const target = config.nodes.find(({ id }) => id === other);
  if (target === undefined) return false;
  // A device that gave a false answer proves nothing.
  const doubted = doubtedDevices(config.nodes, ledger, target);
  const hasDevice = target.fence.some(({ devices }) => devices.length > 0 && !devices.some(doubted));
  return hasDevice && (standing === 'member' || standing === 'lost');
}
