/** The image, installer and cloud-init data of a new guest. CD images are copied to every node, so that the guest can move. */
import { parseJson } from '#src/host/json.ts';
import { errorMessage } from '#src/host/ports.ts';
import type { Survey } from './designs/design.ts';
import { requireComplete } from './images/container-check.ts';
import { COPY_AGAIN, type ImageFile } from './images/image-file.ts';
import { requireRawImage, requireUnpacked } from './images/raw-check.ts';
import { copyFile, fail, fileSystemAt, filesAt, type Node, UNLIMITED } from './node.ts';
import { onEach, type Step, settled } from './plan.ts';
import { MIB, sizeText } from './values.ts';

/** Absolute paths on the local node. */
export interface Media {
  readonly image?: string;
  readonly cdrom?: string;
  readonly userData?: string;
  readonly metaData?: string;
  readonly networkConfig?: string;
  /** False accepts an image or CD that is not recognized or appears incomplete. */
  readonly imageCheck?: boolean;
}

const IMAGES = '/var/lib/libvirt/images';
export const MEDIA_DIRECTORY: string = `${IMAGES}/picket`;

export function mediaPaths(guest: string): { readonly installer: string; readonly seed: string } {
  return {
    installer: `${MEDIA_DIRECTORY}/${guest}/install.iso`,
    seed: `${MEDIA_DIRECTORY}/${guest}/cloud-init.iso`,
  };
}

async function sizeOfFile(node: Node, path: string): Promise<number> {
  const [file] = await filesAt(node, path);
  return file?.path === path
    ? file.size
    : fail(`${path} does not exist on ${node.name}, or is not a regular file`);
}

interface ImageInfo {
  readonly format?: string;
  readonly 'virtual-size'?: number;
  readonly 'backing-filename'?: string;
  readonly encrypted?: boolean;
  readonly 'format-specific'?: {
    readonly data?: {
      readonly 'data-file'?: string;
      readonly extents?: readonly { readonly filename: string }[];
    };
  };
}

async function openImage(node: Node, path: string): Promise<ImageFile> {
  const size = await sizeOfFile(node, path);
  if (size === 0) fail(`${path} is empty. ${COPY_AGAIN}`);
  const file = { node, path, size, head: Buffer.from((await node.read(path, 0)) ?? []) };
  requireUnpacked(file);
  return file;
}

async function readInfo({ node, path }: ImageFile): Promise<ImageInfo> {
  await node.run(['qemu-img', '--version']);
  const text = await node
    .run(['qemu-img', 'info', '--output=json', path])
    .catch((error: unknown) =>
      fail(`${errorMessage(error)}. If the image is truncated or damaged, download or copy it again`),
    );
  return parseJson<ImageInfo>(text) ?? fail(`cannot parse the output of qemu-img info for ${path}`);
}

/** Checks the image, and returns a function that plans its copy to a zeroed disk. */
export async function imageCopy(
  { local, guests }: Survey,
  image: string,
  size: number,
  imageCheck = true,
): Promise<(path: string) => readonly Step[]> {
  const file = await openImage(local, image);
  // QEMU's locks do not protect a raw image from readers, or any image from other nodes.
  const [actual = image] = (await local.run(['realpath', '-mz', '--', image])).split('\0');
  const writer = guests.find(({ disks }) =>
    disks.some(({ isAttached, image: used }) => isAttached && used === actual),
  );
  if (writer !== undefined)
    fail(
      `${writer.name} is running on ${writer.node.name} and uses ${image}, so a copy would be inconsistent. Shut it down first`,
    );
  const info = await readInfo(file);
  const { format = 'raw', 'virtual-size': needed = 0, 'format-specific': { data = {} } = {} } = info;
  // A downloaded image could otherwise copy any file of the host into the guest.
  const other =
    info['backing-filename'] ??
    data['data-file'] ??
    data.extents?.find(({ filename }) => filename !== image)?.filename;
  if (other !== undefined)
    fail(
      `${image} refers to another file, ${other}. If you trust the image, merge both with qemu-img convert first`,
    );
  if (info.encrypted === true) fail(`${image} is encrypted. Decrypt it with qemu-img convert first`);
  if (needed === 0) fail(`${image} is truncated, or holds a disk of 0 bytes. ${COPY_AGAIN}`);
  if (imageCheck && format === 'raw') await requireRawImage(file);
  if (needed > size)
    fail(
      `${image} holds a disk of ${sizeText(needed)}, which exceeds ${sizeText(size)}. Specify at least --disk ${Math.ceil(needed / MIB)}M`,
    );
  if (imageCheck && format !== 'raw') await requireComplete(file, format, needed);
  const convert = [
    'qemu-img',
    'convert',
    '-n',
    '--target-is-zero',
    '-t',
    'none',
    '-f',
    format,
    '-O',
    'raw',
    image,
  ];
  return (path) => [
    { text: `Copy ${image} to ${path}`, run: () => local.run([...convert, path], UNLIMITED) },
  ];
}

