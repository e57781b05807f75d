/** The state of a copied guest apart from its disks: the UEFI variables, the TPM state, and any saved memory. */
import { basename, dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { find, textAt, type XmlNode } from '#src/base/xml/tree.ts';
import { digestOf } from '../guest-disks.ts';
import { filesAt, type Node, readAll } from '../node.ts';
import { element, rewritten, withChild, withoutAttributes, withoutChildren } from './definition.ts';

export interface FirmwareFiles {
  readonly nvram: Uint8Array | undefined;
  /** By their paths relative to the TPM's directory. */
  readonly tpm: ReadonlyMap<string, Uint8Array>;
}

export interface FirmwarePaths {
  readonly nvram: string | undefined;
  /** A directory, or a single file. */
  readonly tpm: string | undefined;
}

const NVRAM_DIRECTORY = '/var/lib/libvirt/qemu/nvram';
const TPM_DIRECTORY = '/var/lib/libvirt/swtpm';
const TPM_BACKEND = ['devices', 'tpm', 'backend'];

/** Includes the paths that libvirt chooses if the definition has none. */
export function firmwarePathsOf(domain: XmlNode): FirmwarePaths {
  const [nvram] = find(domain, 'os', 'nvram');
  const isUefi =
    find(domain, 'os')[0]?.attributes['firmware'] === 'efi' ||
    find(domain, 'os', 'loader').some(({ attributes }) => attributes['type'] === 'pflash');
  const backend = find(domain, ...TPM_BACKEND).find(isEmulator);
  return {
    nvram:
      nvram?.text ||
      find(nvram, 'source')[0]?.attributes['file'] ||
      (nvram !== undefined || isUefi ? usualNvram(domain) : undefined),
    tpm: backend && (find(backend, 'source')[0]?.attributes['path'] ?? usualTpm(domain)),
  };
}

function isEmulator({ attributes }: XmlNode): boolean {
  return attributes['type'] === 'emulator';
}

function usualNvram(domain: XmlNode): string {
  const isQcow = find(domain, 'os', 'nvram')[0]?.attributes['format'] === 'qcow2';
  return `${NVRAM_DIRECTORY}/${textAt(domain, 'name')}_VARS.${isQcow ? 'qcow2' : 'fd'}`;
}

function usualTpm(domain: XmlNode): string {
  return `${TPM_DIRECTORY}/${textAt(domain, 'uuid')}`;
}

/** Moves the state to libvirt's own directories, from which picketd replicates it. `mayKeep` tests the present NVRAM file. */
export function withOwnFirmware(domain: XmlNode, mayKeep: (path: string) => boolean): XmlNode {
  const { nvram: present = '' } = firmwarePathsOf(domain);
  const isKept = dirname(present) === NVRAM_DIRECTORY && /^[^.]/.test(basename(present)) && mayKeep(present);
  const moved = rewritten(domain, ['os', 'nvram'], (nvram) =>
    ['block', 'network'].includes(nvram.attributes['type'] ?? '')
      ? nvram
      : {
          ...withoutAttributes(nvram, (name) => name === 'type'),
          children: [],
          text: isKept ? present : usualNvram(domain),
        },
  );
  return rewritten(moved, TPM_BACKEND, (backend) => {
    if (!isEmulator(backend)) return backend;
    // swtpm uses another format for a single file.
    return find(backend, 'source')[0]?.attributes['type'] === 'file'
      ? withChild(backend, element('source', { type: 'file', path: `${usualTpm(domain)}/state` }))
      : withoutChildren(backend, ['source']);
  });
}

/** Returns the content of each path in the firmware state that the cluster has stored. */
export function recordedFiles(recorded: string): ReadonlyMap<string, Buffer> {
  const lines = [...recorded.matchAll(/^(.+)\t(.*)$/gm)];
  return new Map(lines.map(([, path = '', data = '']) => [path, gunzipSync(Buffer.from(data, 'base64'))]));
}

/** As in a start, the cluster's copies in `recorded` take precedence over the node's files. */
export async function readFirmwareFiles(node: Node, domain: XmlNode, recorded = ''): Promise<FirmwareFiles> {
  const { nvram, tpm: directory } = firmwarePathsOf(domain);
  const copies = recordedFiles(recorded);
  const read = async (path: string): Promise<Buffer | undefined> => copies.get(path) ?? readAll(node, path);
  const paths = [...copies.keys()].filter((path) => `${path}/`.startsWith(`${directory}/`));
  const tpm = new Map<string, Uint8Array>();
  for (const path of paths.length > 0 ? paths : await stateFilesAt(node, directory))
    tpm.set(path.slice(`${directory}/`.length) || basename(path), (await read(path)) ?? Buffer.of());
  return { nvram: nvram === undefined ? undefined : await read(nvram), tpm };
}

/** Dot files are locks, and swtpm has not finished writing its TMP files. */
async function stateFilesAt(node: Node, path: string | undefined): Promise<readonly string[]> {
  const files = path === undefined ? [] : await filesAt(node, path);
  return files.map((file) => file.path).filter((found) => !/^(\.|TMP)/.test(basename(found)));
}

/** Returns the content of each path. `domain` is a result of `withOwnFirmware`. */
export function placedFiles(domain: XmlNode, { nvram, tpm }: FirmwareFiles): ReadonlyMap<string, Uint8Array> {
  const paths = firmwarePathsOf(domain);
  const placed = new Map<string, Uint8Array>();
  if (paths.nvram !== undefined && nvram !== undefined) placed.set(paths.nvram, nvram);
  if (paths.tpm === undefined) return placed;
  const version = find(domain, ...TPM_BACKEND)[0]?.attributes['version'] === '1.2' ? 'tpm1.2' : 'tpm2';
  for (const [name, data] of tpm) {
    // Unlike libvirt's own directory, one that the definition named has no subdirectory for the version.
    const relative = name.includes('/') ? name : `${version}/${name}`;
    placed.set(paths.tpm === usualTpm(domain) ? `${paths.tpm}/${relative}` : paths.tpm, data);
  }
  return placed;
}

/** Leaves exactly these files at the guest's paths. The keys in a TPM cannot be recreated, so other files move to `archive`. */
export async function installFirmware(
  node: Node,
  domain: XmlNode,
  files: ReadonlyMap<string, Uint8Array>,
  archive: string,
): Promise<void> {
  for (const root of Object.values(firmwarePathsOf(domain)))
    for (const path of await stateFilesAt(node, root)) {
      const present = await readAll(node, path);
      const wanted = files.get(path);
      if (present === undefined || (wanted !== undefined && present.equals(wanted))) continue;
      const saved = `${archive}/${basename(path)}`;
      // The name of an archive is used again once its disk has been deleted, but the disk before that one may remain.
      const earlier = await readAll(node, saved);
      if (earlier?.equals(present) === false)
        await node.write(`${saved}.${digestOf([earlier.toString('base64')])}`, earlier, 0o600);
      await node.write(saved, present, 0o600);
      await node.run(['rm', '-f', path]);
    }
  for (const [path, data] of files) {
    await node.write(path, data, 0o600);
    // libvirt corrects the owner of the NVRAM file only with `dynamic_ownership`.
    await node.run(['chown', `--reference=${dirname(path)}`, path]);
  }
}

/** With the attribute `snapshot`, the next start would resume the guest from that file, on its previous disks (S6). */
export async function moveSavedMemory(
  nodes: readonly Node[],
  guest: string,
  { snapshot = '' }: Readonly<Record<string, string>> = {},
): Promise<void> {
  const image = join(snapshot, guest);
  for (const node of snapshot === '' ? [] : nodes)
    if ((await filesAt(node, image)).length > 0) await node.run(['mv', '-T', image, `${image}.replaced`]);
}
