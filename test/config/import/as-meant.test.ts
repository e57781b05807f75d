/** Irregular input in ha.cf and haresources: different letter case, unmarked comments and missing values. */
import { describe, expect, it } from 'vitest';
import { convertScript } from '#src/admin/import/resource-scripts.ts';
import { HA_CF, imported, notesOf, problemsOf, runImport, services } from './samples.ts';

const REMARK = 'if this is the start of a comment, put # before it';

/** Each Heartbeat script with valid arguments. */
const SCRIPTS = [
  ...['IPaddr::10.0.0.7', 'IPaddr2::10.0.0.7/24/eth0', 'IPv6addr::fd00::7', 'IPsrcaddr::10.0.0.7'],
  ...['Filesystem::/dev/sdb1::/srv::ext4', 'LVM::vg0', 'drbddisk::r0', 'Raid1::/etc/mdadm.conf::/dev/md0'],
  ...['ServeRAID::1::2', 'ICP::1::/dev/sda', 'LinuxSCSI::0:0:1', 'SendArp::10.0.0.7/eth0'],
  ...['portblock::tcp::80::block', 'MailTo::root', 'AudibleAlarm::alpha', 'WinPopup::hosts', 'Delay::5'],
  ...['apache::/etc/httpd.conf', 'WAS::9080', 'db2::db2inst1', 'ids::a::b::c', 'Xinetd::telnet'],
  'ldirectord::ldirectord.cf',
];

function recased(word: string, change: (name: string) => string): string {
  const [name = '', ...values] = word.split('::');
  return [change(name), ...values].join('::');
}

describe('a Heartbeat script in a different letter case', () => {
  it.each(SCRIPTS)('is recognized if it has arguments: %s', (word) => {
    const right = convertScript(word, false);
    expect(right).toHaveProperty('resource');
    const [name = ''] = word.split('::');
    for (const change of [
      (text: string) => text.toUpperCase(),
      (text: string) => text.toLowerCase(),
      (text: string) => text.charAt(0).toUpperCase() + text.slice(1).toLowerCase(),
    ]) {
      const typed = change(name);
      const expected =
        typed === name ? {} : { note: `"${typed}" is treated as Heartbeat's "${name}" script` };
      expect(convertScript(recased(word, change), false)).toEqual({ ...right, ...expected });
    }
  });

  it.each([
    ['OCF::IPaddr2::web', 'add <ocf agent="IPaddr2"'],
    ['drbdupper::r0', 'a stacked DRBD resource'],
  ])('is rejected like the correct spelling: %s', (word, expected) => {
    for (const typed of [
      word,
      recased(word, (name) => name.toLowerCase()),
      recased(word, (name) => name.toUpperCase()),
    ])
      expect(convertScript(typed, false)).toEqual({ problem: expect.stringContaining(expected) });
  });

  it.each(['xinetd', 'lvm', 'was'])('is treated as the init script %s if it has no arguments', (name) => {
    expect(convertScript(name, false)).toMatchObject({ resource: { type: 'script', name } });
  });

  it('is recognized without arguments if it has capital letters, which init scripts never have', () => {
    expect(convertScript('Apache', false)).toMatchObject({ resource: { attributes: { agent: 'apache' } } });
    expect(convertScript('FileSystem', false)).toEqual({
      problem: expect.stringContaining('Filesystem expects device'),
    });
  });

  it('is reported in a note with its line', () => {
    const result = runImport(HA_CF, 'alpha IPAddr::10.0.0.9/24/eth0 httpd\n');
    expect(imported(result).services[0]?.resources[0]?.attributes).toMatchObject({ address: '10.0.0.9/24' });
    expect(notesOf(result)).toContain(`haresources:1: "IPAddr" is treated as Heartbeat's "IPaddr" script`);
  });
});

it.each([
  ['Filesytem::/dev/sda1::/srv', 'did you mean "Filesystem"?'],
  ['IPadr::10.0.0.7', 'did you mean "IPaddr"?'],
  ['ldirector::ldirectord.cf', 'did you mean "ldirectord"?'],
  ['IPaddr2:10.0.0.7/24/eth0', 'use two colons after IPaddr2, as in IPaddr2::...'],
  ['IPaddr::10.0.0.7/24/eth0,', 'IPaddr is followed by a comma; separate resources with spaces only'],
  ['httpd,', 'httpd is followed by a comma'],
  ['10.0.0.7,', '10.0.0.7 is followed by a comma'],
  ['myscript::secret', 'write a wrapper script that passes them'],
])('an unknown script with arguments gets a hint: %s', (word, expected) => {
  const [problem = ''] = problemsOf(runImport(HA_CF, `alpha ${word}\n`));
  expect(problem).toContain(expected);
  expect(problem).not.toContain('secret');
});

it('the LVS sync daemon is omitted, with an alternative', () => {
  const line = (more: string): string => `alpha ldirectord::ldirectord.cf ${more}10.0.0.9\n`;
  const result = runImport(HA_CF, line('LVSSyncDaemonSwap::master '));
  expect(result.xml).toBeDefined();
  expect(result.xml).toBe(runImport(HA_CF, line('')).xml);
  expect(notesOf(result).join('\n')).toContain('haresources:1: LVSSyncDaemonSwap is skipped: ');
});

