import { expect, test } from 'vitest';
import { readSettings } from '#src/fencing/drivers/ipmi/settings.ts';

const good = (attributes: Readonly<Record<string, string>>) => {
  const reading = readSettings(attributes);
  if (reading.kind === 'unfit') throw new Error(reading.reason);
  return reading;
};
const reason = (attributes: Readonly<Record<string, string>>): string => {
  const reading = readSettings({ ip: '10.0.0.5', ...attributes });
  return reading.kind === 'unfit' ? reading.reason : 'it fits';
};

test('only the address is required', () => {
  expect(good({ ip: '10.0.0.5' })).toEqual({
    kind: 'settings',
    host: '10.0.0.5',
    address: '10.0.0.5',
    port: 623,
    mayFallBack: true,
    mayStepDown: true,
    ipmitoolFor: undefined,
    protocol: 'lanplus',
    user: '',
    password: '',
    passwordScript: undefined,
    privilege: 'ADMINISTRATOR',
    suite: undefined,
    kg: undefined,
    auth: undefined,
    target: undefined,
    replyTimeout: 1_000,
    program: '/usr/bin/ipmitool',
  });
  expect(reason({ ip: ' ' })).toBe('fence_ipmi requires ip="...", the address of the BMC');
});

test('old and new names are aliases, and the last one takes precedence', () => {
  const old = good({ ipaddr: '10.0.0.5', login: 'admin', passwd: ' with blanks ', passwd_script: '/a b' });
  expect(old).toMatchObject({
    host: '10.0.0.5',
    user: 'admin',
    password: ' with blanks ',
    passwordScript: '/a b',
  });
  const names = { ip: '10.0.0.5', username: 'admin', password: ' with blanks ', password_script: '/a b' };
  expect(good(names)).toEqual(old);
  const other = { ipaddr: '10.0.0.6', login: 'x', passwd: 'y', passwd_script: '/z' };
  expect(good({ ...other, ...names })).toEqual(old);
  const { password_script: script, ...others } = names;
  expect(good({ ...others, 'password-script': script })).toEqual(old);
});

test('other fence_ipmilan attributes are supported or ignored', () => {
  const more = { cipher: '03', privlvl: 'Operator', target: '0x24', ipport: '9623', ipmitool_timeout: '3' };
  expect(good({ ip: 'bmc', ...more, power_wait: '4', method: 'cycle', nodename: 'n2' })).toMatchObject({
    suite: '3',
    privilege: 'OPERATOR',
    target: '0x24',
    port: 9623,
    replyTimeout: 3_000,
  });
  expect(good({ ip: 'bmc', lanplus: '0', auth: 'md5' })).toMatchObject({ protocol: 'lan', auth: 'MD5' });
});

test('a key of printable characters is accepted, including its zero padding', () => {
  expect(good({ ip: 'bmc', hexadecimal_kg: '0x6162637a0000' }).kg).toBe('abcz');
  expect(good({ ip: 'bmc', hexadecimal_kg: '0000' }).kg).toBeUndefined();
});

test.each<[string, Readonly<Record<string, string>>, RegExp]>([
  ['a suite that is not a number', { cipher: 'best' }, /cipher must be the number of a cipher suite/],
  ['a suite without a password', { cipher: '0' }, /cipher="0" disables authentication/],
  ['an invalid port', { ipport: '70000' }, /ipport must be a number from 1 to 65535/],
  [
    'an unknown privilege',
    { privlvl: 'root' },
    /privlvl must be one of callback, user, operator, administrator/,
  ],
  ['an unknown authentication type', { auth: 'sha' }, /auth must be one of/],
  ['an invalid flag', { lanplus: 'maybe' }, /lanplus must be 1 or 0/],
  ['a key that is not hexadecimal', { hexadecimal_kg: 'abc' }, /even number of hexadecimal digits/],
  [
    'a key that only a command line could carry',
    { hexadecimal_kg: 'ff00', cipher: '8' },
    /non-printable bytes/,
  ],
  ['a key that is too long', { hexadecimal_kg: '61'.repeat(21) }, /longer than 20 bytes/],
  ['a program that PATH would choose', { ipmitool_path: 'ipmitool' }, /absolute path/],
])('%s is rejected with the name of its attribute', (_, attributes, expected) => {
  expect(reason(attributes)).toMatch(expected);
});

test.each<[Readonly<Record<string, string>>, string | undefined]>([
  [{ ip: '2001:DB8:0::5', cipher: '17', hexadecimal_kg: 'ff' }, undefined],
  [{ lanplus: '0', cipher: '8' }, undefined],
  [{ ip: 'bmc2.example.org' }, 'a host name instead of an IP address'],
  [{ ip: 'fe80::1%eth0' }, 'a host name instead of an IP address'],
  [{ cipher: '8' }, 'cipher suite 8'],
  [{ lanplus: '0', auth: 'md2' }, 'auth="md2"'],
  [{ target: '0x82' }, 'target'],
  [{ ipmitool_path: '/usr/bin/ipmitool' }, 'ipmitool_path'],
])('%j needs ipmitool for: %s', (attributes, expected) => {
  expect(good({ ip: '10.0.0.5', ...attributes }).ipmitoolFor).toBe(expected);
});

test('a rejected key is not shown', () => {
  expect(reason({ hexadecimal_kg: 'fe1234567890', cipher: '8' })).not.toContain('1234567890');
});
