/** Reads the public keys of `--ssh-key`. No error quotes the file, which may hold a private key. */
import { fail } from './node.ts';

/** As in authorized_keys, options may precede the type. */
const KEY = /^(?:(?:[^\s"]|"(?:[^"\\]|\\.)*")+ +)?((?:ssh|ecdsa|sk)-\S+) +([A-Za-z\d+/]+={0,2})(?: |$)/;
/** The number of fields in a key of each family, including its type. */
const FIELDS: readonly (readonly [family: RegExp, count: number])[] = [
  [/^ssh-ed25519$/, 2],
  [/^(ssh-rsa$|ecdsa-|sk-ssh-ed25519)/, 3],
  [/^sk-ecdsa-/, 4],
];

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
