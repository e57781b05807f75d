/** Every setting of cman, rgmanager and their tools is either supported or gets a warning with its replacement. */
import { describe, expect, it } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import { formatProblems } from '#src/config/reading/report.ts';

interface Parts {
  readonly cman?: string;
  readonly node?: string;
  readonly cluster?: string;
  readonly rm?: string;
}

/** The messages for an otherwise valid file with these parts inserted. */
function messagesFor({ cman = '<cman/>', node = '', cluster = '', rm = '' }: Parts): readonly string[] {
  const text = `<cluster name="c" config_version="1"><clusternodes><clusternode name="10.0.0.1" nodeid="1">${node}</clusternode></clusternodes>
<fence_daemon allow_none="1"/>${cman}${cluster}<rm>${rm}</rm></cluster>`;
  return formatProblems(loadConfig(text, 'f', agents).problems)
    .filter((line) => !line.includes('no fence method'))
    .map((line) => line.replace(/^f:\d+:\d+: /, ''));
}

describe('cman settings', () => {
  it.each([
    [{ cman: '<cman><altmulticast addr="239.192.7.2" port="5407" ttl="2"/></cman>' }, '<altmulticast>'],
    [{ cman: '<cman><multicast addr="239.192.7.1" ttl="2"/></cman>' }, '<multicast>'],
    [{ node: '<altname name="10.1.0.1" port="5407" mcast="239.1.1.1"/>' }, 'mcast'],
    [{ node: '<altname name="10.1.0.1" ttl="2"/>' }, 'ttl'],
    [{ cluster: '<gulm><lockserver name="10.0.0.1"/></gulm>' }, '<gulm>'],
    [{ cluster: '<uidgid uid="a" gid="b"/>' }, '<uidgid>'],
    [{ cluster: '<aisexec user="root"/>' }, '<aisexec>'],
    [{ cluster: '<amf mode="disabled"/>' }, '<amf>'],
    [{ cluster: '<event delivery="1"/>' }, '<event>'],
    ...(
      'port keyfile quorum_dev_poll nodename transport shutdown_timeout ccsd_poll cluster_id hash_cluster_id broadcast ' +
      'upgrading disallowed debug_mask disable_openais deadnode_timeout hello_timer joinwait_timeout joinconf_timeout ' +
      'newcluster_timeout transition_timeout transition_restarts max_nodes max_retries sm_debug_size'
    )
      .split(' ')
      .map((name): [Parts, string] => [{ cman: `<cman ${name}="3"/>` }, name]),
  ])('%j: a warning names the replacement', (parts, word) => {
    const lines = messagesFor(parts).filter((line) => line.includes(` ${word} is ignored: `));
    expect(lines).toHaveLength(1);
    expect(messagesFor(parts).filter((line) => line.startsWith('error'))).toEqual([]);
  });

  it('are an error with a hint if they are misspelled', () => {
    expect(messagesFor({ cman: '<cman hello_timr="3"><altmulticst/></cman>' })).toEqual([
      'error: <cman>: unknown attribute "hello_timr" (did you mean "hello_timer"?)',
      'error: unknown element <altmulticst> in <cman> (did you mean "altmulticast"?)',
    ]);
  });
});

