/** Passwords are masked when cluster.xml is shown. */
import { expect, test } from 'vitest';
import { maskSecrets, secretAttributes } from '#src/config/secrets/secrets.ts';
import { agent, attribute } from './sample.ts';

const AGENT = agent('sample', [attribute('hidden', { secret: true }), attribute('other')]);
const secret = secretAttributes({ types: ['sample'], find: () => AGENT });

test.each([
  [
    'a password',
    '<fencedevice name="a" passwd="s3cret" login="admin"/>',
    '<fencedevice name="a" passwd="***" login="admin"/>',
  ],
  ['in single quotes, with a quote in it', `<a passwd='x"y'/>`, `<a passwd='***'/>`],
  ['over lines', '<a snmp-priv-passwd\n  =\n  "x"/>', '<a snmp-priv-passwd\n  =\n  "***"/>'],
  ['in a comment', '<!-- <a community="public"/> -->', '<!-- <a community="***"/> -->'],
  ['no secret: a script that prints it', '<a passwd_script="/etc/pw"/>', '<a passwd_script="/etc/pw"/>'],
  ['an empty one', '<a passwd=""/>', '<a passwd=""/>'],
  [
    'other names',
    '<a pwd="x" psk="x" ipmi_pw="x" authstring="x"/>',
    '<a pwd="***" psk="***" ipmi_pw="***" authstring="***"/>',
  ],
  [
    'a webhook',
    '<notify url="https://hooks.example.com/T0/B0/x"/>',
    '<notify url="https://hooks.example.com/***"/>',
  ],
  ['a variable', '<a env="A=b PGPASSWORD=x,y C=d"/>', '<a env="A=b PGPASSWORD=*** C=d"/>'],
  [
    'options of a command',
    `<a command="dump --password=x; load --password 'a b' --opt -proot"/>`,
    `<a command="dump --password=***; load --password '***' --opt -proot"/>`,
  ],
  [
    'in quotes within quotes',
    '<a command="sh -c &quot;x --token=a&amp;b&quot; y"/>',
    '<a command="sh -c &quot;x --token=***&quot; y"/>',
  ],
  [
    'after a letter',
    '<a command="mysql -u root -px -P 3306"/>',
    '<a command="mysql -u root -p*** -P 3306"/>',
  ],
  [
    'options of a mount',
    '<a options="username=u,password=x,uid=0"/>',
    '<a options="username=u,password=***,uid=0"/>',
  ],
  ['in an address', '<a check="curl http://me:x@host/a"/>', '<a check="curl http://me:***@host/a"/>'],
  [
    'a secret in a comment',
    '<!-- old password: x, the token is y -->',
    '<!-- old password: ***, the token is *** -->',
  ],
  [
    'no secret: options that refer to one',
    '<a command="x --password-file /a -p 1"/>',
    '<a command="x --password-file /a -p 1"/>',
  ],
  ['a name with dashes', '<a command="x --api-key y"/>', '<a command="x --api-key ***"/>'],
  ['no secret: the Corosync token timeout', '<totem token="21000"/>', '<totem token="21000"/>'],
  ['an attribute that an agent declares secret', '<a hidden="x" other="y"/>', '<a hidden="***" other="y"/>'],
])('%s', (_, text, shown) => {
  expect(maskSecrets(text, secret)).toBe(shown);
});
