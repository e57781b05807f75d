/** The output of `picket config show` can be pushed: hidden values are restored, or the file is rejected. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { readTree } from '#src/base/xml/tree.ts';
import { heldComment, heldGuests } from '#src/config/edit/held-guests.ts';
import { unmask } from '#src/config/secrets/masked.ts';
import { maskSecrets, secretAttributes } from '#src/config/secrets/secrets.ts';

const secret = secretAttributes(agents);

const TRUE = `<cluster name="pair" config_version="8">
  <clusternodes>
    <clusternode name="n1"><fence><method name="1">
      <device name="pdu" port="1" passwd="one"/><device name="pdu" port="2" passwd="two"/>
    </method></fence></clusternode>
    <clusternode name="n2"><fence><method name="1"><device name="bmc2"/></method></fence></clusternode>
  </clusternodes>
  <fencedevices>
    <fencedevice name="bmc1" agent="fence_ipmilan" ipaddr="10.0.9.1" login="admin" passwd='a"1'/>
    <fencedevice name="bmc2" agent="fence_ipmilan" ipaddr="10.0.9.2" login="admin" passwd="b&amp;2"/>
    <!-- <fencedevice name="old" ipaddr="10.0.9.3" passwd="c3"/> once: community="public" -->
  </fencedevices>
</cluster>
`;
const SHOWN = maskSecrets(TRUE, secret);

function opened(shown: string): string {
  const { text, problems } = unmask(shown, 'cluster.xml', TRUE, secret);
  expect(problems).toEqual([]);
  return text;
}

test('masking and restoring returns the original text for any values', () => {
  const directory = new URL('./files/', import.meta.url);
  const files = readdirSync(directory).map((name) => readFileSync(new URL(name, directory), 'utf8'));
  const odd = [
    '<a pass="x"',
    '<a',
    '</a>',
    '<!-- pass="x"',
    `<a><b pass="x"/><b pass='y'/></a>`,
    '\uFEFF<a pass="x"/>\r\n',
  ];
  for (const text of [TRUE, ...files, ...odd]) {
    expect(unmask(maskSecrets(text, secret), 'cluster.xml', text, secret)).toMatchObject({
      problems: [],
      text,
    });
  }
  expect(SHOWN).not.toMatch(/one|two|a"1|b&amp;2|c3|public/);
});

test.each([
  [
    'another version and a changed setting',
    [
      ['"8"', '"9"'],
      ['login="admin" passwd="***"', 'passwd="***" login="root"'],
    ],
  ],
  [
    'a device that is renamed everywhere',
    [
      ['"bmc2"', '"ipmi2"'],
      ['"bmc2"', '"ipmi2"'],
    ],
  ],
  ['a node that is renamed', [['"n1"', '"alpha"']]],
  ['another spelling of the attribute', [[/passwd="\*\*\*"\/>\n {4}<!--/, 'password="***"/>\n    <!--']]],
  [
    'an element that is uncommented',
    [
      ['<!-- <', '<'],
      ['/> once: community="***" -->', '/>'],
    ],
  ],
  [
    'an element that is commented out',
    [
      ['<fencedevice name="bmc2"', '<!--<fencedevice name="bmc2"'],
      ['passwd="***"/>\n    <!--', 'passwd="***"/>-->\n    <!--'],
    ],
  ],
] as const)('%s', (_, edits) => {
  const edit = (text: string): string =>
    edits.reduce<string>((edited, [from, to]) => edited.replace(from, to), text);
  const text = opened(edit(SHOWN));
  expect(text).not.toContain('***');
  // Each value is where it was.
  expect(maskSecrets(text, secret)).toBe(edit(SHOWN));
  for (const value of text.matchAll(/(?:passwd|password)=(["'])(.*?)\1/g)) expect(TRUE).toContain(value[2]);
  expect(text).toMatch(/ipaddr="10.0.9.2"[^>]*"b&amp;2"/);
});

test('reordered elements keep their hidden values', () => {
  const [first = '', second = ''] = SHOWN.match(/ +<fencedevice name="bmc.*\n/g) ?? [];
  const text = opened(SHOWN.replace(first + second, second + first));
  expect(text).toContain(`ipaddr="10.0.9.1" login="admin" passwd='a"1'`);
  expect(text).toContain('ipaddr="10.0.9.2" login="admin" passwd="b&amp;2"');
});

test('a value keeps its meaning in other quotes', () => {
  expect(opened(SHOWN.replace("passwd='***'", 'passwd="***"'))).toContain('passwd="a&quot;1"');
});

test.each([
  [
    'a new element, though it looks like another one',
    '  </fencedevices>',
    '<fencedevice name="bmc3" agent="fence_ipmilan" ipaddr="10.0.9.2" login="admin" passwd="***"/></fencedevices>',
    'the active version has no value for it',
  ],
  ['an attribute that it did not have', 'login="admin" ', 'snmp_priv_passwd="***" ', 'has no value for it'],
])('refuses %s, with the place', (_, from, to, expected) => {
  const shown = SHOWN.replace(from, to);
  const { problems } = unmask(shown, 'new.xml', TRUE, secret);
  expect(problems).toEqual([expect.objectContaining({ severity: 'error', file: 'new.xml' })]);
  const [{ line = 0, column = 0, message = '' } = {}] = problems;
  expect(message).toContain(expected);
  expect(shown.split('\n')[line - 1]?.slice(column - 1)).toMatch(/^\*\*\*"/);
});

test('refuses to guess when two devices swap their names', () => {
  const shown = SHOWN.replace('"bmc1" agent', '"x" agent')
    .replace('"bmc2" agent', '"bmc1" agent')
    .replace('"x" agent', '"bmc2" agent');
  const { problems } = unmask(shown, 'new.xml', TRUE, secret);
  expect(problems.map(({ message }) => message)).toEqual([
    expect.stringContaining('it could belong to either "bmc2" or "bmc1"'),
    expect.stringContaining('it could belong to either "bmc1" or "bmc2"'),
  ]);
});

test('without an active version, each hidden value outside a comment is an error with a remedy', () => {
  const { problems, masked } = unmask(SHOWN, 'new.xml', undefined, secret);
  expect(masked).toBe(true);
  expect(problems).toHaveLength(4);
  expect(problems[0]?.hint).toContain('picket config push');
});

test('a literal *** in the active version is preserved', () => {
  const text = '<a><b name="x" passwd="***"/></a>';
  expect(unmask(text, 'new.xml', text, secret)).toMatchObject({ text, problems: [] });
});

const COMMANDS = `<rm><service name="web">
  <process name="dump" command="dump --password=one --to=x" env="A=b PGPASSWORD=two"/>
  <process name="copy" command="sync --token three --token four"/>
  <netfs name="docs" options='username=u,password=fi"ve,uid=0'/>
</service><notify url="https://hooks.example.com/T/six" events="*"/></rm>`;

test.each([
  ['as it was shown', '', ''],
  ['a command with another option', '--password=one', '-v --password=one'],
  ['another option behind it', '--to=x', '--to=y'],
  ['another order', 'username=u,password=fi"ve', 'password=fi"ve,username=u'],
  ['another event', 'events="*"', 'events="node.*"'],
])('a secret within a value is restored: %s', (_, from, to) => {
  const edited = COMMANDS.replace(from, to);
  const shown = maskSecrets(edited, secret);
  expect(shown).not.toMatch(/one|two|three|four|fi"ve|six/);
  expect(unmask(shown, 'new.xml', COMMANDS, secret)).toMatchObject({ problems: [], text: edited });
});

test.each([
  ['that it did not have', '--to=x', '--secret=***'],
  ['of several after the same word', ' --token ***"', '"'],
])('a secret within a value is refused: one %s', (_, from, to) => {
  const { problems } = unmask(maskSecrets(COMMANDS, secret).replace(from, to), 'new.xml', COMMANDS, secret);
  expect(problems).toEqual([expect.objectContaining({ line: expect.any(Number), severity: 'error' })]);
  expect(problems[0]?.message).toContain('the value of command is masked (***)');
});

test.each(['check --password=S3--CRET', 'check --token S3CRET --quiet', 'curl --user a:S3CRET example.com'])(
  'a guest that a rollback comments out keeps the secret in %s',
  (program) => {
    const original = `<rm><vm name="web" status_program="${program}"/></rm>`;
    const hold = (element: string) => heldComment(element, { service: 'vm:web', pid: 1, args: [] });
    const held = unmask(maskSecrets(original, secret).replace(/<vm.*?>/, hold), '', original, secret).text;
    expect(readTree(held)?.children).toEqual([]);
    const shown = maskSecrets(held, secret);
    expect(shown).not.toContain('CRET');
    const released = unmask(`<rm>${heldGuests(shown)[0]?.element}</rm>`, '', held, secret);
    expect(readTree(released.text)?.children[0]?.attributes['status_program']).toBe(program);
  },
);
