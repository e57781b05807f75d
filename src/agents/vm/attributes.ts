/** Attributes of a `<vm>` element. docs/agents.md describes them. */
import type { AttributeFinding, AttributeSpec } from '#src/config/agent.ts';
import { parseFlag } from '#src/config/reading/attribute-values.ts';
import { attribute, doubtful, ignored, isOn, needless, wrong } from '../mapped/attribute-kinds.ts';
import { type DriverAttribute, driverOf } from './driver.ts';
import { isEncrypted } from './encryption.ts';
import { reviewLiveness } from './liveness-check.ts';
import { reviewMigrateOptions } from './migrate-options.ts';
import { hypervisorUri, isTunneled } from './settings.ts';

const LIVE = { reconfigurable: true } as const;

/** Attributes that the RHEL 5 rgmanager agent passed to `xm create`. */
const OF_XM = [
  ...['bootloader', 'rootdisk_physical', 'rootdisk_virtual', 'swapdisk_physical', 'swapdisk_virtual', 'vif'],
];

/**
 * The attributes of rgmanager's vm.sh, plus newer libvirt options. Changing a `LIVE` one does not restart the guest.
 */
export const VM_ATTRIBUTES: readonly AttributeSpec[] = [
  attribute('name', { required: true }),
  attribute('xmlfile', { type: 'path', ...LIVE }),
  attribute('path', LIVE),
  attribute('hypervisor', { default: 'auto', choices: ['auto', 'qemu', 'xen'], formerly: { kvm: 'qemu' } }),
  attribute('hypervisor_uri', { default: 'auto' }),
  attribute('migrate', { default: 'live', choices: ['live', 'pause', 'fallback', 'never'], ...LIVE }),
  attribute('migration_mapping', LIVE),
  attribute('migration_uri', { default: 'auto', ...LIVE }),
  attribute('migrate_transport', { default: 'ssh', choices: ['ssh', 'tls', 'tcp'], ...LIVE }),
  attribute('tunnelled', { type: 'boolean', ...LIVE }),
  attribute('migrate_bandwidth', { type: 'integer', ...LIVE }),
  attribute('migrate_timeout', { type: 'duration', ...LIVE }),
  attribute('auto_converge', { type: 'boolean', default: 'yes', ...LIVE }),
  attribute('postcopy', { type: 'boolean', default: 'no', ...LIVE }),
  attribute('migrate_unsafe', { type: 'boolean', default: 'no', ...LIVE }),
  attribute('ignore_cpu_features', LIVE),
  attribute('shutdown_timeout', { type: 'duration', default: '120s', ...LIVE }),
  attribute('no_kill', { type: 'boolean', default: 'no', ...LIVE }),
  attribute('announce', { type: 'boolean', default: 'yes', ...LIVE }),
  attribute('on_shutdown', { default: 'restart', choices: ['restart', 'stay'], ...LIVE }),
  attribute('backup', { type: 'boolean', default: 'yes', ...LIVE }),
  attribute('snapshot', { type: 'path', ...LIVE }),
  attribute('status_program', LIVE),
  attribute('alive', LIVE),
  attribute('alive_timeout', { type: 'duration', default: '60s', ...LIVE }),
  attribute('boot_timeout', { type: 'duration', default: '5m', ...LIVE }),
  attribute('memory', { type: 'integer', ...LIVE }),
  attribute('migrate_options', LIVE),
  needless('use_virsh'),
  needless('uuid'),
  ...OF_XM.map((name) => ({
    ...ignored(name, "this is part of the guest's libvirt definition"),
    ...LIVE,
  })),
];

/** Whether virsh would interpret the name as a domain ID or UUID. */
export function isAmbiguous(name: string): boolean {
  return /^(?:\d+|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|[0-9a-f]{32})$/i.test(name);
}

