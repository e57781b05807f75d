/** Finds the media that were inserted into a running guest, but that a migration's target lacks. A standby checks only the definition. */
import type { MigrationFault } from '#src/cluster/base/call-schemas.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { advise } from '#src/conditions/advise.ts';
import { run } from '#src/conditions/step.ts';
import { guestsOf, type KeptGuest } from '#src/config/guests.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { type DomainDisk, parseDomain } from '#src/libvirt/domain-xml.ts';
import { isHostPath, providedFor } from '#src/preflight/provided.ts';
import type { PartContext } from '../part.ts';

export interface LiveMedia {
  /** A text that changes when a medium is inserted or ejected on this node. */
  state(): string;
  /** Never rejects. */
  faults(guests: readonly KeptGuest[], to: NodeConfig): Promise<readonly MigrationFault[]>;
}

export function createLiveMedia({
  self,
  config,
  nodeName,
  rpc,
  core,
  state,
}: Pick<PartContext, 'self' | 'config' | 'nodeName' | 'rpc' | 'core' | 'state'>): LiveMedia {
  /** The last reply by target and guest, because a timeout does not prove a repair. */
  const missing = new Map<string, readonly string[]>();

  /** The read-only disks that a guest on this node needs as it is running now. */
  function mediaOf({ service, resource }: KeptGuest): readonly DomainDisk[] {
    const { live } = state.guests.get(resource.name) ?? {};
    if (live === undefined || serviceEntry(state.committed, service)?.owner !== self) return [];
    const disks = parseDomain(live)?.disks ?? [];
    return disks.filter(({ readonly, optional, source }) => readonly && !optional && source.startsWith('/'));
  }

  async function faultsOf(
    guest: KeptGuest,
    to: NodeConfig,
    definition = '',
  ): Promise<readonly MigrationFault[]> {
    const { name } = guest.resource;
    const media = mediaOf(guest).filter(({ source }) => isHostPath(source, providedFor(config(), name)));
    if (media.length === 0) return [];
    const defined = parseDomain(definition)?.disks ?? [];
    const paths = media.flatMap(({ source }) => (defined.some((one) => one.source === source) ? [] : source));
    const reply =
      paths.length === 0 ? { missing: paths } : await rpc().ask(to.id, 'missing-paths', { paths });
    const key = `${to.id} ${name}`;
    if (!(reply instanceof Error)) missing.set(key, reply.missing);
    const from = nodeName(self);
    return media
      .filter(({ source }) => missing.get(key)?.includes(source))
      .map(({ target, source, device }) => {
        const removal =
          device === 'disk' ? ['detach-disk', name, target] : ['change-media', name, target, '--eject'];
        return {
          to: to.id,
          services: [guest.service],
          cause: `${name} uses ${source}, which does not exist on ${to.name}`,
          fix: advise`copy the file to ${to.name}, or run on ${from}: ${run(from, 'virsh', ...removal, '--live')}`,
          isConnected: true,
          isMedium: true,
        };
      });
  }

  return {
    state: () =>
      [...guestsOf(config()).values()]
        .flatMap(mediaOf)
        .map(({ source }) => source)
        .join(),
    async faults(all, to) {
      const guests = all.filter((guest) => mediaOf(guest).length > 0);
      if (guests.length === 0) return [];
      const stored = await core.storedDefinitions(guests.map(({ resource }) => resource.name));
      const faults = guests.map((guest) => faultsOf(guest, to, stored.get(guest.resource.name)));
      return (await Promise.all(faults)).flat();
    },
  };
}
