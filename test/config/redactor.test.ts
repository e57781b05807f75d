/** Which parts of program output are redacted, and which are kept although they equal a password. */
import { expect, test } from 'vitest';
import { isSecretName } from '#src/base/secrets/secret-parts.ts';
import { createRedactor, secretsOf } from '#src/config/secrets/redactor.ts';

const TEXT = `<cluster><service name="database"><ocf agent="mysql" user="app" passwd="hunt&amp;er2"/>
  <process command="copy --token=t0k3n" env="A=open PGPASSWORD=pg-pass"/><ocf passwd="pin7"/><ocf passwd='q"uote'/>
  <ocf passwd="database"/><ocf passwd="root"/><ocf passwd="1"/></service></cluster>`;
const { redact } = createRedactor(secretsOf(TEXT, isSecretName));

test.each([
  ['mysql -u app -phunt&er2: access refused', 'mysql -u app -p***: access refused'],
  ['in XML hunt&amp;er2, in JSON "q\\"uote"', 'in XML ***, in JSON "***"'],
  ['{"env":["A_TOKEN=z"],"b":1}', '{"env":["A_TOKEN=***"],"b":1}'],
  ['the option --password is missing', 'the option --password is missing'],
  ['xhunt&er2x t0k3n', 'x***x ***'],
  ['login app:pg-pass failed', 'login app:*** failed'],
  [
    'a short one only as a word: pin7, -ppin7, spin7, pin77',
    'a short one only as a word: ***, -p***, spin7, pin77',
  ],
  ['cut within hunt&…', 'cut within ***…'],
  ['common words stay: root, 1, the database', 'common words stay: root, 1, the database'],
  [
    'but not after a name: OCF_RESKEY_passwd=root --password 1',
    'but not after a name: OCF_RESKEY_passwd=*** --password ***',
  ],
  ['http://app:root@host/ is one, too', 'http://app:***@host/ is one, too'],
  ['open copy', 'open copy'],
])('%s', (expected, shown) => {
  expect(redact(expected)).toBe(shown);
});

test('a password that contains another is redacted completely, and earlier passwords stay redacted', () => {
  const redactor = createRedactor(['long-one']);
  redactor.learn(['long-one-and-more']);
  expect(redactor.redact('long-one-and-more long-one')).toBe('*** ***');
});
