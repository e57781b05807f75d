/** The cloud-init data of a new guest, as a NoCloud image. */
import { readLimited, readTextFile } from '#src/base/text-file.ts';
import { type SeedFile, usableContent } from './cloud-init-files.ts';
import { generatedMedium, type Medium, sizeOfFile } from './guest-media.ts';
import type { Node } from './node.ts';
import { fail } from './node.ts';
import { settled } from './plan.ts';

/** As in authorized_keys, options may precede the type. */
const KEY = /^(?:(?:[^\s"]|"(?:[^"\\]|\\.)*")+ +)?((?:ssh|ecdsa|sk)-\S+) +([A-Za-z\d+/]+={0,2})(?: |$)/;
/** The number of fields in a key of each family, including its type. */
const FIELDS: readonly (readonly [family: RegExp, count: number])[] = [
  [/^ssh-ed25519$/, 2],
  [/^(ssh-rsa$|ecdsa-|sk-ssh-ed25519)/, 3],
  [/^sk-ecdsa-/, 4],
];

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

/** Reads the public keys of `--ssh-key`. No error quotes the file, which may hold a private key. */
export function parsePublicKeys(path: string, text: string): readonly string[] {
  if (/PRIVATE KEY|^PuTTY-User-Key-File/m.test(text))
    fail(`${path} contains a private key. Specify the public key, whose name usually ends in .pub`);
  if (text.includes('BEGIN SSH2 PUBLIC KEY'))
    fail(`${path} is not in the format of OpenSSH. Convert it with: ssh-keygen -i -f ${path}`);
  const keys = text.split(/\r\n?|\n/).flatMap((written, index) => {
    const line = written.replaceAll(/\s/g, ' ').trim();
    if (line === '' || line.startsWith('#')) return [];
    const [, type = '', key = ''] = KEY.exec(line) ?? [];
    if (!isComplete(type, Buffer.from(key, 'base64')))
      fail(
        `${path}:${index + 1}: this line is not a complete SSH public key. Specify a file with one key on each line, such as ~/.ssh/id_ed25519.pub`,
      );
    // YAML forbids some characters that a comment may contain.
    return [line.replaceAll(/\p{C}/gu, '?')];
  });
  return keys.length > 0 ? keys : fail(`${path} contains no SSH public key. Create one with ssh-keygen`);
}

/** A key is a sequence of fields, each preceded by its length. The first one repeats the type. */
function isComplete(type: string, key: Buffer): boolean {
  const fields: string[] = [];
  let at = 0;
  while (at + 4 <= key.length) {
    const end = at + 4 + key.readUInt32BE(at);
    fields.push(key.toString('latin1', at + 4, end));
    at = end;
  }
  const [, count = 2] = FIELDS.find(([family]) => family.test(type)) ?? [];
  return at === key.length && fields[0] === type && fields.length >= count;
}