export async function planCdroms(
  local: Node,
  nodes: readonly Node[],
  guest: string,
  media: Media,
): Promise<{ readonly paths: readonly string[]; readonly steps: readonly Step[] }> {
  const { cdrom, userData, metaData, networkConfig, imageCheck = true } = media;
  const { installer, seed } = mediaPaths(guest);
  const inputs = Object.entries({
    'user-data': userData,
    'meta-data': metaData,
    'network-config': networkConfig,
  }).flatMap(([name, path]) => (path === undefined ? [] : [{ name, path }]));
  const sizes = await settled(
    [...inputs.map(({ path }) => path), ...(cdrom === undefined ? [] : [cdrom])].map((path) =>
      sizeOfFile(local, path),
    ),
  );
  if (sizes.length === 0) return { paths: [], steps: [] };
  if (cdrom === installer) fail(`${cdrom} would be overwritten. Move it to another directory`);
  if (cdrom !== undefined && imageCheck) await requireRawImage(await openImage(local, cdrom));
  // picketd usually stores its state on the same file system.
  const needed = sizes.reduce((sum, size) => sum + size, 16 * MIB);
  for (const node of nodes) {
    const { free } = await fileSystemAt(node, IMAGES);
    if (needed > free)
      fail(
        `${IMAGES} on ${node.name} has ${sizeText(free)} free, but the CD images require ${sizeText(needed)}`,
      );
  }
  const undo = (path: string) => ({
    undo: () => settled(nodes.map((node) => node.run(['rm', '-f', path, `${path}.partial`]))),
  });
  const steps =
    cdrom === undefined
      ? []
      : [
          ...onEach(
            nodes,
            `Copy ${cdrom} to ${installer}`,
            (node) => copyFile(local, cdrom, node, { path: installer, mode: 0o644 }),
            undo(installer),
          ),
        ];
  const paths = cdrom === undefined ? [] : [installer];
  if (inputs.length === 0) return { paths, steps };
  await local.run(['xorrisofs', '-version']);

  // The data often contains passwords, so only root can read these files.
  async function createSeed(): Promise<void> {
    const directory = '/run/picket-storage.seed';
    await local.run(['rm', '-rf', directory]);
    await local.run(['mkdir', '-m', '700', directory]);
    await local.write(`${directory}/data/user-data`, '');
    await local.write(`${directory}/data/meta-data`, `instance-id: "${guest}"\nlocal-hostname: "${guest}"\n`);
    for (const { name, path } of inputs)
      await copyFile(local, path, local, { path: `${directory}/data/${name}`, mode: 0o600 });
    await local.run([
      'xorrisofs',
      '-quiet',
      '-J',
      '-R',
      '-V',
      'cidata',
      '-o',
      `${directory}/iso`,
      `${directory}/data`,
    ]);
    await settled(
      nodes.map((node) => copyFile(local, `${directory}/iso`, node, { path: seed, mode: 0o600 })),
    );
    await local.run(['rm', '-rf', directory]);
  }
  return {
    paths: [...paths, seed],
    steps: [
      ...steps,
      { text: `Write the cloud-init data to ${seed} on each node`, run: createSeed, ...undo(seed) },
    ],
  };
}
