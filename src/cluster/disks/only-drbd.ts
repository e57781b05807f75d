/** Determines whether the two hosts could run every service at the same time without writing to the same disk. */
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';

/** These types can activate storage whose devices cluster.xml does not name. */
const OPAQUE_TYPES: ReadonlySet<string> = new Set(['lvm', 'clvm', 'ocf']);

/**
 * Whether every service needs DRBD, and has no other storage. `writtenBy` returns undefined for a guest whose definition
 * has not been read. The result is undefined if it depends on such a guest.
 */
export function usesOnlyDrbd(
  services: readonly ServiceConfig[],
  writtenBy: (resource: ResourceConfig) => readonly string[] | undefined,
): boolean | undefined {
  const needsDrbd = (service: ServiceConfig): boolean =>
    service.depend.length > 0 || startOrder(service).some(({ type }) => type === 'drbd');
  if (!services.every(needsDrbd)) return false;
  const resources = services.flatMap(startOrder);
  // Each of these file systems is checked as a resource too.
  const mounts = resources.flatMap(({ attributes }) => attributes['mountpoint']?.replace(/\/*$/, '/') ?? []);
  const isOnDrbd = (source: string): boolean =>
    ['/dev/drbd', ...mounts].some((one) => source.startsWith(one));
  const verdicts = resources.map((resource) => {
    const sources = writtenBy(resource);
    const mayBeStorage = OPAQUE_TYPES.has(resource.type) || 'mountpoint' in resource.attributes;
    return sources?.length === 0 ? !mayBeStorage : sources?.every(isOnDrbd);
  });
  if (verdicts.includes(false)) return false;
  return verdicts.includes(undefined) ? undefined : true;
}
