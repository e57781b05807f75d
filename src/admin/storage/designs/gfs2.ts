/** Each GFS2 file system that Picket mounts on all nodes is a pool of files. */
import { fileSystemAt, UNLIMITED } from '../node.ts';
import { inChunks } from '../progress.ts';
import { type Storage, type Survey, sharedResources } from './design.ts';
import { type FileSystem, fileStorage } from './files.ts';

export async function gfs2Storage(survey: Survey): Promise<Storage> {
  const { local: node, clock } = survey;
  /** GFS2 overwrites the blocks with zeros, so this can take hours. fallocate never shrinks a file. */
  const allocate: FileSystem['allocate'] = async (path, start, end, report) => {
    const fallocate = (offset: number, length: number, ...options: readonly string[]): Promise<string> =>
      node.run(
        ['fallocate', ...options, '--offset', String(offset), '--length', String(length), path],
        UNLIMITED,
      );
    // The size changes last, so that a repeated `+10G` has the same base.
    await inChunks(clock, report, { start, end }, (offset, length) =>
      fallocate(offset, length, '--keep-size'),
    );
    await fallocate(end - 1, 1);
  };
  const systems: FileSystem[] = [];
  for (const { attributes, depend } of sharedResources(survey)) {
    const root = attributes['mountpoint']?.replace(/\/+$/, '');
    if (root === undefined || (await node.attempt(['test', '-e', root])).code !== 0) continue;
    const { type, free } = await fileSystemAt(node, root);
    if (type === 'gfs2') systems.push({ design: 'gfs2', node, root, free, depend, allocate });
  }
  return fileStorage(systems);
}
