/** A backup and an unmanaged guest in the model, with the commands that copy them. */
import { once } from 'node:events';
import { expect } from 'vitest';
import type { Manifest, ServiceSettings } from '#src/admin/backup/manifest.ts';
import { DAMAGED } from '#src/admin/backup/manifest.ts';
import { planGuestRestore, type RestoreRequest } from '#src/admin/backup/restore/guest-restore.ts';
import type { Backup } from '#src/admin/backup/store.ts';
import { type ImportRequest, planGuestImport } from '#src/admin/storage/copies/guest-import.ts';
import type { Node } from '#src/admin/storage/node.ts';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import { HostError } from '#src/base/ports.ts';
import { guestsOf } from '#src/config/guests.ts';
import { guestUuid } from '#test/lab/guest/guest.ts';
import { IMAGE } from './commands.ts';
import { configOf } from './model/daemon.ts';
import { GIB, type Host, putFile, type World } from './model/state.ts';
import { stateOf } from './worlds.ts';

export const MAC = '52:54:00:11:22:33';
export const GENID = '11111111-2222-4333-8444-555555555555';

export function firmwareFilesOf(name: string, uuid = guestUuid(name)): readonly [nvram: string, tpm: string] {
  return [
    `/var/lib/libvirt/qemu/nvram/${name}_VARS.fd`,
    `/var/lib/libvirt/swtpm/${uuid}/tpm2/tpm2-00.permall`,
  ];
}

export function firmwareOn({ files }: Host, name: string, uuid?: string): readonly (string | undefined)[] {
  return firmwareFilesOf(name, uuid).map((path) => files.get(path)?.content);
}

export function diskElement(target: string, path: string, format = 'raw', more = ''): string {
  const [type, attribute] = path.startsWith('/dev/') ? ['block', 'dev'] : ['file', 'file'];
  return `<disk type='${type}' device='disk'><driver name='qemu' type='${format}'/><source ${attribute}='${path}'/><target dev='${target}' bus='virtio'/>${more}</disk>`;
}

export function domainXml(name: string, devices: string): string {
  return `<domain type='kvm'><name>${name}</name><uuid>${guestUuid(name)}</uuid><genid>${GENID}</genid><memory>1024</memory>
    <os><type>hvm</type><loader readonly='yes' type='pflash'>/usr/share/OVMF/OVMF_CODE.fd</loader><nvram>${firmwareFilesOf(name)[0]}</nvram></os>
    <devices><emulator>/usr/bin/qemu-system-x86_64</emulator>${devices}
      <interface type='bridge'><mac address='${MAC}'/><source bridge='br0'/></interface>
      <tpm><backend type='emulator' version='2.0'/></tpm><rng><backend model='random'>/dev/urandom</backend></rng>
    </devices></domain>`;
}

export interface Contents {
  readonly guest?: string;
  readonly targets?: readonly string[];
  readonly size?: number;
  /** Further devices. */
  readonly devices?: string;
  readonly edit?: (definition: string) => string;
  readonly service?: ServiceSettings;
  /** The disk whose checksum is wrong. */
  readonly damaged?: string;
  /** The day of the backup in January. */
  readonly day?: number;
  /** The beginning of its SOURCE. */
  readonly place?: string;
  readonly isLatest?: boolean;
  readonly clusterId?: string;
  readonly skipped?: string;
}

export function backupOf(local: Node, contents: Contents): Backup {
  const { guest = 'web', targets = ['vda'], size = GIB, devices = '', edit = (text) => text } = contents;
  const disks = targets.map((target, index) => diskElement(target, `/dev/drbd${index + 1}`));
  const { day = 31, place = '/backup', isLatest = false } = contents;
  const stored = { size: 1, sha256: '' };
  const manifest: Manifest = {
    format: 1,
    cluster: 'test',
    ...(contents.clusterId !== undefined && { clusterId: contents.clusterId }),
    guest,
    uuid: guestUuid(guest),
    time: `2026-01-${day}T02:00:00.000Z`,
    consistency: 'frozen',
    service: contents.service ?? { attributes: {} },
    files: [
      { ...stored, role: 'definition', name: 'domain.xml' },
      { ...stored, role: 'nvram', name: 'nvram.fd' },
      { ...stored, role: 'tpm', name: 'tpm-tpm2_tpm2-00.permall' },
    ],
    disks: targets.map((target) => ({
      ...stored,
      target,
      name: `${target}.qcow2`,
      format: 'qcow2',
      virtualSize: size,
    })),
  };
  return {
    source: `${place}/2026-01-${day}T020000Z`,
    latestOf: isLatest ? '' : undefined,
    skipped: contents.skipped,
    manifest,
    verify: async () => {},
    readFile: async (file) => {
      const role = manifest.files.find(({ name }) => name === file.name)?.role;
      return Buffer.from(
        role === 'definition' ? edit(domainXml(guest, disks.join('') + devices)) : `restored ${role}`,
      );
    },
    async copyDisk({ name, target }, path, { signal } = {}) {
      await Promise.race([
        local.run(['qemu-img', 'convert', '--target-is-zero', name, path]),
        ...(signal ? [once(signal, 'abort')] : []),
      ]);
      signal?.throwIfAborted();
      if (target === contents.damaged) throw new HostError(DAMAGED, `${name} is damaged`);
    },
  };
}

export function guestRestore(request: RestoreRequest = {}, contents: Contents = {}): Planner {
  return (cluster) => planGuestRestore(cluster, backupOf(cluster.local, contents), request);
}

export function guestImport(source = 'old', request: ImportRequest = {}): Planner {
  return (cluster) => planGuestImport(cluster, source, request);
}

/** Gives web firmware state that is newer than the backup. */
export function withFirmware({ hosts }: World): void {
  for (const { files } of hosts)
    for (const path of firmwareFilesOf('web')) putFile(files, path, 'present', 0o600);
}

/** Defines the stopped guest `old` on node1, by default with a file and a logical volume. */
export function withOriginal(
  { hosts: [host] }: World,
  disks = diskElement('vda', IMAGE, 'qcow2') + diskElement('vdb', '/dev/vg0/backup'),
  name = 'old',
): void {
  host.definitions.set(name, domainXml(name, disks));
  for (const path of firmwareFilesOf(name)) putFile(host.files, path, 'original', 0o600);
}

/** Whenever web could be started on any node, its definition, firmware state and disks are all old or all restored. */
export function expectUnmixed({ clusterXml, hosts }: World): void {
  if (!guestsOf(configOf(clusterXml)).has('web')) return;
  const states = hosts.flatMap((host) => [
    ...firmwareOn(host, 'web').map((content) => content !== 'present'),
    ...(host.definitions.has('web') ? [host.definitions.get('web')?.includes(MAC)] : []),
  ]);
  if (/<(drbd|clvm) name="web/.test(clusterXml))
    states.push(clusterXml.includes('name="web-r2"'), !/<(drbd|clvm) name="web"/.test(clusterXml));
  if (new Set(states).size > 1) expect.fail(`web has a mix of old and restored state: ${states}`);
}

/** After that, the same command is another rollback. */
export function hasFinishedRestore(world: World): boolean {
  const isRestored =
    world.hosts[0].running.has('web') && world.hosts[0].definitions.get('web')?.includes(MAC);
  return isRestored === true && !JSON.stringify(stateOf(world)).includes('picket_starting');
}
