/** Attributes of a `<vm>` element, for the configuration check and the reference. */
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
  attribute(
    'name',
    'Name of the libvirt domain. Must not be a number or a UUID, which virsh would treat as an ID.',
    {
      required: true,
    },
  ),
  attribute('xmlfile', 'File containing the domain XML. The guest is redefined from it before each start.', {
    type: 'path',
    ...LIVE,
  }),
  attribute(
    'path',
    "Colon-separated directories to search for NAME and NAME.xml if `xmlfile` is not set. If no file is found, libvirt's own definition from any node is used.",
    LIVE,
  ),
  attribute(
    'hypervisor',
    'Hypervisor: `auto`, `qemu` or `xen`. `auto` selects xen on a Xen host and qemu otherwise.',
    {
      default: 'auto',
      choices: ['auto', 'qemu', 'xen'],
      formerly: { kvm: 'qemu' },
    },
  ),
  attribute(
    'hypervisor_uri',
    'Connection URI, as for `virsh -c`. `auto` selects `qemu:///system` or `xen:///`.',
    {
      default: 'auto',
    },
  ),
  attribute(
    'migrate',
    'How the guest moves between nodes. `live` migrates it while it runs. `pause` pauses it during the migration. `fallback` tries a live migration, and stops and starts the guest if that fails. `never` always stops and starts it.',
    { default: 'live', choices: ['live', 'pause', 'fallback', 'never'], ...LIVE },
  ),
  attribute(
    'migration_mapping',
    "Host name or address to use for migrations to each node, as `node:host,node:host`. Defaults to the node's cluster addresses, starting with the replication link.",
    LIVE,
  ),
  attribute(
    'migration_uri',
    'libvirt URI of the target. `%s` is replaced with the node name or its entry in `migration_mapping`. `auto` derives the URI from `migrate_transport`.',
    { default: 'auto', ...LIVE },
  ),
  attribute(
    'migrate_transport',
    "Transport for the connection to the target's libvirt: `ssh`, `tls` or `tcp`.",
    {
      default: 'ssh',
      choices: ['ssh', 'tls', 'tcp'],
      ...LIVE,
    },
  ),
  attribute(
    'tunnelled',
    'Send the guest memory through the `migrate_transport` connection too, which encrypts it with `ssh` or `tls`. This is slower, and excludes `postcopy`. By default, only a migration over a shared network does so.',
    {
      type: 'boolean',
      ...LIVE,
    },
  ),
  attribute(
    'migrate_bandwidth',
    "Maximum migration bandwidth of this guest in MiB/s. By default, a host's migrations share 85 % of the link's speed, if that is known.",
    { type: 'integer', ...LIVE },
  ),
  attribute(
    'migrate_timeout',
    'Time after which a migration is canceled. By default, it is canceled only when it stops making progress. The guest keeps running on the source.',
    {
      type: 'duration',
      ...LIVE,
    },
  ),
  attribute(
    'auto_converge',
    'Gradually throttle a guest that changes its memory faster than it can be transferred.',
    {
      type: 'boolean',
      default: 'yes',
      ...LIVE,
    },
  ),
  attribute(
    'postcopy',
    'If the migration does not converge, or has not finished after half of `migrate_timeout`, repeat it in post-copy mode, in which the guest runs on the target while its memory is transferred. A post-copy migration cannot be canceled, and the guest must reboot if either host or the network fails during it.',
    { type: 'boolean', default: 'no', ...LIVE },
  ),
  attribute(
    'migrate_unsafe',
    'Migrate even if libvirt considers it unsafe. Use this only for shared disks that libvirt mistakes for local ones, such as files on a cluster file system.',
    { type: 'boolean', default: 'no', ...LIVE },
  ),
  attribute(
    'ignore_cpu_features',
    'Comma-separated CPU features that a `host-passthrough` guest may lose in a migration. The guest crashes if it uses one of them.',
    LIVE,
  ),
  attribute(
    'shutdown_timeout',
    'How long to wait for the guest to shut down, from the first power button press.',
    {
      type: 'duration',
      default: '120s',
      ...LIVE,
    },
  ),
  attribute('no_kill', 'Fail even a forced stop instead of destroying a guest that does not shut down.', {
    type: 'boolean',
    default: 'no',
    ...LIVE,
  }),
  attribute(
    'announce',
    "Announce the guest's MAC addresses to the switches after a start or a migration. This requires QEMU, and libvirt then lists the guest as tainted.",
    { type: 'boolean', default: 'yes', ...LIVE },
  ),
  attribute(
    'on_shutdown',
    'What happens when the guest is shut down from inside. `restart` recovers it as after a failure. `stay` disables its service until `picket enable`.',
    { default: 'restart', choices: ['restart', 'stay'], ...LIVE },
  ),
  attribute('backup', 'Include the guest in the scheduled backups.', {
    type: 'boolean',
    default: 'yes',
    ...LIVE,
  }),
  attribute(
    'snapshot',
    "Directory on shared storage. A stop saves the guest's memory there, and the next start restores it.",
    {
      type: 'path',
      ...LIVE,
    },
  ),
  attribute(
    'status_program',
    'Health check, as a command line for `bash -c`. Exit code 0 means healthy. It runs every 30 s, and a start waits until it succeeds.',
    LIVE,
  ),
  attribute(
    'alive',
    'Liveness check: `agent` (the QEMU guest agent), `tcp:ADDRESS:PORT` or `ping:ADDRESS`. Dependents start once the guest responds, and a hung guest is recovered.',
    LIVE,
  ),
  attribute(
    'alive_timeout',
    'Time without a response to `alive` and without disk I/O after which the guest is recovered. With 0, Picket only shows a warning.',
    { type: 'duration', default: '60s', ...LIVE },
  ),
  attribute(
    'boot_timeout',
    'How long a start waits for the first response to `alive`. The start then completes with a warning.',
    { type: 'duration', default: '5m', ...LIVE },
  ),
  attribute(
    'memory',
    "Memory in MiB that the guest needs, for placement and migration. Used only while the guest's definition is unknown.",
    { type: 'integer', ...LIVE },
  ),
  attribute(
    'migrate_options',
    'Options that rgmanager passed to `virsh migrate`. `--unsafe` maps to `migrate_unsafe`, and `--tunnelled` and `--tls` map to `tunnelled`. For other options, the configuration check suggests an attribute.',
    LIVE,
  ),
  needless('use_virsh', 'Picket always uses libvirt, and rejects `0` (xm)'),
  needless('uuid', "the UUID comes from the guest's definition"),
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
  if (parseFlag(text('use_virsh')) === false)
    findings.push(
      wrong('use_virsh', 'use_virsh="0" selects xm, which no longer exists', 'remove the attribute'),
    );
  if (isAmbiguous(text('name')))
    findings.push(
      wrong(
        'name',
        `virsh would interpret the name "${text('name')}" as a domain ID or UUID`,
        'rename the domain',
      ),
    );
  const uri = text('migration_uri');
  if (uri !== '' && uri !== 'auto' && !uri.includes('%s'))
    findings.push(
      wrong(
        'migration_uri',
        `migration_uri="${uri}" uses the same host for every target`,
        'use %s in place of the host name',
      ),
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
    findings.push(
      wrong(
        'migration_mapping',
        `"${odd.trim()}" is not in the form NODE:HOST`,
        'e.g. n01:10.0.1.1,n02:10.0.1.2',
      ),
    );
  if (Number(text('migrate_bandwidth')) < 0)
    findings.push(wrong('migrate_bandwidth', 'migrate_bandwidth must be a positive number of MiB/s'));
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
