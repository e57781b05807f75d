/** Parses a guest's attributes. Parsing is lenient because the configuration has already been validated. */
import type { Millis } from '#src/base/ports.ts';
import { QEMU_URI, XEN_URI } from '#src/libvirt/host-uri.ts';
import { type Attributes, durationOf } from '../attributes.ts';
import { isOn } from '../mapped/attribute-kinds.ts';
import { given } from '../mapped/mapped-type.ts';
import type { Driver } from './driver.ts';
import { asksFor } from './migrate-options.ts';

export const SHUTDOWN_TIMEOUT_MS = 120_000;

export interface GuestSettings {
  readonly xmlfile: string | undefined;
  readonly path: readonly string[];
  readonly snapshot: string | undefined;
  readonly statusProgram: string | undefined;
  readonly noKill: boolean;
  readonly announces: boolean;
  readonly staysOff: boolean;
  readonly shutdownTimeout: Millis;
  readonly memoryMiB: number | undefined;
}

export function guestSettings(attributes: Attributes): GuestSettings {
  return {
    xmlfile: given(attributes, 'xmlfile'),
    path: (given(attributes, 'path') ?? '').split(':').filter((directory) => directory !== ''),
    snapshot: given(attributes, 'snapshot')?.replace(/\/+$/, ''),
    // Some rgmanager versions used "0" as the default.
    statusProgram: unless('0', given(attributes, 'status_program')),
    noKill: isOn(attributes['no_kill'], false),
    announces: isOn(attributes['announce'], true),
    staysOff: given(attributes, 'on_shutdown') === 'stay',
    shutdownTimeout: durationOf(attributes, 'shutdown_timeout', SHUTDOWN_TIMEOUT_MS),
    memoryMiB: positive(attributes, 'memory'),
  };
}

export interface MigrationSettings {
  readonly pause: boolean;
  /** Migration hosts, keyed by lowercase node name. */
  readonly mapping: ReadonlyMap<string, string>;
  readonly uri: string | undefined;
  readonly transport: string;
  readonly tunnelled: boolean;
  /** The default, unless `tunnelled` is set. */
  readonly tunnelsIfShared: boolean;
  readonly bandwidthMiB: number | undefined;
  /** Undefined if the migration may continue for as long as it makes progress. */
  readonly timeout: Millis | undefined;
  readonly autoConverge: boolean;
  readonly postcopy: boolean;
  readonly unsafe: boolean;
  readonly compressed?: boolean;
}

export function migrationSettings(attributes: Attributes, { lacks }: Driver): MigrationSettings {
  const pairs = (given(attributes, 'migration_mapping') ?? '').split(',').map((pair) => pair.trim());
  return {
    pause: given(attributes, 'migrate') === 'pause',
    mapping: new Map(
      pairs
        .filter((pair) => pair.includes(':'))
        .map((pair) => [pair.slice(0, pair.indexOf(':')).toLowerCase(), pair.slice(pair.indexOf(':') + 1)]),
    ),
    uri: unless('auto', given(attributes, 'migration_uri')),
    transport: given(attributes, 'migrate_transport') ?? 'ssh',
    tunnelled: isTunneled(attributes),
    tunnelsIfShared: isOn(attributes['tunnelled'], true),
    bandwidthMiB: 'migrate_bandwidth' in lacks ? undefined : positive(attributes, 'migrate_bandwidth'),
    timeout: migrateTimeout(attributes),
    autoConverge: !('auto_converge' in lacks) && isOn(attributes['auto_converge'], true),
    postcopy: !('postcopy' in lacks) && isOn(attributes['postcopy'], false) && !isTunneled(attributes),
    unsafe:
      !('migrate_unsafe' in lacks) && isOn(attributes['migrate_unsafe'], asksFor(attributes, '--unsafe')),
  };
}

/** A guest whose `migrate_options` ask for QEMU's own TLS gets the tunnel, so that its memory is not sent unencrypted. */
export function isTunneled(attributes: Attributes): boolean {
  return isOn(attributes['tunnelled'], asksFor(attributes, '--tunnelled') || asksFor(attributes, '--tls'));
}

export function migrateTimeout(attributes: Attributes): Millis | undefined {
  const timeout = durationOf(attributes, 'migrate_timeout', Infinity);
  return timeout === Infinity ? undefined : timeout;
}

/** URI of the configured hypervisor; undefined for the host's own. */
export function hypervisorUri(attributes: Attributes): string | undefined {
  const hypervisor = given(attributes, 'hypervisor');
  const named = hypervisor === 'qemu' ? QEMU_URI : hypervisor === 'xen' ? XEN_URI : undefined;
  return unless('auto', given(attributes, 'hypervisor_uri')) ?? named;
}

function unless(placeholder: string, value: string | undefined): string | undefined {
  return value === placeholder ? undefined : value;
}

function positive(attributes: Attributes, name: string): number | undefined {
  const value = Number(given(attributes, name));
  return value > 0 ? Math.trunc(value) : undefined;
}
