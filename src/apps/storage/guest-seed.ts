/** The cloud-init data of a new guest, as a NoCloud image. */
import { generatedMedium, type Medium, sizeOfFile } from './guest-media.ts';
import { parsePublicKeys } from './guest-ssh-keys.ts';
import { copyFile, type Node } from './node.ts';
import { settled } from './plan.ts';

/** Absolute paths on the local node. */
export interface CloudInit {
  readonly userData?: string;
  readonly metaData?: string;
  readonly networkConfig?: string;
  readonly sshKey?: readonly string[];
}

const DIRECTORY = '/run/picket-storage.seed';

/** Returns undefined if the request has no cloud-init data. */
export async function planSeed(
  local: Node,
  guest: string,
  path: string,
  { userData, metaData, networkConfig, sshKey = [] }: CloudInit,
): Promise<Medium | undefined> {
  const inputs = Object.entries({
    'user-data': userData,
    'meta-data': metaData,
    'network-config': networkConfig,
  }).flatMap(([name, source]) => (source === undefined ? [] : [{ name, source }]));
  const sizes = await settled(
    [...inputs.map(({ source }) => source), ...sshKey].map((file) => sizeOfFile(local, file)),
  );
  if (sizes.length === 0) return undefined;
  const keys = await settled(
    sshKey.map(async (file) => parsePublicKeys(file, (await local.read(file, 0)) ?? new Uint8Array())),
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
    size: sizes.reduce((sum, size) => sum + size),
    directory: DIRECTORY,
    async build(data, iso) {
      await local.write(`${data}/user-data`, '');
      await local.write(`${data}/meta-data`, defaults);
      for (const { name, source } of inputs)
        await copyFile(local, source, local, { path: `${data}/${name}`, mode: 0o600 });
      await local.run(['xorrisofs', '-quiet', '-J', '-R', '-V', 'cidata', '-o', iso, data]);
    },
  });
}
