/** Values that the agents of RHEL 4 to 6 accepted, or that appeared in working clusters. */
import { describe, expect, it } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import { loadServices } from '#src/config/load-services.ts';
import { formatProblems } from '#src/config/reading/report.ts';

function read(rm: string) {
  const text = `<cluster name="c" config_version="1"><rm>${rm}</rm></cluster>`;
  const { services, problems } = loadServices(text, 'f', agents);
  return { services, output: formatProblems(problems).map((line) => line.replace(/^f:\d+:\d+: /, '')) };
}

describe('an enumerated agent attribute', () => {
  it.each([
    ['<ip address="10.0.0.5" family="ipv4"/>', { family: 'inet' }],
    ['<ip address="10.0.0.5" family="IPv4"/>', { family: 'inet' }],
    ['<ip address="10.0.0.5" family="INET"/>', { family: 'inet' }],
    ['<ip address="fd00::5" family="ipv6"/>', { family: 'inet6' }],
    ['<ip address="10.0.0.5" family="Auto"/>', { family: 'auto' }],
    ['<vm name="g" migrate="Live"/>', { migrate: 'live' }],
    ['<vm name="g" migrate=" PAUSE "/>', { migrate: 'pause' }],
    ['<vm name="g" hypervisor="QEMU"/>', { hypervisor: 'qemu' }],
    ['<vm name="g" hypervisor="kvm"/>', { hypervisor: 'qemu' }],
    ['<vm name="g" migrate_transport="SSH"/>', { migrate_transport: 'ssh' }],
    ['<netfs name="n" host="h" export="/x" mountpoint="/m" fstype="NFS4"/>', { fstype: 'nfs4' }],
    ['<fs name="f" device="/dev/a" mountpoint="/m" fstype="EXT4"/>', { fstype: 'ext4' }],
    ['<clusterfs name="g" device="/dev/a" mountpoint="/m" fstype="GFS2"/>', { fstype: 'gfs2' }],
    ['<btrfs name="b" device="/dev/a" mountpoint="/m" fstype="BTRFS"/>', { fstype: 'btrfs' }],
    [
      '<lvm name="l" vg_name="v" vg_access_mode="LVMLOCKD" activation_mode="Shared"/>',
      { vg_access_mode: 'lvmlockd', activation_mode: 'shared' },
    ],
  ])('%s is normalized for the agent', (resource, attributes) => {
    const { services, output: expected } = read(`<service name="s">${resource}</service>`);
    expect(expected).toEqual([]);
    expect(services[0]?.resources[0]?.attributes).toMatchObject(attributes);
  });

  it.each([
    [
      '<ip address="10.0.0.5" family="int6"/>',
      'ip "10.0.0.5": family must be auto, inet or inet6, not "int6" (did you mean "inet6"?)',
    ],
    [
      '<vm name="g" migrate="liv"/>',
      'vm "g": migrate must be live, pause, fallback or never, not "liv" (did you mean "live"?)',
    ],
    [
      '<netfs name="n" host="h" export="/x" mountpoint="/m" fstype="smbfs"/>',
      'netfs "n": fstype must be nfs, nfs4 or cifs, not "smbfs"',
    ],
  ])('is an error with a hint if it is misspelled: %s', (resource, message) => {
    expect(read(`<service name="s">${resource}</service>`).output).toEqual([`error: ${message}`]);
  });

  it('is also normalized in <resource-defaults>', () => {
    const { services, output: expected } = read(
      '<resource-defaults><vm migrate="Pause"/></resource-defaults><vm name="g"/>',
    );
    expect(expected).toEqual([]);
    expect(services[0]?.resources[0]?.attributes).toMatchObject({ migrate: 'pause' });
  });
});

describe('a fence device action', () => {
  it.each([
    ['action="Reboot"', 'reboot'],
    ['option="OFF"', 'off'],
    ['option="cycle"', 'reboot'],
    ['option="disable"', 'off'],
    ['option="Disable" action=""', 'off'],
  ])('%s is %s', (given, action) => {
    const text = `<cluster name="c" config_version="1"><clusternodes><clusternode name="10.0.0.1" nodeid="1">
<fence><method name="1"><device name="d" ${given}/></method></fence><unfence><device name="d" option="enable"/></unfence>
</clusternode></clusternodes><fencedevices><fencedevice name="d" agent="fence_apc" ip="10.0.0.9"/></fencedevices></cluster>`;
    const { config, problems } = loadConfig(text, 'f', agents);
    expect(formatProblems(problems)).toEqual([]);
    expect(config?.nodes[0]?.fence[0]?.devices[0]?.action).toBe(action);
    expect(config?.nodes[0]?.unfence?.[0]?.action).toBe('on');
  });
});

describe('a number that the old daemons ignored', () => {
  const cluster = (daemon: string, rm: string): string =>
    `<cluster name="c" config_version="1"><clusternodes><clusternode name="10.0.0.1" nodeid="1"/></clusternodes>
<fence_daemon allow_none="1" ${daemon}/><rm ${rm}</rm></cluster>`;
  const errors = (text: string): readonly string[] =>
    formatProblems(loadConfig(text, 'f', agents).problems.filter(({ severity }) => severity === 'error'));

  it.each([
    ['post_fail_delay="-1"', '>'],
    ['post_join_delay="-1"', '>'],
    ['', 'status_poll_interval="0">'],
    [
      '',
      '><service name="s"><script name="x" file="/x"><action name="start" timeout="0"/></script></service>',
    ],
  ])('does not prevent loading the file: %s %s', (daemon, rm) => {
    expect(errors(cluster(daemon, rm))).toEqual([]);
  });
});

describe('an enumerated service attribute', () => {
  it.each([
    ['recovery="Restart"', { recovery: 'restart' }],
    ['recovery="RELOCATE"', { recovery: 'relocate' }],
    ['recovery="Restart-Disable"', { recovery: 'restart-disable' }],
    ['depend_mode="Soft"', { dependMode: 'soft' }],
    ['autostart="0"', { autostart: false }],
    ['autostart="No"', { autostart: false }],
    ['autostart="OFF"', { autostart: false }],
    ['autostart="False"', { autostart: false }],
  ])('%s is case-insensitive', (attribute, settings) => {
    const { services, output: expected } = read(
      `<service name="s" ${attribute}><script name="x" file="/x"/></service>`,
    );
    expect(expected).toEqual([]);
    expect(services[0]).toMatchObject(settings);
  });
});
