/** The secrets of a fake host, and a log that contains them in every encoding that programs use. */
import { expect } from 'vitest';

export const FENCE_PASSWORD = 'Zx9!k&"Q7 \'w$<r';
export const SHORT_PASSWORD = 'k1tty';
export const VNC_PASSWORD = 'vncWord77';
export const DRBD_SECRET = 'shared-0815';
export const SSH_KEY_LINE = 'b3BlbnNzaC1rZXktdjEAAAAABG5vbmUAAAAEbm9uZQAAAAAAAAAB';
export const CLUSTER_KEY = '0123456789abcdef'.repeat(4);
/** Secrets that are stored in the host's files. */
export const KNOWN = [FENCE_PASSWORD, SHORT_PASSWORD, VNC_PASSWORD, DRBD_SECRET, SSH_KEY_LINE, CLUSTER_KEY];
/** Secrets that can be recognized only by the text before them. */
const UNKNOWN = [
  'unk1Opt',
  'unk2Json',
  'unk3Told',
  'unk4Bearer',
  'unk5Vnc',
  'unk6Pem',
  'unk7Url',
  'unk8Env',
  'unk9Inner',
];

const base64 = (text: string): string => Buffer.from(text).toString('base64');
export const xml = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('"', '&quot;').replaceAll('<', '&lt;');

/** Some programs write URL escapes in lowercase, such as %2f. */
const lowerEscapes = (text: string): string =>
  encodeURIComponent(text).replaceAll(/%../g, (code) => code.toLowerCase());

export const HARMLESS = 'the BMC refuses the password: check the device';

export const LOG = [
  HARMLESS,
  ...KNOWN.flatMap((secret) => [
    `agent says: login as admin with ${secret} refused`,
    `<device passwd="${xml(secret)}"/> and ${xml(secret)} alone`,
    JSON.stringify({ msg: `tried ${secret} twice`, inner: JSON.stringify({ text: secret }) }),
    `GET /login?user=a&x=${encodeURIComponent(secret)}&y=1`,
    `GET /login?user=a&x=${lowerEscapes(secret)}`,
    `sent ${base64(`admin:${secret}`)} and ${base64(`root:${secret}\n`)} and ${base64(`me:${secret}`)}`,
    `bytes ${Buffer.from(secret).toString('hex')}`,
  ]),
  'COMMAND=/usr/bin/tool --password unk1Opt --verbose',
  '{"user":"x","password":"unk2Json","port":3}',
  'Password: unk3Told',
  'Authorization: Bearer unk4Bearer',
  "<graphics type='vnc' port='-1' passwd='unk5Vnc'/>",
  'key: -----BEGIN OPENSSH PRIVATE KEY-----\nhost x: unk6Pem\nhost x: -----END OPENSSH PRIVATE KEY-----',
  'mount //user:unk7Url@nas/share; https://user:unk7Url@nas/share',
  'Environment=PGPASSWORD=unk8Env LANG=C',
  String.raw`{"msg":"{\"api_token\":\"unk9Inner\"}"}`,
  '',
].join('\n');

export function expectNoSecret(text: string): void {
  const forms = KNOWN.flatMap((secret) => [
    ...[secret, xml(secret), JSON.stringify(secret).slice(1, -1)],
    ...[encodeURIComponent(secret), lowerEscapes(secret)],
    Buffer.from(secret).toString('hex'),
    // The first and last base64 characters depend on the surrounding text, so only the middle is compared.
    ...['', 'x', 'xx'].map((before) => base64(before + secret).slice(4, -4)),
  ]);
  const found = [...forms, ...UNKNOWN].filter((form) => form !== '' && text.includes(form));
  expect(found).toEqual([]);
}
