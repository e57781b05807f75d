/** Each haresources line becomes a service, and each entry a resource equivalent to Heartbeat's script. */
import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { convertScript } from '#src/admin/import/resource-scripts.ts';
import { HA_CF, imported, notesOf, problemsOf, runImport, services } from './samples.ts';

function convert(word: string): unknown {
  const result = convertScript(word, false);
  return 'resource' in result ? { type: result.resource.type, ...result.resource.attributes } : result;
}

describe('an haresources entry', () => {
  it.each<[string, object]>([
    ['10.0.0.5', { type: 'ip', address: '10.0.0.5' }],
    ['10.0.0.5/24', { type: 'ip', address: '10.0.0.5/24' }],
    ['IPaddr::10.0.0.5/255.255.252.0', { type: 'ip', address: '10.0.0.5/22' }],
    ['IPaddr2::10.0.0.5/24/eth0', { type: 'ip', address: '10.0.0.5/24', prefer_interface: 'eth0' }],
    [
      'IPaddr::10.0.0.5/24/10.0.0.255',
      { type: 'ocf', agent: 'IPaddr2', ip: '10.0.0.5', cidr_netmask: '24', broadcast: '10.0.0.255' },
    ],
    [
      '10.0.0.5/24/eth0:1/10.0.0.255',
      {
        type: 'ocf',
        agent: 'IPaddr2',
        ip: '10.0.0.5',
        cidr_netmask: '24',
        nic: 'eth0',
        iflabel: '1',
        broadcast: '10.0.0.255',
      },
    ],
    ['IPv6addr::fd00::5', { type: 'ip', address: 'fd00::5' }],
    ['IPv6addr::fd00::5/64/eth0', { type: 'ip', address: 'fd00::5/64', prefer_interface: 'eth0' }],
    ['IPsrcaddr::10.0.0.5', { type: 'ocf', agent: 'IPsrcaddr', ipaddress: '10.0.0.5' }],
    ['drbddisk::r0', { type: 'drbd', resource: 'r0' }],
    ['LVM::vg0', { type: 'lvm', vg_name: 'vg0' }],
    [
      'Filesystem::/dev/drbd0::/srv/www::ext3::noatime,acl',
      {
        type: 'fs',
        device: '/dev/drbd0',
        mountpoint: '/srv/www',
        fstype: 'ext3',
        options: 'noatime,acl',
        force_unmount: '1',
      },
    ],
    ['Filesystem::-Ldata::/srv', { type: 'fs', device: '-Ldata', mountpoint: '/srv', force_unmount: '1' }],
    [
      'Filesystem::LABEL=data::/srv',
      { type: 'fs', device: 'LABEL=data', mountpoint: '/srv', force_unmount: '1' },
    ],
    [
      'Filesystem::server:/export::/srv::nfs',
      {
        type: 'netfs',
        host: 'server',
        export: '/export',
        mountpoint: '/srv',
        fstype: 'nfs',
        force_unmount: '1',
      },
    ],
    [
      'Filesystem:://server/share::/srv::cifs',
      {
        type: 'netfs',
        host: 'server',
        export: 'share',
        mountpoint: '/srv',
        fstype: 'cifs',
        force_unmount: '1',
      },
    ],
    [
      'Filesystem::/dev/drbd0::/srv::gfs2',
      { type: 'clusterfs', device: '/dev/drbd0', mountpoint: '/srv', fstype: 'gfs2', force_unmount: '1' },
    ],
    [
      'Filesystem::/a::/b::none::bind',
      { type: 'ocf', agent: 'Filesystem', device: '/a', directory: '/b', fstype: 'none', options: 'bind' },
    ],
    ['apache', { type: 'ocf', agent: 'apache' }],
    ['apache::/etc/httpd.conf', { type: 'ocf', agent: 'apache', configfile: '/etc/httpd.conf' }],
    ['MailTo::root::Takeover', { type: 'ocf', agent: 'MailTo', email: 'root', subject: 'Takeover' }],
    [
      'Raid1::/etc/mdadm.conf::/dev/md0',
      { type: 'ocf', agent: 'Raid1', raidconf: '/etc/mdadm.conf', raiddev: '/dev/md0' },
    ],
    ['ServeRAID::1::2', { type: 'ocf', agent: 'ServeRAID', serveraid: '1', mergegroup: '2' }],
    [
      'portblock::tcp::80,443::block',
      { type: 'ocf', agent: 'portblock', protocol: 'tcp', portno: '80,443', action: 'block' },
    ],
    ['WAS::9080', { type: 'ocf', agent: 'WAS', port: '9080' }],
    ['WAS::/opt/was.cfg', { type: 'ocf', agent: 'WAS', config: '/opt/was.cfg' }],
    ['db2::db2inst1', { type: 'ocf', agent: 'db2', instance: 'db2inst1' }],
    [
      'ids::/opt/ifx::srv::onconfig',
      { type: 'ocf', agent: 'ids', informixdir: '/opt/ifx', informixserver: 'srv', onconfig: 'onconfig' },
    ],
    ['ICP::1::/dev/sda', { type: 'ocf', agent: 'ICP', driveid: '1', device: '/dev/sda' }],
    ['LinuxSCSI::0:0:1', { type: 'ocf', agent: 'LinuxSCSI', scsi: '0:0:1' }],
    ['Delay::5::7', { type: 'ocf', agent: 'Delay', startdelay: '5', stopdelay: '7' }],
    ['AudibleAlarm::alpha::beta', { type: 'ocf', agent: 'AudibleAlarm', nodelist: 'alpha beta' }],
    ['ldirectord', { type: 'ocf', agent: 'ldirectord' }],
    ['ldirectord::www.cf', { type: 'ocf', agent: 'ldirectord', configfile: '/etc/ha.d/www.cf' }],
    ['ldirectord::/etc/www.cf', { type: 'ocf', agent: 'ldirectord', configfile: '/etc/www.cf' }],
    ['SendArp::10.0.0.5/eth0', { type: 'ocf', agent: 'SendArp', ip: '10.0.0.5', nic: 'eth0' }],
    ['Xinetd::telnet', { type: 'ocf', agent: 'Xinetd', service: 'telnet' }],
    ['httpd', { type: 'script', file: '/etc/init.d/httpd' }],
  ])('%s', (word, expected) => {
    expect(convert(word)).toEqual(expected);
  });

  it('becomes an OCF resource only with parameters that the agent supports', () => {
    const args = [
      ...['10.0.0.5/24/eth0:1/10.0.0.255', 'IPsrcaddr::1', 'Filesystem::/a::/b::none::bind', 'apache::/x'],
      ...[
        'MailTo::a::b',
        'Raid1::a::b',
        'ServeRAID::1::2',
        'portblock::a::b::c',
        'WAS::1',
        'WAS::/x',
        'db2::a',
      ],
      ...[
        'ids::a::b::c',
        'ICP::1::2',
        'LinuxSCSI::1',
        'Delay::1::2',
        'AudibleAlarm::a',
        'SendArp::1/e',
        'Xinetd::a',
      ],
      ...['WinPopup::hosts', 'ldirectord::www.cf'],
    ];
    for (const word of args) {
      const result = convertScript(word, false);
      if (!('resource' in result)) throw new Error(JSON.stringify(result));
      const { agent, ...parameters } = result.resource.attributes;
      const metadata = execFileSync(`/usr/lib/ocf/resource.d/heartbeat/${agent}`, ['meta-data'], {
        encoding: 'utf8',
        env: { ...process.env, OCF_ROOT: '/usr/lib/ocf' },
        stdio: ['ignore', 'pipe', 'ignore'],
      });
      for (const name of Object.keys(parameters))
        expect(metadata, `${word}: ${name}`).toContain(`name="${name}"`);
    }
  });

  it('becomes a systemd unit on request', () => {
    const [service] = services('alpha 10.0.0.5 httpd', { systemd: true });
    expect(service?.resources.map(({ type }) => type)).toEqual(['ip', 'systemd']);
    expect(service?.resources[1]?.attributes).toMatchObject({ unit: 'httpd.service' });
  });

  it.each([
    ['drbddisk', 'specify the one that this service needs'],
    ['drbdupper::r0', 'has no equivalent'],
    ['xendomainsHA1', 'XENDOMAINS_AUTO'],
    ['xendomains', 'add <vm name="..."/> for each guest'],
    ['IPaddr::www.example.com', '"www.example.com" is not an IP address'],
    ['IPaddr::10.0.0.5/255.0.255.0', 'is not a valid netmask'],
    ['Filesystem::/dev/sda1', 'Filesystem expects device::directory[::fstype[::options]]'],
    ['MailTo', 'MailTo expects email::[subject]'],
    ['OCF::IPaddr2::web', 'add <ocf agent="IPaddr2"'],
    ['myscript::arg', 'the script myscript has arguments, which'],
    ['a/b', 'neither an address nor a script'],
  ])('%s is refused with its line', (word, expected) => {
    const result = runImport(HA_CF, `# services\nalpha 10.0.0.9 ${word}\n`);
    expect(problemsOf(result)).toEqual([expect.stringContaining(expected)]);
    expect(problemsOf(result)[0]).toMatch(/^haresources:2: /);
  });
});

