/** Applies events to a simulated cluster. */
import type { CommandResult } from '#src/api/types/commands.ts';
import { RESTART_MS, type SimHost } from '#src/sim/host.ts';
import type { SimulatedCluster } from './cluster.ts';
import type { Happening } from './event.ts';
import { speaker } from './today.ts';

/** Longer than any simulation. */
const FOREVER = 1e9;
const NETWORK_RESTART_MS = 3_000;
const DISK_MODES = {
  'system-disk-full': 'full',
  'system-disk-read-only': 'read-only',
  'system-disk-works': 'ok',
} as const;

/** `answered` receives the result of an operator command. */
export function happen(
  cluster: SimulatedCluster,
  what: Happening,
  answered: (result: CommandResult) => void,
): void {
  const { world, power, surroundings, uptime, config } = cluster;
  const host = (): SimHost => world.host('node' in what ? (what.node ?? 0) : 0);
  switch (what.kind) {
    case 'power-off':
    case 'unplug':
      power.off(host(), what.kind === 'unplug' ? 'unplugged' : 'switched');
      break;
    case 'power-on':
      power.on(host());
      break;
    case 'crash':
      power.crash(host());
      break;
    case 'hang':
      host().pause(FOREVER);
      uptime.updateAll();
      break;
    case 'wake':
      host().wake();
      uptime.updateAll();
      break;
    case 'daemon-dies':
      host().killDaemon(RESTART_MS);
      break;
    case 'daemon-ends':
      host().killDaemon();
      break;
    case 'daemon-hangs':
      host().stopDaemon(FOREVER);
      break;
    case 'daemon-starts':
      host().startDaemon();
      break;
    case 'leave':
      void host().leaveWhenPossible();
      break;
    case 'cut':
    case 'repair':
      for (const link of what.link === undefined ? config.heartbeat.links.keys() : [what.link])
        surroundings.setLink(link, what.node, what.kind === 'repair');
      failCutOff(cluster);
      break;
    case 'network-restarts':
      world.bridges.restart(what.node, NETWORK_RESTART_MS);
      break;
    case 'data-disk-fails':
    case 'data-disk-works':
      for (const { name } of world.drbd.devices)
        world.drbd.setDiskDead(name, what.node, what.kind === 'data-disk-fails');
      break;
    case 'system-disk-full':
    case 'system-disk-read-only':
    case 'system-disk-works':
      host().disk.become(DISK_MODES[what.kind]);
      break;
    case 'device-fails':
    case 'device-works':
      power.setDevice(what.device, what.kind === 'device-works');
      break;
    case 'fence-fails':
    case 'fence-works':
      power.setFence(what.node, what.kind === 'fence-works');
      break;
    case 'ping-silent':
    case 'ping-answers':
      surroundings.setTarget(what.address, what.kind === 'ping-answers');
      break;
    case 'witness-silent':
    case 'witness-answers':
      world.witness.reach.setUp(what.kind === 'witness-answers');
      break;
    case 'check-fails':
    case 'check-passes':
      surroundings.setCheck(what.check, what.node, what.kind === 'check-passes');
      break;
    case 'service-fails':
    case 'no-start':
    case 'no-stop':
    case 'starts-again':
      applyServiceFault(cluster, what);
      break;
    default:
      runCommand(cluster, what, answered);
  }
}

/** Fails the running services whose addresses have become unreachable. */
function failCutOff({ config, world, stubAgents, isCutOff }: SimulatedCluster): void {
  for (const service of config.services) {
    for (const host of world.hosts) {
      if (!world.where(service.id).includes(host.id) || !isCutOff(service, host.id)) continue;
      world.services.crash(service.id, host.id);
      stubAgents.died(service.id, host.name);
    }
  }
}

function applyServiceFault(
  { config, world, stubAgents, failing }: SimulatedCluster,
  what: Extract<Happening, { readonly kind: 'service-fails' | 'no-start' | 'no-stop' | 'starts-again' }>,
): void {
  const node = 'node' in what ? what.node : undefined;
  const services = config.services.filter(({ id, instanceOf }) => [id, instanceOf].includes(what.service));
  for (const { id } of services) {
    for (const host of world.hosts) {
      if (node !== undefined && host.id !== node) continue;
      if (what.kind === 'starts-again') failing.delete(`start ${id}@${host.id}`);
      if (what.kind === 'no-start') failing.add(`start ${id}@${host.id}`);
      if (what.kind === 'no-stop') failing.add(`stop ${id}@${host.id}`);
      const dies = what.kind === 'service-fails' || what.kind === 'no-start';
      if (!dies || !world.where(id).includes(host.id)) continue;
      world.services.crash(id, host.id);
      stubAgents.died(id, host.name);
    }
  }
}

function runCommand(
  cluster: SimulatedCluster,
  what: Extract<Happening, { readonly kind: 'command' | 'standby' | 'online' | 'reboot' | 'fence' }>,
  answered: (result: CommandResult) => void,
): void {
  const daemon = speaker(cluster);
  const name = (id: number): string => cluster.world.host(id).name;
  if (daemon === undefined) {
    answered({ code: 'FAIL', message: 'no daemon is running to accept the command', owner: null });
    return;
  }
  const answer = (): Promise<CommandResult> => {
    if (what.kind === 'fence') return daemon.fence({ node: name(what.node), action: 'configured' });
    if (what.kind !== 'command') return daemon.restrict({ verb: what.kind, node: name(what.node) });
    const { verb, service, node } = what;
    return daemon.service({ verb, service, ...(node !== undefined && { node: name(node) }) });
  };
  void answer().then(answered);
}
