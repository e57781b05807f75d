/** Builds the arguments for `virsh migrate` and the routes to the target. */
import type { MigrationTarget } from '#src/config/agent.ts';
import type { Driver } from './driver.ts';
import type { MigrationSettings } from './settings.ts';

export interface Route {
  /** URI of the target's libvirt, as seen from this host. */
  readonly uri: string;
  /** Destination of the memory stream; undefined lets libvirt choose. */
  readonly data: string | undefined;
}

/** Returns the routes in order of preference: one from `migration_mapping` or `migration_uri`, or one per address. */
export function routesTo(
  target: MigrationTarget,
  settings: MigrationSettings,
  driver: Driver,
): readonly Route[] {
  const mapped = settings.mapping.get(target.nodeName.toLowerCase());
  const dataTo = (host: string): string | undefined => (settings.tunnelled ? undefined : `tcp://${host}`);
  if (settings.uri !== undefined) {
    const host = bracketed(mapped ?? target.nodeName);
    const data = mapped === undefined ? undefined : dataTo(host);
    return [{ uri: settings.uri.replaceAll('%s', host), data }];
  }
  const hosts = (mapped === undefined ? target.addresses : [mapped]).map(bracketed);
  return hosts.map((host) => ({ uri: driver.uriOf(settings.transport, host), data: dataTo(host) }));
}

/**
 * The bandwidth limit in MiB/s before the switch to post-copy. A post-copy migration cannot make the guest arrive
 * paused, so it is safe only after the switch, when libvirt no longer resumes the source. The low limit keeps the
 * migration from completing before then.
 */
const BEFORE_SWITCH = '1';
/** One channel takes at most one CPU. With more, an error can hang QEMU before 11.0 (fixed by 37c74b1dbb). */
const ZSTD = ['--parallel', '--parallel-connections', '1', '--comp-methods', 'zstd'];

/** The arguments that follow `virsh --connect URI`. The definition is copied to the target and kept on both hosts. */
export function migrateArguments(
  name: string,
  { uri, data }: Route,
  settings: MigrationSettings,
): readonly string[] {
  const { pause, tunnelled, unsafe, bandwidthMiB, postcopy, autoConverge, compressed = false } = settings;
  const limit = (option: string): string[] =>
    bandwidthMiB === undefined ? [] : [option, String(bandwidthMiB)];
  return [
    ...['migrate', '--p2p', '--persistent'],
    ...(pause ? [] : ['--live']),
    ...(tunnelled ? ['--tunnelled'] : []),
    ...(unsafe ? ['--unsafe'] : []),
    ...(!pause && autoConverge ? ['--auto-converge'] : []),
    ...(postcopy
      ? ['--postcopy', '--bandwidth', BEFORE_SWITCH, ...limit('--postcopy-bandwidth')]
      : ['--suspend', ...limit('--bandwidth')]),
    // QEMU would compare the remaining memory with the compressed rate, and throttle a guest instead of switching over.
    ...(compressed ? [...ZSTD, ...limit('--available-switchover-bandwidth')] : []),
    ...['--domain', name, '--desturi', uri],
    ...(data === undefined ? [] : ['--migrateuri', data]),
  ];
}

function bracketed(host: string): string {
  return host.includes(':') && !host.startsWith('[') ? `[${host}]` : host;
}