export function reviewGuest(attributes: Readonly<Record<string, string>>): readonly AttributeFinding[] {
  const text = (name: string): string => attributes[name]?.trim() ?? '';
  const findings: AttributeFinding[] = [];
  const reject = (...finding: Parameters<typeof wrong>): void => void findings.push(wrong(...finding));
  if (parseFlag(text('use_virsh')) === false)
    reject('use_virsh', 'use_virsh="0" selects xm, which no longer exists', 'remove the attribute');
  if (isAmbiguous(text('name')))
    reject(
      'name',
      `virsh would interpret the name "${text('name')}" as a domain ID or UUID`,
      'rename the domain',
    );
  const uri = text('migration_uri');
  if (uri !== '' && uri !== 'auto' && !uri.includes('%s'))
    reject(
      'migration_uri',
      `migration_uri="${uri}" uses the same host for every target`,
      'use %s in place of the host name',
    );
  // This is only a warning, because released versions accept the file and can run the guest.
  if (/^(?:xenmigr|tcp):/i.test(uri))
    findings.push(
      doubtful(
        'migration_uri',
        `migration_uri="${uri}" is not a libvirt connection URI, so every migration would fail`,
        'remove the attribute; use migration_mapping to select a network',
      ),
    );
  const mapping = text('migration_mapping');
  const odd = mapping.split(',').find((pair) => mapping !== '' && !/^\s*[^:\s]+:\S+\s*$/.test(pair));
  if (odd !== undefined)
    reject(
      'migration_mapping',
      `"${odd.trim()}" is not in the form NODE:HOST`,
      'e.g. n01:10.0.1.1,n02:10.0.1.2',
    );
  if (Number(text('migrate_bandwidth')) < 0)
    reject('migrate_bandwidth', 'migrate_bandwidth must be a positive number of MiB/s');
  const libvirt = hypervisorUri(attributes);
  const idle = libvirt === undefined ? [] : unsupportedAttributes(attributes, libvirt);
  return [
    ...findings,
    ...reviewTunnel(attributes),
    ...reviewMigrateOptions(attributes),
    ...reviewLiveness(attributes, libvirt === undefined || driverOf(libvirt).hasMonitor),
    ...idle.map(({ name, why }) => doubtful(name, `${name} has no effect: ${why}`, 'remove the attribute')),
  ];
}

function reviewTunnel(attributes: Readonly<Record<string, string>>): readonly AttributeFinding[] {
  if (!isTunneled(attributes)) return [];
  const findings: AttributeFinding[] = [];
  // Released versions accept post-copy together with a tunnel from migrate_options.
  const conflict = isOn(attributes['tunnelled'], false) ? wrong : doubtful;
  if (isOn(attributes['postcopy'], false))
    findings.push(
      conflict(
        'postcopy',
        'postcopy cannot be combined with tunnelled',
        'remove postcopy, or set tunnelled="no" on this guest, whose memory is then not encrypted',
      ),
    );
  const uri = attributes['migration_uri']?.trim() || 'auto';
  if (uri === 'auto' ? attributes['migrate_transport']?.trim() === 'tcp' : !isEncrypted(uri))
    findings.push(
      doubtful(
        uri === 'auto' ? 'migrate_transport' : 'migration_uri',
        'tunnelled does not encrypt the memory, because the connection to libvirt is not encrypted',
        'use ssh or tls as the transport',
      ),
    );
  return findings;
}

/** Returns the configured attributes that the URI's driver does not support, with the reasons. */
export function unsupportedAttributes(
  attributes: Readonly<Record<string, string>>,
  uri: string,
): readonly { readonly name: string; readonly why: string }[] {
  const lacks = Object.entries(driverOf(uri).lacks) as [DriverAttribute, string][];
  return lacks.filter(([name]) => isSet(attributes[name])).map(([name, why]) => ({ name, why }));
}

function isSet(value = ''): boolean {
  return value.trim() !== '' && parseFlag(value) !== false;
}
