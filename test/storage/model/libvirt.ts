/** Models virsh, virt-install and qemu-img. An image file contains its own `qemu-img info`. */
import { guestUuid } from '#test/lab/guest/guest.ts';
import { volumeAt } from './lvm.ts';
import { type Call, type Programs, refuse } from './program.ts';
import { diskPathOf, GIB, liveXmlOf, type Volume } from './state.ts';
import { fileAt, openDisk } from './system.ts';

/** A host with this file supports UEFI. */
export const OVMF = '/usr/share/OVMF/OVMF_CODE.fd';

const featuresXml = (names: readonly string[]): string =>
  names.map((name) => `<feature policy="require" name="${name}"/>`).join('');

const uuidOf = (xml: string): string | undefined => /<uuid>(.*?)</.exec(xml)?.[1];

function imageInfo(call: Call): string {
  const { world, host, last } = call;
  if (!last.startsWith('/dev/')) return fileAt(call, last).content;
  return JSON.stringify({ format: 'raw', 'virtual-size': openDisk(world, host, last).size });
}

export const LIBVIRT_QUERIES: Programs = {
  'virsh uri': () => 'qemu:///system\n',
  'virsh list'({ host, has }) {
    if (has('--with-managed-save')) return host.suspended?.join('\n');
    return [...(has('--all') ? host.definitions : host.running).keys()].join('\n');
  },
  'virsh snapshot-list': ({ host, value }) =>
    host.snapshots?.includes(value('--domain')) ? 'first\n' : '\n',
  'virsh checkpoint-list': ({ host, value }) =>
    host.checkpoints?.includes(value('--domain')) ? 'nightly\n' : '\n',
  'virsh snapshot-dumpxml': () => '<domainsnapshot/>',
  'virsh dumpxml': ({ host, value, has }) =>
    (has('--inactive') ? undefined : liveXmlOf(host, value('--domain'))) ??
    host.definitions.get(value('--domain')) ??
    refuse('failed to get domain'),
  'virsh domblkinfo': ({ host, value }) => `Capacity: ${host.running.get(value('--domain'))}\n`,
  'virsh domcapabilities'({ host }) {
    const { type, machine, features } = host.hypervisor;
    return `<domainCapabilities><domain>${type}</domain><machine>${machine}</machine><os><enum name="firmware">${host.files.has(OVMF) ? '<value>efi</value>' : ''}</enum></os><cpu><mode name="host-model" supported="yes"><model>Nehalem</model>${featuresXml(features)}</mode></cpu></domainCapabilities>`;
  },
  'virsh hypervisor-cpu-baseline'(call) {
    const cpus = fileAt(call, call.value('--file')).content.split('<cpu>').slice(1);
    const common = call.host.hypervisor.features.filter((name) =>
      cpus.every((cpu) => cpu.includes(`"${name}"`)),
    );
    return `<cpu><model>Nehalem</model>${featuresXml(common) || refuse('CPUs are incompatible')}</cpu>`;
  },
  'virt-install --print-xml'({ value }) {
    const [model, ...features] = value('--cpu').replace(',secure=off', '').split(',require=');
    return `<domain type="${value('--virt-type')}"><name>${value('--name')}</name><uuid>${guestUuid(value('--name'))}</uuid>
      <memory>${Number(value('--memory')) * 1024}</memory><vcpu>${value('--vcpus')}</vcpu>
      <os><type arch="x86_64" machine="${value('--machine')}">hvm</type></os>
      <cpu mode="custom"><model>${model}</model>${featuresXml(features)}</cpu>
      <devices><interface type="bridge"><source bridge="${value('--network').replace('bridge=', '')}"/></interface>
      <graphics type="vnc"><listen type="${value('--graphics') === 'vnc,listen=socket' ? 'socket' : 'address'}"/></graphics></devices></domain>`;
  },
  'qemu-img --version': () => '',
  'qemu-io': () => refuse('the model has no partitions'),
  'qemu-img check': () => '',
  'qemu-img map': () => '[]',
  'qemu-img info': imageInfo,
  'qemu-img compare': ({ world, host, operands, last }) =>
    openDisk(world, host, last).media[0]?.content === `copy of ${operands.at(-2)}` || refuse('mismatch'),
};

export const LIBVIRT_CHANGES: Programs = {
  'virsh define'(call) {
    const { content } = fileAt(call, call.last);
    const name = /<name>(.*?)</.exec(content)?.[1] ?? '';
    if (uuidOf(call.host.definitions.get(name) ?? content) !== uuidOf(content))
      refuse(`domain '${name}' already exists`);
    call.host.definitions.set(name, content);
  },
  'virsh undefine': ({ host, value }) =>
    host.definitions.delete(value('--domain')) || refuse('failed to get domain'),
  'virsh attach-device'(call) {
    const { world, host, value } = call;
    const xml = liveXmlOf(host, value('--domain')) ?? refuse('domain is not running');
    const { content } = fileAt(call, value('--file'));
    const path = diskPathOf(content.replaceAll("'", '"'));
    if (/bus=.(sata|ide)/.test(content)) refuse('disk bus cannot be hotplugged');
    if (path.startsWith('/dev/shared/') && !volumeAt(world, host, path).activeOn.includes(host.name))
      refuse(`Cannot access storage file '${path}'`);
    openDisk(world, host, path);
    host.live.set(value('--domain'), xml.replace('</devices>', `${content}</devices>`));
  },
  'virsh change-media'(call) {
    const { host, value, has } = call;
    const xml = liveXmlOf(host, value('--domain')) ?? refuse('domain is not running');
    const drive =
      xml.match(/<disk\s.*?<\/disk>/gs)?.find((disk) => new RegExp(`dev=.${value('--path')}. `).test(disk)) ??
      refuse('No disk found');
    if (host.open.includes(value('--path')) && !has('--force')) refuse('timed out waiting to open tray');
    if (!has('--eject')) fileAt(call, value('--source'));
    const source = has('--eject') ? '' : `<source file="${value('--source')}"/>`;
    const changed = drive.replace(/<source .*?(\/>|<\/source>)/, '').replace('<target', `${source}<target`);
    host.live.set(value('--domain'), xml.replace(drive, changed));
  },
  'virsh blockresize'({ host, value }) {
    if (!host.running.has(value('--domain'))) refuse('domain is not running');
    host.running.set(value('--domain'), Number.parseInt(value('--size'), 10));
  },
  'qemu-img convert'({ world, host, operands, last, has }) {
    for (const medium of openDisk(world, host, last).media as readonly Volume[]) {
      medium.content =
        has('--target-is-zero') && medium.content !== 'zeros' ? 'corrupt' : `copy of ${operands.at(-2)}`;
      if (has('--target-is-zero') || medium.stale === undefined) continue;
      // Only snapshots overwrite a volume, and their exports have 2 GiB.
      medium.stale = medium.stale
        .filter(({ end }) => end > 2 * GIB)
        .map((one) => ({ ...one, start: Math.max(one.start, 2 * GIB) }));
    }
  },
};
