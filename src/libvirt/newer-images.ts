/**
 * Verifies that the disk images in a guest's definition contain its latest writes. libvirt reports no event for a
 * snapshot, so a host can crash before Picket has recorded one. The image files are then the only evidence.
 */
import type { Commands, Millis } from '#src/base/ports.ts';
import { runScript } from './shell.ts';

export interface ImageToStart {
  readonly target: string;
  readonly source: string;
  /** The backing chain, as last seen while the guest ran. */
  readonly backing: readonly string[];
  /** When the guest was known to write to this image (wall-clock ms); undefined without such a record. */
  readonly usedAt: Millis | undefined;
}

export interface ImageSearch {
  readonly images: readonly ImageToStart[];
  /** Other images that the guest has used. Their directories are searched too. */
  readonly related: readonly string[];
  /** Images of other guests. They are ignored because a guest can write any header into its own raw image. */
  readonly ignored: ReadonlySet<string>;
  /** The guest was not seen to stop, so it may have switched to an image of which there is no record. */
  readonly hasCrashed?: boolean;
  readonly timeout: Millis;
}

/** `newer` is an overlay or a block copy of `source`, or a backing image that a block commit wrote to after `source`. */
export interface NewerImage {
  readonly kind: 'overlay' | 'backing' | 'copy';
  readonly target: string;
  readonly source: string;
  readonly newer: string;
}

/** Where the manual puts the overlay of a device, and a link to a block copy outside the directory of its image. */
const OVERLAYS = '/var/lib/libvirt/images/overlays';
/** That directory may be on a file server that failed with the host, which must not keep a guest on DRBD down. */
const OVERLAYS_MS: Millis = 5_000;

/** Missing paths are not an error here, because libvirt reports a missing image itself. */
const LIST = `[ $# = 1 ] && [ ! -e "$1" ] || find -L "$@" -maxdepth 1 -type f -printf '%T@ %p\\n' 2>/dev/null; exit 0`;
/**
 * A qcow2 header begins with QFI, and holds the name of the backing file between control bytes. The first line saves
 * three processes per file if there is no such header.
 */
const HEADERS = `case $(head -qc 3 -- "$@") in *QFI*) ;; *) exit 0 ;; esac
for file; do
  printf '\\n\\t%s\\n' "$file"
  head -c 4096 -- "$file" | tr -s '\\000-\\037' '\\n' | sed -n '1 { /^QFI/!q; }; p'
done`;

/** Returns the first image that was written later than one that the guest is about to use. Never rejects. */
export async function findNewerImage(
  commands: Pick<Commands, 'run'>,
  { images, related, ignored, hasCrashed = false, timeout }: ImageSearch,
  overlays = OVERLAYS,
): Promise<NewerImage | Error | undefined> {
  const files = [...images.flatMap(({ source, backing }) => [source, ...backing]), ...related].filter(
    isFilePath,
  );
  const list = async (directories: readonly string[], limit: Millis): Promise<string | Error> =>
    directories.length === 0 || images.length === 0
      ? ''
      : runScript(commands, { script: LIST, args: directories, timeout: limit });
  const [own, further] = await Promise.all([
    list([...new Set(files.map(directoryOf))], timeout),
    list(hasCrashed ? [overlays] : [], Math.min(timeout, OVERLAYS_MS)),
  ]);
  if (own instanceof Error) return own;
  const listed = own + (further instanceof Error ? '' : further);
  const modified = new Map(
    [...listed.matchAll(/^([\d.]+) (.+)$/gm)].map(([, seconds, file = '']) => [file, 1000 * Number(seconds)]),
  );
  const isNewer = (file: string, { source, usedAt }: ImageToStart): boolean => {
    // A block device has no modification time. Without a record either, there is nothing to compare with.
    const times = [modified.get(source), usedAt].filter((time) => time !== undefined);
    return times.length > 0 && (modified.get(file) ?? 0) > Math.max(...times);
  };
  for (const image of images) {
    const newer = modified.has(image.source)
      ? image.backing.find((file) => !ignored.has(file) && isNewer(file, image))
      : undefined;
    if (newer !== undefined) return { kind: 'backing', target: image.target, source: image.source, newer };
  }
  const candidates = [...modified.keys()].filter(
    (file) =>
      !ignored.has(file) &&
      images.every(({ source }) => source !== file) &&
      images.some((image) => isNewer(file, image)),
  );
  if (candidates.length === 0) return undefined;
  const headers = await runScript(commands, { script: HEADERS, args: candidates, timeout });
  if (headers instanceof Error) return headers;
  for (const header of headers.split('\n\t')) {
    const [newer = '', ...strings] = header.split('\n');
    const names = strings.map((name) =>
      normalized(name.startsWith('/') ? name : `${directoryOf(newer)}/${name}`),
    );
    const image = images.find((one) => names.includes(normalized(one.source)) && isNewer(newer, one));
    if (image !== undefined) return { kind: 'overlay', target: image.target, source: image.source, newer };
  }
  // Nothing in a copy refers to its source, and a clone for another guest has the same content, so the name decides.
  const copies = images.flatMap((image) =>
    candidates
      .filter((file) => hasCrashed && isCopyName(file, image.source) && isNewer(file, image))
      .map((newer) => ({ kind: 'copy', target: image.target, source: image.source, newer }) as const),
  );
  return copies[0];
}

/** A copy of web0.raw is named web0.raw.copy, with any suffix. */
function isCopyName(file: string, source: string): boolean {
  const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);
  return nameOf(file).startsWith(`${nameOf(source)}.copy`);
}

/** A qcow2 header has the offset of the backing file's name at byte 8, and the length of the name at byte 16. */
const SKIPPED_BACKING = `[ "$(head -c 3 -- "$1" 2>/dev/null)" = QFI ] || exit 0
offset=$(od -An --endian=big -tu8 -j8 -N8 -- "$1") && length=$(od -An --endian=big -tu4 -j16 -N4 -- "$1") || exit 1
[ $offset -gt 0 ] || exit 0
name=$(tail -c +$(($offset + 1)) -- "$1" | head -c $length)
case $name in /*) ;; *) name=$(dirname -- "$1")/$name ;; esac
[ ! -e "$name" ] || [ "$name" -ef "$2" ] || printf %s "$name"`;

/** Returns the backing file of the qcow2 image `source`, if that file exists and is not `declared`. Never rejects. */
export async function findSkippedBacking(
  commands: Pick<Commands, 'run'>,
  source: string,
  declared: string,
  timeout: Millis,
): Promise<string | Error | undefined> {
  if (!source.startsWith('/')) return undefined;
  const name = await runScript(commands, { script: SKIPPED_BACKING, args: [source, declared], timeout });
  return name === '' ? undefined : name;
}

function directoryOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/';
}

function normalized(path: string): string {
  const names: string[] = [];
  for (const name of path.split('/')) {
    if (name === '..') names.pop();
    else if (name !== '' && name !== '.') names.push(name);
  }
  return `/${names.join('/')}`;
}

function isFilePath(source: string): boolean {
  return source.startsWith('/') && !source.startsWith('/dev/');
}
