/** A stand-in for picketd and its API. Services start immediately, and guests run on the first node. */

import { good } from '#src/admin/setup/cluster-files.ts';
import type { Cluster } from '#src/admin/storage/node.ts';
import type { DrbdUseDataCommand } from '#src/api/types/commands.ts';
import type { GuestAddCommand, GuestEditCommand } from '#src/api/types/guest-commands.ts';
import { addGuest } from '#src/config/edit/add-guest.ts';
import { SNAPSHOT_SERVICE } from '#src/config/edit/held-guests.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig, ResourceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { adjust, demote, promote } from './drbd.ts';
import { volumeAt } from './lvm.ts';
import { Refusal, refuse } from './program.ts';
import { replicate } from './replication.ts';
import { diskPathOf, GIB, type Host, liveXmlOf, peerOf, type World } from './state.ts';
import { openDisk } from './system.ts';

const OK = { ok: true, code: 'SUCCESS', message: '', problems: [], objections: [] };
const HOST_MEMORY = 16 * GIB;
const parsed = new Map<string, ClusterConfig>();

export function configOf(text: string): ClusterConfig {
  const config = parsed.get(text) ?? good(text);
  parsed.set(text, config);
  return config;
}

/** picketd retries a failed action later. */
function attempt(action: () => void): void {
  try {
    action();
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
  }
}

function setActive(
  world: World,
  host: Host,
  { type, name, attributes }: ResourceConfig,
  isActive: boolean,
): void {
  if (type === 'drbd') {
    for (const one of world.hosts) if (one.name !== world.away) attempt(() => adjust(world, one, name));
    replicate(world);
    if (isActive && world.unrecorded?.includes(name)) refuse('the local copy may be outdated');
    (isActive ? promote : demote)(world, host, name);
  } else if (type === 'clvm') {
    const volume = volumeAt(world, host, `${attributes['vg_name']}/${attributes['lv_name']}`);
    volume.activeOn = isActive ? [...new Set([...volume.activeOn, host.name])] : [];
  } else if (type === 'vm' && isActive) {
    const xml = host.definitions.get(name) ?? refuse('failed to get domain');
    host.running.set(name, openDisk(world, host, diskPathOf(xml)).size);
    if (world.away === undefined) peerOf(world, host).definitions.set(name, xml);
  } else if (type === 'vm') {
    host.running.delete(name);
    host.live.delete(name);
  }
}

export function reconcile(world: World): void {
  for (const service of configOf(world.clusterXml).services) {
    const host = world.hosts[service.only === 2 ? 1 : 0];
    const isEnabled = !service.id.startsWith(SNAPSHOT_SERVICE) && !world.disabled.includes(service.id);
    if (host.name === world.away || (isEnabled && world.owners.has(service.id))) continue;
    attempt(() => {
      for (const resource of isEnabled ? startOrder(service) : startOrder(service).toReversed())
        setActive(world, host, resource, isEnabled);
      if (isEnabled) world.owners.set(service.id, host.name);
      else world.owners.delete(service.id);
    });
  }
}

export function reboot(world: World): void {
  for (const { resources, running, live, files } of world.hosts) {
    resources.clear();
    running.clear();
    live.clear();
    for (const path of files.keys()) if (path.startsWith('/run/')) files.delete(path);
  }
  for (const volume of world.sharedGroup?.volumes.values() ?? []) volume.activeOn = [];
  world.owners.clear();
  reconcile(world);
}

/** Starts the resources that a new cluster.xml adds to the running services. */
function startAdded(world: World, before: string): void {
  const known = configOf(before)
    .services.flatMap(startOrder)
    .map(({ id }) => id);
  for (const service of configOf(world.clusterXml).services) {
    const host = world.hosts.find(({ name }) => name === world.owners.get(service.id));
    for (const resource of startOrder(service))
      if (host !== undefined && !known.includes(resource.id)) setActive(world, host, resource, true);
  }
}

/** `beforeChange` rejects if the request is to fail. */
export function createClient(world: World, beforeChange: (text: string) => Promise<void>): Cluster['client'] {
  async function change(text: string, update: Partial<World>): Promise<object> {
    await beforeChange(text);
    const before = world.clusterXml;
    startAdded(Object.assign(world, update), before);
    reconcile(world);
    return OK;
  }
  const client = {
    status: async () => ({
      nodes: world.hosts.map(({ name }) => ({
        name,
        standing: name === world.away ? 'fenced' : 'member',
        links: [{ name: 'cable', up: world.isLinkUp, reason: 'no carrier' }],
      })),
      services: configOf(world.clusterXml).services.map(({ id }) => ({
        id,
        owner: world.owners.get(id),
        state: !world.owners.has(id) ? 'stopped' : world.isMigrating ? 'migrating' : 'started',
      })),
    }),
    explain: async () => [
      { nodes: world.hosts.map(({ name }) => ({ node: name, storageReady: !world.stale.includes(name) })) },
    ],
    service: ({ verb, service, force }: { verb: string; service: string; force?: boolean }) =>
      change(`picket ${verb}${force ? ' --force' : ''}`, {
        disabled: [
          ...world.disabled.filter((id) => id !== service),
          ...(verb === 'disable' ? [service] : []),
        ],
      }),
    config: {
      show: async () => ({ text: world.clusterXml }),
      diff: async (text: string) => configOf(text) && OK,
      push: ({ text }: { text: string }) => change('picket config push', { clusterXml: text }),
    },
    drbd: {
      async useData({ resource, missingOn }: DrbdUseDataCommand) {
        await beforeChange('picket drbd use-data');
        if (missingOn === undefined) return { code: 'FAIL', message: 'the peer may be powered on' };
        world.unrecorded = (world.unrecorded ?? []).filter((name) => name !== resource);
        return OK;
      },
    },
    guests: {
      async definition(name: string) {
        if (!guestsOf(configOf(world.clusterXml)).has(name))
          return { ok: false, message: `there is no guest ${name} in cluster.xml` };
        return { ...OK, definition: world.hosts[0].definitions.get(name), digest: '' };
      },
      storedState: async (name: string) => ({
        ...OK,
        definition: world.hosts[0].definitions.get(name),
        firmware: '',
      }),
      async edit({ name, text, dryRun }: GuestEditCommand) {
        if (dryRun) return { ...OK, definition: text };
        if (world.isMigrating) return { ...OK, ok: false, code: 'AGAIN', message: 'the guest is migrating' };
        await beforeChange('picket guest edit');
        for (const host of world.hosts) {
          const live = liveXmlOf(host, name);
          if (live !== undefined) host.live.set(name, live);
          if (host.name !== world.away && host.definitions.has(name)) host.definitions.set(name, text);
        }
        return OK;
      },
      async add(command: GuestAddCommand) {
        const edited = addGuest(world.clusterXml, { domain: undefined, ...command });
        if ('problem' in edited) throw new Error(edited.problem);
        if (!command.force && (parseDomain(command.definition ?? '')?.memoryKiB ?? 0) * 1024 > HOST_MEMORY)
          return { ...OK, ok: false, problems: ['not enough memory'] };
        if (!command.force && world.away !== undefined && command.without?.includes(world.away) !== true)
          return { ...OK, ok: false, problems: [`${world.away} is offline`] };
        return command.dryRun ? OK : change('picket guest add', { clusterXml: edited.text });
      },
    },
  };
  // The replies contain only the fields that the storage commands read.
  return client as unknown as Cluster['client'];
}
