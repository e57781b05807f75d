/** The configuration that <alert> produces, the messages for mistakes in it, and its secrets. */
import { expect, test } from 'vitest';
import { addAlert, removeAlert } from '#src/admin/setup/edit-alerts.ts';
import { isSecretName, partsOfValue, replaceParts } from '#src/base/secrets/secret-parts.ts';
import { targetName } from '#src/config/alert-targets.ts';
import { targetsOf } from '#src/config/alerts.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { createRedactor, secretsOf } from '#src/config/secrets/redactor.ts';
import { broken, load, SAMPLE } from './sample.ts';

const CMAN = '<cman two_node="1" expected_votes="1"/>';
const TEXT = SAMPLE.replace(
  CMAN,
  `${CMAN}
  <alert ping="https://dead.example/one" interval="30s"/>
  <alert mail="a@example.com, root" from="picket@example.com"/>
  <alert name="mail" url="https://ntfy.example/nodes" format="ntfy" token="tk_1" severity="critical" remind="0"/>
  <alert program="/bin/page" timeout="3s"/>`,
);

const configOf = (text: string): ClusterConfig => load(text).config ?? expect.unreachable(text);
const namesIn = (edited: ReturnType<typeof addAlert>): readonly string[] =>
  'problem' in edited ? [edited.problem] : targetsOf(configOf(edited.text)).map(targetName);

test('every target has a unique name and the defaults', () => {
  const { alerts, pings } = configOf(TEXT);
  const usual = { severity: 'warning', remind: 86_400_000, timeout: 10_000 };
  expect(alerts).toEqual([
    { ...usual, name: 'mail2', kind: 'mail', target: 'a@example.com root', from: 'picket@example.com' },
    {
      ...usual,
      name: 'mail',
      kind: 'ntfy',
      target: 'https://ntfy.example/nodes',
      token: 'tk_1',
      severity: 'critical',
      remind: 0,
    },
    { ...usual, name: 'program', kind: 'program', target: '/bin/page', timeout: 3_000 },
  ]);
  expect(pings).toEqual([
    { name: 'ping', kind: 'ping', target: 'https://dead.example/one', interval: 30_000, timeout: 10_000 },
  ]);
});

test.each([
  ['<alert/>', 'one of mail, url, program and ping is required'],
  ['<alert mail="root" program="/bin/page"/>', 'mail and program cannot both be set'],
  ['<alert mail="-oQ/tmp"/>', '"-oQ/tmp" is not an email address'],
  ['<alert mail="|/bin/sh"/>', '"|/bin/sh" is not an email address'],
  ['<alert mail="a@b&#10;Bcc: c@d"/>', '"Bcc:" is not an email address'],
  ['<alert mail="root" from="a@b c@d"/>', 'from must be a single address'],
  ['<alert mail="root" interval="1min"/>', 'interval does not apply to mail'],
  ['<alert mail="root" remind="4"/>', 'remind must be 0 or at least 1min'],
  ['<alert mail="root" events="*"/>', 'unknown attribute "events"'],
  ['<alert name="a" mail="root"/><alert name="a" mail="root"/>', 'duplicate name "a"'],
  ['<alert program="page"/>', 'program must be an absolute path'],
  ['<alert url="https://h.example/x"/>', 'attribute "format" is missing'],
  ['<alert url="https://h.example" format="ntfy"/>', 'url must include the topic'],
  [
    '<alert url="https://h.example/x" format="json" token="a&#10;b"/>',
    'token must consist of printable ASCII',
  ],
  ['<alert ping="10.0.0.1"/>', 'ping must start with http://'],
])('%s is an error', (element, expected) => {
  expect(broken(CMAN, `${CMAN}${element}`).join('\n')).toContain(`<alert>: ${expected}`);
});

test('a path that is an ordinary word is redacted only in its URL', () => {
  const { redact } = createRedactor(secretsOf(TEXT, isSecretName));
  expect(redact('all nodes failed to reach https://ntfy.example/nodes with tk_1')).toBe(
    'all nodes failed to reach https://*** with ***',
  );
});

test('a target is added after the others, and removed by its default name', () => {
  const all = ['mail2 (a@example.com root)', 'mail (https://ntfy.example/...)', 'program (/bin/page)'];
  const ping = 'ping (https://dead.example/...)';
  expect(namesIn(addAlert(TEXT, { name: 'x', program: '/a"&<b' }))).toEqual([...all, 'x (/a"&<b)', ping]);
  expect(namesIn(removeAlert(TEXT, configOf(TEXT), 'mail2'))).toEqual([...all.slice(1), ping]);
  expect(namesIn(removeAlert(TEXT, configOf(TEXT), 'ping'))).toEqual(all);
});

test.each(['https://h.test/T0KEN', 'https:/h.test/T0KEN', 'https:h.test/T0KEN', 'https:\\\\h.test\\T0KEN'])(
  'the path of %s is a secret',
  (url) => expect(replaceParts(url, partsOfValue('url', url), '***')).toBe(url.replace('T0KEN', '***')),
);

test('the password in a URL is a secret, although such a file is invalid', () => {
  const url = 'https://me:PW@h.test/T0KEN';
  expect(replaceParts(url, partsOfValue('ping', url), '***')).toBe('https://me:***@h.test/***');
});