describe('rgmanager settings', () => {
  it.each([
    [
      '<service name="s"><vm name="g" autostart="1" exclusive="0" recovery="restart" domain="" max_restarts="2"/></service>',
      [
        'warning: vm "g": autostart is ignored: it has no effect on a guest inside a service; set it on the <service>',
        'warning: vm "g": recovery is ignored: it has no effect on a guest inside a service; set it on the <service>',
        'warning: vm "g": max_restarts is ignored: it has no effect on a guest inside a service; set it on the <service>',
      ],
    ],
    ['<vm name="g" migrate_options="--unsafe --live"/>', []],
    ['<service name="s"><vm name="g" on_shutdown="stay"/></service>', []],
    [
      '<service name="s"><vm name="g" on_shutdown="stay"/><vm name="h"/></service>',
      [
        'warning: on_shutdown="stay" has no effect on vm:g, which shares its service with another guest (move the guest to its own service)',
      ],
    ],
    [
      '<vm name="g" migrate_options="--bandwidth 100 --compressed"/>',
      [
        'warning: vm "g": --bandwidth in migrate_options is ignored (use migrate_bandwidth="...")',
        'warning: vm "g": --compressed in migrate_options is ignored (migrations run without this option)',
      ],
    ],
    [
      '<vm name="g" bootloader="/usr/bin/pygrub" rootdisk_physical="/dev/a" vif="00:16:3e:00:00:01"/>',
      [
        'warning: vm "g": bootloader is ignored: this is part of the guest\'s libvirt definition',
        'warning: vm "g": rootdisk_physical is ignored: this is part of the guest\'s libvirt definition',
        'warning: vm "g": vif is ignored: this is part of the guest\'s libvirt definition',
      ],
    ],
    [
      '<service name="s"><db2 instance="tally" dblist="a b" dbpartitionnum="0"/></service>',
      [
        'warning: service "s": this version has no agent for type db2, so the service will not be started (<ocf name="..." agent="db2" .../> may work as a replacement)',
      ],
    ],
    ['<service name="s"><db2/></service>', ['error: db2 "": attribute "instance" is missing']],
    [
      '<service name="s"><oradg name="guard" user="oracle" home="/opt/oracle"/></service>',
      [
        'warning: service "s": this version has no agent for type oradg, so the service will not be started (<ocf name="..." agent="oracle" .../> may work as a replacement)',
      ],
    ],
    [
      '<service name="s"><named name="dns" update_source="10.0.0.9"/></service>',
      [
        'warning: named "dns": update_source is ignored: set transfer-source and notify-source in the configuration file',
      ],
    ],
    ['<service name="s"><nfsserver name="n" path="/x" krbhost="nfs.example.com"/></service>', []],
    [
      '<pvevm autostart="1" vmid="101"/>',
      [
        'warning: <pvevm> is ignored: it defines a Proxmox VE guest; use <vm> once the guest is defined in libvirt',
      ],
    ],
  ])('%s', (rm, lines) => {
    expect(messagesFor({ rm })).toEqual(lines);
  });
});

