/** Attributes of a `<vm>` element, for the configuration check and the reference. */
import { parseFlag } from '#src/config/attribute-values.ts';
import type { AttributeFinding, AttributeSpec } from '../agent.ts';
import { attribute, doubtful, ignored, isOn, needless, wrong } from '../mapped/attribute-kinds.ts';
import { type DriverAttribute, driverOf } from './driver.ts';
import { reviewMigrateOptions } from './migrate-options.ts';
import { hypervisorUri } from './settings.ts';

const LIVE = { reconfigurable: true } as const;

/** Attributes that rgmanager's agent of RHEL 5 gave to `xm create`. */
const OF_XM = [
  ...['bootloader', 'rootdisk_physical', 'rootdisk_virtual', 'swapdisk_physical', 'swapdisk_virtual', 'vif'],
];

/** Attributes of rgmanager's vm.sh, then those that libvirt needs today. A changed `LIVE` one restarts no guest. */
export const VM_ATTRIBUTES: readonly AttributeSpec[] = [
  attribute(
    'name',
    'The name of its domain in libvirt. Not digits only, nor a uuid: virsh takes these for something else.',
    {
      required: true,
    },
  ),
  attribute('xmlfile', 'A file with its libvirt definition, defined again before each start.', {
    type: 'path',
    ...LIVE,
  }),
  attribute(
    'path',
    'Folders, separated by colons, searched for NAME and NAME.xml when there is no `xmlfile`. Without both, and where nothing is found, what libvirt knows of the guest counts, on whatever node.',
    LIVE,
  ),
  attribute('hypervisor', '`auto`, `qemu` or `xen`; `auto` is xen on a Xen host, else qemu.', {
    default: 'auto',
    choices: ['auto', 'qemu', 'xen'],
    formerly: { kvm: 'qemu' },
  }),
  attribute('hypervisor_uri', 'As for `virsh -c`; `auto` is `qemu:///system` or `xen:///`.', {
    default: 'auto',
  }),
  attribute(
    'migrate',
    '`live`; `pause`: the guest stands still meanwhile; `fallback`: live, and when that fails stopped and started; `never`: always stopped and started.',
    { default: 'live', choices: ['live', 'pause', 'fallback', 'never'], ...LIVE },
  ),
  attribute(
    'migration_mapping',
    '`node:host,node:host`: under which name or address a node is reached for migrations. Others are reached at their first address in the cluster.',
    LIVE,
  ),
  attribute(
    'migration_uri',
    "URI of the target's libvirt, with `%s` for the node's name (or what `migration_mapping` has for it); `auto` follows `migrate_transport`.",
    { default: 'auto', ...LIVE },
  ),
  attribute('migrate_transport', '`ssh`, `tls` or `tcp`: how libvirt reaches the libvirt of the target.', {
    default: 'ssh',
    choices: ['ssh', 'tls', 'tcp'],
    ...LIVE,
  }),
  attribute(
    'tunnelled',
    'The memory goes through the connection of `migrate_transport`, too. Safe on an open network, and slower.',
    {
      type: 'boolean',
      default: 'no',
      ...LIVE,
    },
  ),
  attribute('migrate_bandwidth', 'At most that many MiB/s.', { type: 'integer', ...LIVE }),
  attribute('migrate_timeout', 'A migration that takes longer is cancelled; the guest stays.', {
    type: 'duration',
    default: '10m',
    ...LIVE,
  }),
  attribute(
    'auto_converge',
    'A guest that changes its memory faster than it can be sent is slowed down by and by.',
    {
      type: 'boolean',
      default: 'yes',
      ...LIVE,
    },
  ),
  attribute(
    'postcopy',
    'If the migration has not finished after half of `migrate_timeout`, it is repeated in post-copy mode: the guest runs on the target while its memory follows. That cannot be canceled, and the guest has to boot again if either host or the network fails meanwhile.',
    { type: 'boolean', default: 'no', ...LIVE },
  ),
  attribute(
    'migrate_unsafe',
    'Migrates although libvirt calls it unsafe. Only for disks that all nodes share, and that libvirt takes for local ones (files on a cluster file system).',
    { type: 'boolean', default: 'no', ...LIVE },
  ),
  attribute(
    'shutdown_timeout',
    'From the first press of the power button to the destruction of a guest that does not heed it.',
    {
      type: 'duration',
      default: '120s',
      ...LIVE,
    },
  ),
  attribute('no_kill', 'A guest that does not heed the power button is never destroyed: the stop fails.', {
    type: 'boolean',
    default: 'no',
    ...LIVE,
  }),
  attribute(
    'snapshot',
    'A folder on shared storage: a stop saves the guest there with its memory, a start goes on from that.',
    {
      type: 'path',
      ...LIVE,
    },
  ),
  attribute(
    'status_program',
    'A line for `bash -c`; exit code 0 means healthy. Every 30 s, and a start waits for it.',
    LIVE,
  ),
  attribute(
    'memory',
    'MiB that a target must have free, when the definition is not known there yet; else what the definition says.',
    { type: 'integer', ...LIVE },
  ),
  attribute(
    'migrate_options',
    "What rgmanager's `virsh migrate` got: `--unsafe` and `--tunnelled` are `migrate_unsafe` and `tunnelled`; for others the check names the attribute.",
    LIVE,
  ),
  needless('use_virsh', 'it is always virsh; `0` (xm) is refused'),
  needless('uuid', 'the definition has it'),
  ...OF_XM.map((name) => ({
    ...ignored(name, 'it stands in the definition of the guest in libvirt'),
    ...LIVE,
  })),
];

