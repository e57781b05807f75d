import { expect, test } from 'vitest';
import { isSecretName } from '#src/base/secrets/secret-parts.ts';
import { redact } from '#src/fencing/drivers/output.ts';

test.each([
  'passwd',
  'password',
  'snmp_priv_passwd',
  'snmp-priv-passwd',
  'community',
  'hexadecimal_kg',
  'API_key',
  'token',
  'client_secret',
])('the value of %s is never shown', (name) => expect(isSecretName(name)).toBe(true));

test.each(['passwd_script', 'identity_file', 'cmd_prompt', 'login', 'ipaddr', 'port', 'privlvl', 'key_file'])(
  'the value of %s may be shown',
  (name) => expect(isSecretName(name)).toBe(false),
);

test('secrets are redacted from a text, longest first', () => {
  const attributes = { passwd: 'abc', snmp_priv_passwd: 'abcdef', login: 'admin', password: '' };
  expect(redact('admin: -P abcdef then abc, abc', attributes)).toBe('admin: -P *** then ***, ***');
});
