/** The disk image and the CD images of a guest. CD images are copied to every node, so that the guest can move. */
import { parseJson } from '#src/base/json.ts';
import { errorMessage } from '#src/base/ports.ts';
import { MEDIA_DIRECTORY } from '#src/libvirt/host-paths.ts';
import { MEDIA_MODE, QEMU_OWNER } from '#src/libvirt/private-media.ts';
import type { Survey } from './designs/design.ts';
import { requireComplete } from './images/container-check.ts';
import { convertImage } from './images/convert.ts';
import { COPY_AGAIN, type ImageFile } from './images/image-file.ts';
import { requireRawImage, requireUnpacked } from './images/raw-check.ts';
import { copyFile, fail, fileSystemAt, filesAt, type Node, namesOf, realPaths } from './node.ts';
import { type Step, settled } from './plan.ts';
import { MIB, sizeText } from './values.ts';

export const IMAGES = '/var/lib/libvirt/images';

export function mediaDirectory(guest: string): string {
  return `${MEDIA_DIRECTORY}/${encodeURIComponent(guest)}`;
}

/** Whether Picket has put this file into a guest's directory, and removes it with the guest. */
export function isMediaCopy(path: string): boolean {
  return /\/(?:install|cloud-init|cdrom-[^/]*)\.iso(?:\.partial)?$/.test(path);
}

/** A CD image that every node of a guest needs under the same path. */
export interface Medium {
  readonly path: string;
  readonly size: number;
  /** The file that is copied, unless the image is generated. */
  readonly source?: string;
  step(nodes: readonly Node[]): Step;
}

export async function sizeOfFile(node: Node, path: string): Promise<number> {
  const [file] = await filesAt(node, path);
  return file?.path === path
    ? file.size
    : fail(`${path} does not exist on ${node.name}, or is not a regular file`);
}

/** The output of `qemu-img info`. */
export interface ImageInfo {
  readonly filename?: string;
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
  { local, guests, clock }: Survey,
  image: string,
  size: number,
  imageCheck = true,
): Promise<(path: string) => readonly Step[]> {
  const file = await openImage(local, image);
  // QEMU's locks do not protect a raw image from readers, or any image from other nodes.
  const [actual = image] = await realPaths(local, [image]);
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
  return (target) => [
    {
      text: `Copy ${image} to ${target}`,
      isLong: true,
      run: (report) => convertImage(clock, local, { source: image, target, format, size: needed }, report),
    },
  ];
}

/** Only root and QEMU can read the copy. */
export async function copyMedium(from: Node, source: string, to: Node, path: string): Promise<void> {
  await copyFile(from, source, to, { path, mode: MEDIA_MODE });
  // Under Xen, root reads the image, and QEMU's directory may not exist.
  await to.attempt(['chown', QEMU_OWNER, path]);
}

export async function copiedMedium(
  local: Node,
  source: string,
  path: string,
  imageCheck = true,
): Promise<Medium> {
  const size = await sizeOfFile(local, source);
  if (imageCheck) await requireRawImage(await openImage(local, source));
  return {
    path,
    size,
    source,
    step: (nodes) => ({
      text: `Copy ${source} to ${path} on ${namesOf(nodes)}`,
      run: () => settled(nodes.map((node) => copyMedium(local, source, node, path))),
    }),
  };
}

interface Recipe extends Pick<Medium, 'path' | 'size'>, Pick<Step, 'text'> {
  /** A scratch directory on the local node. */
  readonly directory: string;
  /** Writes the content to the directory `data`, and its image to `iso`. */
  build(data: string, iso: string): Promise<void>;
}

/** The content often includes passwords, so only root can read these files. */
export function generatedMedium(local: Node, { text, path, size, directory, build }: Recipe): Medium {
  const clear = (): Promise<unknown> => local.run(['rm', '-rf', directory]);
  async function run(nodes: readonly Node[]): Promise<void> {
    await clear();
    await local.run(['mkdir', '-m', '700', directory]);
    await build(`${directory}/data`, `${directory}/iso`);
    await settled(nodes.map((node) => copyMedium(local, `${directory}/iso`, node, path)));
    await clear();
  }
  return { path, size, step: (nodes) => ({ text, run: () => run(nodes), undo: clear }) };
}

export async function requireRoomFor(node: Node, media: readonly Pick<Medium, 'size'>[]): Promise<void> {
  // picketd usually stores its state on the same file system.
  const needed = media.reduce((sum, { size }) => sum + size, 16 * MIB);
  const { free } = await fileSystemAt(node, IMAGES);
  if (needed > free)
    fail(
      `${IMAGES} on ${node.name} has ${sizeText(free)} free, but the CD images require ${sizeText(needed)}. Free some space there`,
    );
}

/** Checks the free space, and returns the steps that put the images on all of these nodes. */
export async function planMedia(nodes: readonly Node[], media: readonly Medium[]): Promise<readonly Step[]> {
  if (media.length === 0) return [];
  const replaced = media.find(({ path }) => media.some(({ source }) => source === path));
  if (replaced !== undefined) fail(`${replaced.path} would be overwritten. Move it to another directory`);
  for (const node of nodes) await requireRoomFor(node, media);
  return media.map((medium) => {
    const step = medium.step(nodes);
    async function undo(): Promise<void> {
      await settled(nodes.map((node) => node.run(['rm', '-f', medium.path, `${medium.path}.partial`])));
      await step.undo?.();
    }
    return { ...step, undo };
  });
}

/** The prefix of the files that record an unfinished `picket guest restore --disk`. */
export const RESTORE_MARKER: string = `${MEDIA_DIRECTORY}/.restoring-`;
