/** The samples were recorded from ipmitool 1.8.19 (with -v) and OpenIPMI's ipmi_sim 2.0.33. */
import { expect, test } from 'vitest';
import { readSession, type Session, type SessionOutput } from '#src/fencing/drivers/ipmi/session.ts';

const CHATTER = `Loading IANA PEN Registry...
Running Get VSO Capabilities my_addr 0x20, transit 0, target 0x20
Invalid completion code received: Invalid command
Discovered IPMB address 0x0
`;
const UNABLE = 'Error: Unable to establish IPMI v2 / RMCP+ session\n';

const output = (stdout: string, stderr: string, code: number): SessionOutput => ({ stdout, stderr, code });
const short = (session: Session): string => {
  switch (session.kind) {
    case 'power':
      return session.on ? 'on' : 'off';
    case 'taken':
      return `accepted, ${session.on === undefined ? 'nothing read' : session.on ? 'reads on' : 'reads off'}`;
    case 'hindered':
      return session.by;
  }
};

test.each<[string, SessionOutput, string]>([
  ['on', output('Chassis Power is on\n', CHATTER, 0), 'on'],
  ['off', output('Chassis Power is off\n', CHATTER, 0), 'off'],
  [
    'no answer at all',
    output(
      '',
      `Loading IANA PEN Registry...\nGet Auth Capabilities error\nError issuing Get Channel Authentication Capabilities request\n${UNABLE}`,
      1,
    ),
    'silent',
  ],
  [
    'no answer by IPMI 1.5',
    output(
      '',
      'Loading IANA PEN Registry...\nGet Auth Capabilities command failed\nError: Unable to establish LAN session\nError: Unable to establish IPMI v1.5 / RMCP session\n',
      1,
    ),
    'silent',
  ],
  [
    'a suite that the BMC refuses',
    output('', `Error in open session response message : invalid authentication algorithm\n\n${UNABLE}`, 1),
    'suite',
  ],
  [
    'a suite that the BMC ignores',
    output(
      '',
      `Loading IANA PEN Registry...\nSet Session Privilege Level to ADMINISTRATOR failed\n${UNABLE}Close Session command failed\n`,
      1,
    ),
    'no-session',
  ],
  [
    'a wrong password',
    output('', `Loading IANA PEN Registry...\n> RAKP 2 HMAC is invalid\n${UNABLE}`, 1),
    'refused',
  ],
  [
    'an unknown user',
    output(
      '',
      `Loading IANA PEN Registry...\nRAKP 2 message indicates an error : unauthorized name\n${UNABLE}`,
      1,
    ),
    'refused',
  ],
  [
    'no answer in the session',
    output('', `${CHATTER}Unable to get Chassis Power Status\nClose Session command failed\n`, 1),
    'stalled',
  ],
  ['an abort', output('', '', 134), 'refused'],
])('a status: %s', (_, what, expected) => {
  expect(short(readSession(what, 'status'))).toBe(expected);
});

test.each<[string, SessionOutput]>([
  ['with an exit code', output('Chassis Power is off\n', '', 1)],
  ['with a second sentence', output('Chassis Power is off\nChassis Power is on\n', '', 0)],
  ['printed twice', output('Chassis Power is off\nChassis Power is off\n', '', 0)],
  ['in the middle of a line', output('I think that Chassis Power is off\n', '', 0)],
  ['with different spelling', output('Chassis Power is Off\n', '', 0)],
  ['cut short', output('Chassis Power is of', '', 0)],
  ['on standard error', output('', 'Chassis Power is off\n', 0)],
  ['not at all', output('', '', 0)],
])('ambiguous output is never read as off: %s', (_, what) => {
  expect(readSession(what, 'status').kind).toBe('hindered');
});

const shell = (off: string, status: string): string =>
  `ipmitool> chassis power off\n${off}ipmitool> chassis power status\n${status}ipmitool> exit\n`;
const TOOK = 'Chassis Power Control: Down/Off\n';

test.each<[string, SessionOutput, string]>([
  [
    'accepted, and read off',
    output(shell(TOOK, 'Chassis Power is off\n'), CHATTER, 0),
    'accepted, reads off',
  ],
  ['accepted, and still on', output(shell(TOOK, 'Chassis Power is on\n'), CHATTER, 0), 'accepted, reads on'],
  ['accepted, and nothing read', output(shell(TOOK, ''), CHATTER, 0), 'accepted, nothing read'],
  [
    'accepted, then an error',
    output(shell(TOOK, 'Chassis Power is off\n'), CHATTER, 1),
    'accepted, nothing read',
  ],
  ['accepted by an ipmitool without a shell', output(TOOK, CHATTER, 0), 'accepted, nothing read'],
  [
    'refused, though the power is off for another reason',
    output(
      shell('', 'Chassis Power is off\n'),
      `${CHATTER}Set Chassis Power Control to Down/Off failed: Insufficient privilege level\n`,
      0,
    ),
    'denied',
  ],
  [
    'not answered',
    output(
      shell('', ''),
      `${CHATTER}Unable to set Chassis Power Control to Down/Off\nUnable to get Chassis Power Status\nClose Session command failed\n`,
      0,
    ),
    'stalled',
  ],
  ['a response to a different command', output('Chassis Power Control: Up/On\n', '', 0), 'refused'],
])('a power-off command: %s', (_, what, expected) => {
  expect(short(readSession(what, 'off'))).toBe(expected);
});

test('a power-on command is accepted when ipmitool confirms it', () => {
  expect(short(readSession(output('Chassis Power Control: Up/On\n', CHATTER, 0), 'on'))).toBe(
    'accepted, nothing read',
  );
});