/** Parameters of rgmanager's agents in RHEL 4 to 6, each after the required attributes of its resource type. */
const PARAMETERS: readonly (readonly [resource: string, attributes: string])[] = [
  ['ip address="10.0.0.5"', 'family monitor_link nfslock sleeptime disable_rdisc prefer_interface'],
  [
    'fs name="a" device="/dev/a" mountpoint="/a"',
    'fstype force_unmount quick_status self_fence nfslock nfsrestart fsid force_fsck options use_findmnt active_monitor',
  ],
  [
    'clusterfs name="a" device="/dev/a" mountpoint="/a"',
    'fstype force_unmount self_fence nfslock nfsrestart fsid options use_findmnt',
  ],
  [
    'netfs name="a" host="h" export="/x" mountpoint="/a"',
    'fstype no_unmount force_unmount self_fence options use_findmnt',
  ],
  ['bind-mount name="a" source="/a" mountpoint="/b"', 'force_unmount'],
  [
    'nfsclient name="a" target="*" path="/a"',
    'svcname fsid options allow_recover service_name use_cache nfslock',
  ],
  ['nfsexport name="a" path="/a"', 'device fsid nfslock'],
  ['nfsserver name="a" path="/a"', 'nfspath statdport krbhost service_name nfslock'],
  ['script name="a" file="/a"', 'service_name'],
  ['lvm name="a" vg_name="v"', 'lv_name self_fence nfslock'],
  ['apache name="a"', 'httpd server_root config_file httpd_options shutdown_wait service_name'],
  ['mysql name="a"', 'config_file listen_address mysqld_options startup_wait shutdown_wait service_name'],
  [
    'named name="a"',
    'config_file named_sdb named_working_dir named_options update_source shutdown_wait service_name',
  ],
  ['openldap name="a"', 'config_file url_list slapd_options shutdown_wait service_name'],
  [
    'postgres-8 name="a"',
    'config_file postmaster_user postmaster_options startup_wait shutdown_wait service_name',
  ],
  ['samba name="a"', 'config_file smbd_options nmbd_options shutdown_wait service_name'],
  ['smb name="a"', 'workgroup service_name'],
  ['tomcat-5 name="a"', 'config_file tomcat_user catalina_options catalina_base shutdown_wait service_name'],
  ['tomcat-6 name="a"', 'config_file shutdown_wait service_name'],
  ['oracledb name="a" user="o" home="/o"', 'type vhost lockfile listener_name tns_admin'],
  ['orainstance name="a" user="o" home="/o"', 'listeners lockfile tns_admin'],
  ['oralistener name="a" user="o" home="/o"', 'lockfile tns_admin'],
  ['oradg name="a" user="o" home="/o"', 'listeners vhost lockfile tns_admin'],
  ['db2 instance="a"', 'dblist dbpartitionnum'],
  ['drbd name="a" resource="r"', ''],
  [
    'ASEHAagent name="a"',
    'sybase_home sybase_ase sybase_ocs server_name login_file interfaces_file sybase_user shutdown_timeout start_timeout deep_probe_timeout',
  ],
  [
    'SAPDatabase SID="P01" DBTYPE="ORA"',
    'DIR_EXECUTABLE NETSERVICENAME DBJ2EE_ONLY JAVA_HOME STRICT_MONITORING AUTOMATIC_RECOVER DIR_BOOTSTRAP DIR_SECSTORE DB_JARS ' +
      'PRE_START_USEREXIT POST_START_USEREXIT PRE_STOP_USEREXIT POST_STOP_USEREXIT',
  ],
  [
    'SAPInstance InstanceName="P01_DVEBMGS00_h"',
    'DIR_EXECUTABLE DIR_PROFILE START_PROFILE START_WAITTIME AUTOMATIC_RECOVER ' +
      'PRE_START_USEREXIT POST_START_USEREXIT PRE_STOP_USEREXIT POST_STOP_USEREXIT',
  ],
  [
    'vm name="a"',
    'domain autostart hardrecovery exclusive recovery memory migration_mapping bootloader path rootdisk_physical rootdisk_virtual ' +
      'swapdisk_physical swapdisk_virtual vif migrate migrate_options snapshot depend depend_mode max_restarts restart_expire_time ' +
      'use_virsh xmlfile tunnelled status_program hypervisor hypervisor_uri migration_uri no_kill',
  ],
];
const SERVICE =
  'domain autostart hardrecovery exclusive nfslock nfs_client_cache recovery depend depend_mode max_restarts restart_expire_time priority';
const META =
  '__independent_subtree __enforce_timeouts __max_restarts __restart_expire_time __max_failures __failure_expire_time';

describe('every rgmanager agent parameter is recognized', () => {
  // The dummy value "1" refers to no domain or service, which is irrelevant here.
  const unknown = (rm: string): readonly string[] =>
    messagesFor({ rm }).filter((line) => /unknown (?!failoverdomain|service)/.test(line));
  const given = (attributes: string): string =>
    attributes
      .split(' ')
      .filter((name) => name !== '')
      .map((name) => ` ${name}="1"`)
      .join('');

  it.each(PARAMETERS)('<%s>: %s', (resource, attributes) => {
    expect(unknown(`<service name="s"><${resource}${given(`${attributes} ${META}`)}/></service>`)).toEqual(
      [],
    );
  });

  it('including those of a service and a standalone guest', () => {
    expect(unknown(`<service name="s"${given(`${SERVICE} ${META}`)}/>`)).toEqual([]);
    const guest = PARAMETERS.find(([resource]) => resource.startsWith('vm '))?.[1] ?? '';
    expect(unknown(`<vm name="g"${given(`${guest} ${META}`)}/>`)).toEqual([]);
  });
});
