/** The cloud-init data of a new guest, as a NoCloud image. */
import { readLimited, readTextFile } from '#src/base/text-file.ts';
import { type SeedFile, usableContent } from './cloud-init-files.ts';
import { generatedMedium, type Medium, sizeOfFile } from './guest-media.ts';
import { parsePublicKeys } from './guest-ssh-keys.ts';
import type { Node } from './node.ts';
import { settled } from './plan.ts';

/** Absolute paths on the local node. */
export interface CloudInit {
  readonly userData?: string;
  readonly metaData?: string;
  readonly networkConfig?: string;
  readonly sshKey?: readonly string[];
  /** False passes the files on unchanged, for another program than cloud-init. */
  readonly imageCheck?: boolean;
}

const DIRECTORY = '/run/picket-storage.seed';

/** Returns undefined if the request has no cloud-init data. */
export async function planSeed(
  local: Node,
  guest: string,
  path: string,
  { userData, metaData, networkConfig, sshKey = [], imageCheck = true }: CloudInit,
): Promise<Medium | undefined> {
  const sources: readonly (readonly [SeedFile, string | undefined])[] = [
    ['user-data', userData],
    ['meta-data', metaData],
    ['network-config', networkConfig],
  ];
  const given = [...sources.flatMap(([, source]) => source ?? []), ...sshKey];
  if (given.length === 0) return undefined;
  for (const file of given) await sizeOfFile(local, file);
  const inputs = new Map<SeedFile, Uint8Array>();
  for (const [name, source] of sources) {
    if (source === undefined) continue;
    const data = await readLimited(source, (offset) => local.read(source, offset));
    inputs.set(name, imageCheck ? usableContent(name, source, data) : data);
  }
  const keys = await settled(
    sshKey.map(async (file) =>
      parsePublicKeys(file, await readTextFile(file, (offset) => local.read(file, offset))),
    ),
  );
  await local.run(['xorrisofs', '-version']);
  // cloud-init adds the keys of the metadata to those of the user data, which therefore stays unchanged.
  const defaults = [
    `instance-id: "${guest}"\nlocal-hostname: "${guest}"\n`,
    keys.length === 0 ? '' : `public-keys: ${JSON.stringify(keys.flat())}\n`,
  ].join('');

  return generatedMedium(local, {
    text: `Write the cloud-init data to ${path} on each node`,
    path,
    size: [...inputs.values()].reduce((sum, { length }) => sum + length, defaults.length),
    directory: DIRECTORY,
    async build(data, iso) {
      await local.write(`${data}/user-data`, '');
      await local.write(`${data}/meta-data`, defaults);
      for (const [name, content] of inputs) await local.write(`${data}/${name}`, content, 0o600);
      await local.run(['xorrisofs', '-quiet', '-J', '-R', '-V', 'cidata', '-o', iso, data]);
    },
  });
}