/** Whether virsh takes the name for a domain's number or uuid. */
export function isAmbiguous(name: string): boolean {
  return /^(?:\d+|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|[0-9a-f]{32})$/i.test(name);
}

export function reviewGuest(attributes: Readonly<Record<string, string>>): readonly AttributeFinding[] {
  const text = (name: string): string => attributes[name]?.trim() ?? '';
  const findings: AttributeFinding[] = [];
  if (parseFlag(text('use_virsh')) === false)
    findings.push(wrong('use_virsh', 'use_virsh="0" asks for xm, which is no more', 'leave it out'));
  if (isAmbiguous(text('name')))
    findings.push(
      wrong(
        'name',
        `virsh takes "${text('name')}" for a number or a uuid, not for a name`,
        'rename the domain',
      ),
    );
  const uri = text('migration_uri');
  if (uri !== '' && uri !== 'auto' && !uri.includes('%s'))
    findings.push(
      wrong(
        'migration_uri',
        `migration_uri="${uri}" names one host for every target`,
        'write %s for the host',
      ),
    );
  const mapping = text('migration_mapping');
  const odd = mapping.split(',').find((pair) => mapping !== '' && !/^\s*[^:\s]+:\S+\s*$/.test(pair));
  if (odd !== undefined)
    findings.push(
      wrong('migration_mapping', `"${odd.trim()}" is not NODE:HOST`, 'e.g. n01:10.0.1.1,n02:10.0.1.2'),
    );
  if (isOn(text('tunnelled'), false) && isOn(text('postcopy'), false))
    findings.push(wrong('postcopy', "postcopy can't go through a tunnel", 'leave out tunnelled or postcopy'));
  if (Number(text('migrate_bandwidth')) < 0)
    findings.push(wrong('migrate_bandwidth', 'migrate_bandwidth is a number of MiB/s above 0'));
  const libvirt = hypervisorUri(attributes);
  const idle = libvirt === undefined ? [] : idleAttributes(attributes, libvirt);
  return [
    ...findings,
    ...reviewMigrateOptions(attributes),
    ...idle.map(({ name, why }) => doubtful(name, `${name} has no effect: ${why}`, 'leave it out')),
  ];
}

/** Attributes that the driver behind the URI can't honour, with the reasons. */
export function idleAttributes(
  attributes: Readonly<Record<string, string>>,
  uri: string,
): readonly { readonly name: string; readonly why: string }[] {
  const lacks = Object.entries(driverOf(uri).lacks) as [DriverAttribute, string][];
  return lacks.filter(([name]) => isSet(attributes[name])).map(([name, why]) => ({ name, why }));
}

function isSet(value = ''): boolean {
  return value.trim() !== '' && parseFlag(value) !== false;
}
