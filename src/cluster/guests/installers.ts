/**
 * Takes the installer out of the boot order of a guest that Picket has created, once its first disk is bootable. An unattended
 * installer would otherwise erase the disk if the firmware ever skipped it, for example after a failed update of the boot loader.
 */
import type { Millis } from '#src/base/ports.ts';
import { find, readTree, type XmlNode } from '#src/base/xml/tree.ts';
import { isUnmanaged } from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { diskOf } from '#src/libvirt/domain-xml.ts';
import { type LocalGuest, readGuest } from '#src/libvirt/read-guest.ts';
import { VIRSH_ENVIRONMENT } from '#src/libvirt/virsh.ts';
import { defineHere } from '#src/preflight/guests/local-definition.ts';
import type { SyncContext } from './sync-context.ts';

const READ_MS: Millis = 5_000;
/** A GPT with the usual 128 entries ends within this many bytes. */
const TABLES = 32 << 10;
const BOOT_CODE = 440;
/** The partition type, in the byte order of the disk. */
const EFI_SYSTEM = '28732ac11ff8d211ba4b00a0c93ec93b';
const MBR_TYPES = [450, 466, 482, 498];
const MBR_EFI_SYSTEM = 0xef;

type Context = Pick<SyncContext, 'guest' | 'service' | 'self' | 'ledger' | 'virsh' | 'hasFile' | 'ports'>;

export interface Installers {
  /** Whether the running guest may still boot an installer. */
  isDue(guest: string, local: LocalGuest | undefined): boolean;
  /** Must run between two rounds of the synchronizer, which then copies the definition. Never rejects. */
  readonly retire: (context: Context) => Promise<void>;
}

export function createInstallers(): Installers {
  /** The ID of each guest's domain whose QEMU has been changed. libvirt keeps reporting the old boot order. */
  const retired = new Map<string, string | undefined>();
  const idOf = (live: string): string | undefined => /\bid='(\d+)'/.exec(live)?.[1];

  function isDue(guest: string, local: LocalGuest | undefined): boolean {
    if (local?.live === undefined) return false;
    return (
      hasInstaller(local.definition) || (retired.get(guest) !== idOf(local.live) && hasInstaller(local.live))
    );
  }

  return {
    isDue,
    async retire(context) {
      const { guest, service, virsh } = context;
      const { state, owner } = serviceEntry(context.ledger(), service) ?? {};
      if (state !== 'started' || owner !== context.self) return;
      if (context.hasFile || isUnmanaged(context.ledger(), service)) return;
      const seen = await readGuest(virsh, guest);
      if (seen.kind !== 'known' || seen.live === undefined || !isDue(guest, seen)) return;
      const { live } = seen;
      if (!(await isBootable(context, readTree(live)))) return;
      if (hasInstaller(live) && (await hideFromFirmware(context, readTree(live))))
        retired.set(guest, idOf(live));
      // The disk may have responded slowly, and an operator's edit in the meantime must not be overwritten.
      const now = await readGuest(virsh, guest);
      if (now.kind === 'known' && hasInstaller(now.definition))
        await defineHere(virsh, guest, withoutInstaller(now.definition));
    },
  };
}

/** Only the boot order of `picket guest create` is changed, and only once, so that an operator can restore it. */
function hasInstaller(xml: string): boolean {
  if (!xml.includes('<picket:created ')) return false;
  const domain = readTree(xml);
  const [marker] = find(domain, 'metadata', 'picket:created');
  if (marker === undefined || marker.attributes['installed'] !== undefined) return false;
  const order = find(domain, 'os', 'boot')
    .map(({ attributes }) => attributes['dev'])
    .join();
  const hasCd = find(domain, 'devices', 'disk')
    .map(diskOf)
    .some(({ device, source }) => device === 'cdrom' && source !== '' && !source.endsWith('/cloud-init.iso'));
  return order === 'hd,network,cdrom' || (order === 'hd,cdrom' && hasCd);
}

function withoutInstaller(xml: string): string {
  return xml
    .replaceAll(/\s*<boot dev='(network|cdrom)'\/>/g, '')
    .replace('<picket:created ', '<picket:created installed="yes" ');
}

/** A partition table alone is no proof, because a guest that boots from the network may have a disk for its data. */
async function isBootable({ ports }: Context, domain: XmlNode | undefined): Promise<boolean> {
  const element = find(domain, 'devices', 'disk').find((one) => diskOf(one).device === 'disk');
  if (element === undefined || find(element, 'driver')[0]?.attributes['type'] !== 'raw') return false;
  const { source } = diskOf(element);
  const outcome = await ports.commands.run({
    file: 'od',
    args: ['-An', '-v', '-tx1', '-N', String(TABLES), '--', source],
    env: VIRSH_ENVIRONMENT,
    timeout: READ_MS,
    series: `od ${source}`,
    childless: true,
  });
  if (outcome.kind !== 'exited' || outcome.code !== 0) return false;
  const hex = outcome.stdout.replaceAll(/\s/g, '');
  const byteAt = (offset: number): number => Number.parseInt(hex.slice(2 * offset, 2 * offset + 2), 16);
  if (byteAt(510) !== 0x55 || byteAt(511) !== 0xaa) return false;
  const isUefi = find(domain, 'os', 'loader').some(({ attributes }) => attributes['type'] === 'pflash');
  return isUefi
    ? hex.includes(EFI_SYSTEM) || MBR_TYPES.some((offset) => byteAt(offset) === MBR_EFI_SYSTEM)
    : /[^0]/.test(hex.slice(0, 2 * BOOT_CODE));
}

/** A reboot of the guest keeps its QEMU, and libvirt cannot change the boot order of a running guest. */
async function hideFromFirmware({ virsh, guest }: Context, domain: XmlNode | undefined): Promise<boolean> {
  const drives = find(domain, 'devices', 'disk').filter((one) => diskOf(one).device === 'cdrom');
  for (const device of [...drives, ...find(domain, 'devices', 'interface')]) {
    const path = `/machine/peripheral/${find(device, 'alias')[0]?.attributes['name']}`;
    const command = { execute: 'qom-set', arguments: { path, property: 'bootindex', value: -1 } };
    if ((await virsh(['qemu-monitor-command', guest, JSON.stringify(command)])).kind !== 'done') return false;
  }
  return true;
}