describe('an haresources line', () => {
  it('becomes a service that prefers the listed node and can run on all others', () => {
    const config = imported(
      runImport(HA_CF, 'ALPHA httpd\nbeta \\\n  10.0.0.5 \\\n  mysqld # the database\n'),
    );
    expect(config.services.map(({ name, domain, recovery }) => [name, domain, recovery])).toEqual([
      ['httpd', 'prefer_alpha', 'restart'],
      ['mysqld', 'prefer_beta', 'restart'],
    ]);
    expect(config.domains).toEqual([
      expect.objectContaining({
        name: 'prefer_alpha',
        ordered: true,
        restricted: false,
        members: [
          { node: 1, priority: 1 },
          { node: 2, priority: 2 },
        ],
      }),
      expect.objectContaining({
        name: 'prefer_beta',
        members: [
          { node: 2, priority: 1 },
          { node: 1, priority: 2 },
        ],
      }),
    ]);
  });

  it.each([
    ['off', 'off'],
    ['on', 'on'],
    ['legacy', 'on'],
  ])('maps auto_failback %s to %s', (word, expected) => {
    const text = HA_CF.replace('auto_failback	off', `auto_failback ${word}`);
    expect(imported(runImport(text, 'alpha httpd\n')).services[0]?.autoFailback).toBe(expected);
  });

  it('fails back by default, as under Heartbeat, with a note', () => {
    const result = runImport(HA_CF.replace('auto_failback	off', ''), 'alpha httpd\n');
    expect(imported(result).services[0]?.autoFailback).toBe('on');
    expect(notesOf(result).join('\n')).toContain('auto_failback is not set');
  });

  it('names its service after the program that it runs', () => {
    const lines = [
      '10.0.0.1',
      '10.0.0.2 httpd MailTo::root',
      'Filesystem::/dev/a::/srv/a::ext3',
      'apache',
      'apache::/x',
    ];
    expect(services(lines.map((line) => `alpha ${line}`).join('\n')).map(({ name }) => name)).toEqual([
      ...['ip-10.0.0.1', 'httpd', 'srv-a', 'apache', 'apache-2'],
    ]);
  });

  it('may share a script with another line, defined once', () => {
    const result = runImport(HA_CF, 'alpha 10.0.0.1 httpd\nbeta 10.0.0.2 httpd\n');
    expect(imported(result).services.map(({ resources }) => resources.map(({ id }) => id))).toEqual([
      ['ip:10.0.0.1', 'script:httpd'],
      ['ip:10.0.0.2', 'script:httpd'],
    ]);
    expect(notesOf(result).join('\n')).toContain('is shared by the services on lines 1 and 2');
  });

  it.each([
    ['alpha 10.0.0.1 a\nbeta 10.0.0.1 b\n', 'haresources:2: ip 10.0.0.1 is already used on line 1'],
    ['alpha 10.0.0.1 a a\n', 'haresources:1: script a is used twice on this line'],
    ['gamma 10.0.0.1\n', 'haresources:1: "gamma" is not a node in ha.cf'],
    ['alpha\n', 'haresources:1: the line for alpha has no resources'],
  ])('%j is refused', (text, expected) => {
    expect(problemsOf(runImport(HA_CF, text)).join('\n')).toContain(expected);
  });
});
