/** What people have in ha.cf and haresources besides what Heartbeat wants there: other letter cases, remarks, gaps. */
import { describe, expect, it } from 'vitest';
import { convertScript } from '#src/config/import/resource-scripts.ts';
import { HA_CF, imported, notesOf, problemsOf, runImport, services } from './samples.ts';

const REMARK = 'if a remark begins there, write # before it';

/** Each of Heartbeat's own scripts with arguments that it takes. */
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

describe("a script of Heartbeat's in another letter case", () => {
  it.each(SCRIPTS)('is meant where it has arguments: %s', (word) => {
    const right = convertScript(word, false);
    expect(right).toHaveProperty('resource');
    const [name = ''] = word.split('::');
    for (const change of [
      (text: string) => text.toUpperCase(),
      (text: string) => text.toLowerCase(),
      (text: string) => text.charAt(0).toUpperCase() + text.slice(1).toLowerCase(),
    ]) {
      const typed = change(name);
      const said = typed === name ? {} : { note: `"${typed}" is read as "${name}", Heartbeat's own script` };
      expect(convertScript(recased(word, change), false)).toEqual({ ...right, ...said });
    }
  });

  it.each([
    ['OCF::IPaddr2::web', 'write <ocf agent="IPaddr2"'],
    ['drbdupper::r0', 'a stacked DRBD resource'],
  ])('is refused as that is: %s', (word, said) => {
    for (const typed of [
      word,
      recased(word, (name) => name.toLowerCase()),
      recased(word, (name) => name.toUpperCase()),
    ])
      expect(convertScript(typed, false)).toEqual({ problem: expect.stringContaining(said) });
  });

  it.each(['xinetd', 'lvm', 'was'])('is the init script %s where it has none', (name) => {
    expect(convertScript(name, false)).toMatchObject({ resource: { type: 'script', name } });
  });

  it('is meant without arguments, too, where it has capitals, as no init script has', () => {
    expect(convertScript('Apache', false)).toMatchObject({ resource: { attributes: { agent: 'apache' } } });
    expect(convertScript('FileSystem', false)).toEqual({
      problem: expect.stringContaining('Filesystem takes: device'),
    });
  });

  it('is told in a note with its line', () => {
    const result = runImport(HA_CF, 'alpha IPAddr::10.0.0.9/24/eth0 httpd\n');
    expect(imported(result).services[0]?.resources[0]?.attributes).toMatchObject({ address: '10.0.0.9/24' });
    expect(notesOf(result)).toContain('haresources:1: "IPAddr" is read as "IPaddr", Heartbeat\'s own script');
  });
});

it.each([
  ['Filesytem::/dev/sda1::/srv', 'did you mean "Filesystem"?'],
  ['IPadr::10.0.0.7', 'did you mean "IPaddr"?'],
  ['ldirector::ldirectord.cf', 'did you mean "ldirectord"?'],
  ['IPaddr2:10.0.0.7/24/eth0', 'behind IPaddr2 stand two colons, IPaddr2::...'],
  ['IPaddr::10.0.0.7/24/eth0,', 'behind IPaddr stands a comma: only blanks are between the words'],
  ['httpd,', 'behind httpd stands a comma'],
  ['10.0.0.7,', 'behind 10.0.0.7 stands a comma'],
  ['myscript::secret', 'write a script of its own that calls it with them'],
])('a script with arguments that is none of them gets a hint: %s', (word, said) => {
  const [problem = ''] = problemsOf(runImport(HA_CF, `alpha ${word}\n`));
  expect(problem).toContain(said);
  expect(problem).not.toContain('secret');
});

it('the sync daemon of LVS is left out, with what to do instead', () => {
  const line = (more: string): string => `alpha ldirectord::ldirectord.cf ${more}10.0.0.9\n`;
  const result = runImport(HA_CF, line('LVSSyncDaemonSwap::master '));
  expect(result.xml).toBeDefined();
  expect(result.xml).toBe(runImport(HA_CF, line('')).xml);
  expect(notesOf(result).join('\n')).toContain('haresources:1: LVSSyncDaemonSwap is left out: ');
});