describe('a comment without #', () => {
  it.each([
    ['node gamma <== the third', '"<==" is not a valid node name (use letters, digits and . _ - + @)'],
    ['node <== the third', '"<==" is not a valid node name'],
    ['node gamma; delta', '"gamma;" is not a valid node name'],
    ['node gamma (new)', '"(new)" is not a valid node name'],
    ['node gamma // new', '"//" is not a valid node name'],
    ['node gamma -- new', '"--" is not a valid node name'],
    ['bcast eth1 <-- crossover', '"<--" is not a valid interface name'],
    ['bcast eth1 (crossover)', '"(crossover)" is not a valid interface name'],
    ['// the nodes', '"//" is not an ha.cf directive'],
    ['; the nodes', '";" is not an ha.cf directive'],
  ])('is rejected where it could be a name: %s', (line, expected) => {
    const result = runImport(`${HA_CF}${line}\n`, 'gamma httpd\n', {
      noFencing: true,
      addresses: ['alpha/eth0=10.0.0.1', 'alpha/eth1=10.1.0.1', 'beta/eth1=10.1.0.2'].map((text) => {
        const [node = '', link, ip = ''] = text.split(/[/=]/);
        return { node, link, ip };
      }),
    });
    const [first, ...others] = problemsOf(result).filter((problem) => !problem.includes('--address gamma'));
    expect(first).toContain(`ha.cf:16: ${expected}`);
    expect(first).toContain(REMARK);
    // The rest of the line causes no further problems.
    expect(others.filter((problem) => !problem.startsWith('haresources:1: "gamma"'))).toEqual([]);
  });

  it.each([
    ['deadtime 12 <== twelve seconds', { deadtime: 12_000 }],
    ['keepalive 0.2 (a fifth)', { keepalive: 200 }],
    ['udpport 700 // not 694', { port: 700 }],
    ['ping 10.0.0.253 <- router 10.0.0.252', { ping: ['10.0.0.254', '10.0.0.253'] }],
    ['ping_group routers 10.0.0.253 -- both', { ping: ['10.0.0.254', '10.0.0.253'] }],
    ['mcast eth1 225.0.0.1 <== crossover', {}],
    ['ucast eth0 10.0.0.2 ; beta', {}],
    ['auto_failback off !!!', {}],
  ])('is ignored elsewhere: %s', (line, expected) => {
    const result = runImport(`${HA_CF}${line}\n`, undefined);
    expect(imported(result).heartbeat).toMatchObject(expected);
    expect(notesOf(result).join('\n')).toMatch(
      /ha\.cf:16: the text starting at ".+" is treated as a comment; start comments with #/,
    );
  });

  it.each([
    ['alpha httpd <== the web server', '"<==" is neither an address nor a script'],
    ['// the web server', '"//" is not a node in ha.cf'],
  ])('is refused in haresources: %s', (line, expected) => {
    expect(problemsOf(runImport(HA_CF, `${line}\n`))).toEqual([`haresources:1: ${expected}; ${REMARK}`]);
  });
});

it('a continuation line without a backslash is distinguished from a line for an unknown node', () => {
  expect(problemsOf(runImport(HA_CF, 'alpha httpd\n  IPaddr2::10.0.0.9/24\n'))).toEqual([
    'haresources:2: "IPaddr2" is not a node in ha.cf; if it continues the previous line, end that line with a backslash',
  ]);
});

describe('the letter case', () => {
  it('of a directive is ignored', () => {
    const text = HA_CF.replaceAll(/^\w+/gm, (word) => word.toUpperCase());
    const { xml } = runImport(text, 'alpha httpd\n');
    expect(xml).toBeDefined();
    expect(xml).toBe(runImport(HA_CF, 'alpha httpd\n').xml);
  });

  it.each(['yes', 'Yes', 'ON', 'respawn', 'Manual'])('of "crm %s" is ignored', (value) => {
    for (const word of ['crm', 'CRM', 'pacemaker'])
      expect(problemsOf(runImport(`${HA_CF}${word} ${value}\n`, undefined))).toEqual([
        expect.stringContaining("Pacemaker's CIB"),
      ]);
  });

  it.each(['no', 'Off', 'FALSE', '0', ''])('of "crm %s" is ignored', (value) => {
    expect(problemsOf(runImport(`${HA_CF}crm ${value}\n`, undefined))).toEqual([]);
  });

  it('of a node name is ignored in ha.cf and haresources', () => {
    const [service] = services('ALPHA httpd');
    expect(service?.domain).toBe('prefer_alpha');
  });
});

describe('no message has an empty placeholder', () => {
  const WORDS =
    `node bcast mcast ucast ping ping_group keepalive deadtime udpport auto_failback nice_failback cluster crm
    autojoin respawn failfast stonith stonith_host`.split(/\s+/);
  const GAP = /undefined|""|\(\)|null| {2}| : | ,|<===|\bto $/;

  it.each(WORDS)('for %s without a value', (word) => {
    const result = runImport(`${HA_CF}${word}\n`, 'alpha httpd\n');
    expect([...problemsOf(result), ...notesOf(result)].filter((text) => GAP.test(text))).toEqual([]);
  });

  it('if ha.cf lists no nodes', () => {
    const result = runImport('keepalive 2\n#node one\n', 'pier1 10.0.0.80 httpd\n', {
      outlets: [{ node: 'pier1', device: undefined, plug: '1' }],
    });
    expect(problemsOf(result)).toEqual([
      'ha.cf: no nodes are defined; add "node NAME ..." with all cluster nodes',
      'ha.cf: no network is defined; add a bcast, mcast or ucast line',
    ]);
  });

  it.each([
    'IPaddr',
    'IPaddr::',
    'drbddisk::',
    'LVM::',
    'Filesystem::',
    'OCF',
    'OCF::',
    '::',
    '::x',
    'SendArp::',
    'db2::',
  ])('for the resource %s in haresources', (word) => {
    const problems = problemsOf(runImport(HA_CF, `alpha ${word}\n`));
    expect(problems).toHaveLength(1);
    expect(problems.filter((text) => GAP.test(text))).toEqual([]);
  });
});