describe('a remark without #', () => {
  it.each([
    ['node gamma <== the third', '"<==" is no name of a node (letters, digits and . _ - + @)'],
    ['node <== the third', '"<==" is no name of a node'],
    ['node gamma; delta', '"gamma;" is no name of a node'],
    ['node gamma (new)', '"(new)" is no name of a node'],
    ['node gamma // new', '"//" is no name of a node'],
    ['node gamma -- new', '"--" is no name of a node'],
    ['bcast eth1 <-- crossover', '"<--" is no name of an interface'],
    ['bcast eth1 (crossover)', '"(crossover)" is no name of an interface'],
    ['// the nodes', '"//" is no directive of ha.cf'],
    ['; the nodes', '";" is no directive of ha.cf'],
  ])('is refused where it could be a name: %s', (line, said) => {
    const result = runImport(`${HA_CF}${line}\n`, 'gamma httpd\n', {
      noFencing: true,
      addresses: ['alpha/eth0=10.0.0.1', 'alpha/eth1=10.1.0.1', 'beta/eth1=10.1.0.2'].map((text) => {
        const [node = '', link, ip = ''] = text.split(/[/=]/);
        return { node, link, ip };
      }),
    });
    const [first, ...others] = problemsOf(result).filter((problem) => !problem.includes('--address gamma'));
    expect(first).toContain(`ha.cf:16: ${said}`);
    expect(first).toContain(REMARK);
    // Nothing follows from the words behind it.
    expect(others.filter((problem) => !problem.startsWith('haresources:1: "gamma"'))).toEqual([]);
  });

  it.each([
    ['deadtime 12 <== twelve seconds', { deadtime: 12_000 }],
    ['keepalive 1 (one)', { keepalive: 1_000 }],
    ['udpport 700 // not 694', { port: 700 }],
    ['ping 10.0.0.253 <- router 10.0.0.252', { ping: ['10.0.0.254', '10.0.0.253'] }],
    ['ping_group routers 10.0.0.253 -- both', { ping: ['10.0.0.254', '10.0.0.253'] }],
    ['mcast eth1 225.0.0.1 <== crossover', {}],
    ['ucast eth0 10.0.0.2 ; beta', {}],
    ['auto_failback off !!!', {}],
  ])('is passed over elsewhere: %s', (line, expected) => {
    const result = runImport(`${HA_CF}${line}\n`, undefined);
    expect(imported(result).heartbeat).toMatchObject(expected);
    expect(notesOf(result).join('\n')).toMatch(
      /ha\.cf:16: the words from ".+" on are taken for a remark; # begins one/,
    );
  });

  it.each([
    ['alpha httpd <== the web server', '"<==" is neither an address nor a script'],
    ['// the web server', '"//" is no node of ha.cf'],
  ])('is refused in haresources: %s', (line, said) => {
    expect(problemsOf(runImport(HA_CF, `${line}\n`))).toEqual([`haresources:1: ${said}; ${REMARK}`]);
  });
});

it('a line that goes on without a backslash is told from one of a strange node', () => {
  expect(problemsOf(runImport(HA_CF, 'alpha httpd\n  IPaddr2::10.0.0.9/24\n'))).toEqual([
    'haresources:2: "IPaddr2" is no node of ha.cf: if it belongs to the line before, end that with a backslash',
  ]);
});

describe('the letter case', () => {
  it('of a directive does not count', () => {
    const text = HA_CF.replaceAll(/^\w+/gm, (word) => word.toUpperCase());
    const { xml } = runImport(text, 'alpha httpd\n');
    expect(xml).toBeDefined();
    expect(xml).toBe(runImport(HA_CF, 'alpha httpd\n').xml);
  });

  it.each(['yes', 'Yes', 'ON', 'respawn', 'Manual'])('of "crm %s" does not count', (value) => {
    for (const word of ['crm', 'CRM', 'pacemaker'])
      expect(problemsOf(runImport(`${HA_CF}${word} ${value}\n`, undefined))).toEqual([
        expect.stringContaining("Pacemaker's CIB"),
      ]);
  });

  it.each(['no', 'Off', 'FALSE', '0', ''])('of "crm %s" does not count', (value) => {
    expect(problemsOf(runImport(`${HA_CF}crm ${value}\n`, undefined))).toEqual([]);
  });

  it('of a node does not count, here and in haresources', () => {
    const [service] = services('ALPHA httpd');
    expect(service?.domain).toBe('prefer_alpha');
  });
});

describe('no message has a gap', () => {
  const WORDS =
    `node bcast mcast ucast ping ping_group keepalive deadtime udpport auto_failback nice_failback cluster crm
    autojoin respawn failfast stonith stonith_host`.split(/\s+/);
  const GAP = /undefined|""|\(\)|null| {2}| : | ,|<===|\bto $/;

  it.each(WORDS)('for %s without a value', (word) => {
    const result = runImport(`${HA_CF}${word}\n`, 'alpha httpd\n');
    expect([...problemsOf(result), ...notesOf(result)].filter((text) => GAP.test(text))).toEqual([]);
  });

  it('where ha.cf names no node', () => {
    const result = runImport('keepalive 2\n#node one\n', 'pier1 10.0.0.80 httpd\n', {
      outlets: [{ node: 'pier1', device: undefined, plug: '1' }],
    });
    expect(problemsOf(result)).toEqual([
      'ha.cf: no node is named; add "node NAME ..." with all nodes of the cluster',
      'ha.cf: no network is named; a bcast, mcast or ucast line is needed',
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
  ])('for the word %s in haresources', (word) => {
    const problems = problemsOf(runImport(HA_CF, `alpha ${word}\n`));
    expect(problems).toHaveLength(1);
    expect(problems.filter((text) => GAP.test(text))).toEqual([]);
  });
});
