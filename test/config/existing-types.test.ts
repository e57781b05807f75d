/** The messages of `picket check` for resources from rgmanager files, with the current agents. */
import { describe, expect, it } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadServices } from '#src/config/load-services.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';

const load = (resources: string, service: string) =>
  loadServices(
    `<cluster name="c" config_version="1"><rm><resources>${resources}</resources>\n<service name="s">\n${service}\n</service></rm></cluster>`,
    'f',
    agents,
  );

/** `line severity: message (hint)`; lines of the service's content begin with 3. */
const messagesFor = (service: string, resources = ''): readonly string[] =>
  load(resources, service).problems.map(
    ({ line, severity, message, hint }) =>
      `${line} ${severity}: ${message}${hint === undefined ? '' : ` (${hint})`}`,
  );

describe('a resource of an existing file', () => {
  it.each([
    '<lvm name="l" vg_name="vg0" lv_name="web"/>',
    '<fs name="www data" device="/dev/vg0/web" mountpoint="/srv" fstype="ext3" force_unmount="1" self_fence="0" fsid="41" options=""/>',
    '<clusterfs name="g" device="/dev/vg0/g" mountpoint="/g" fstype="gfs2" options="noatime"/>',
    '<netfs name="n" host="nas" export="/vol" mountpoint="/n" fstype="nfs4" options="ro"/>',
    '<ip address="10.0.0.5/24" monitor_link="on" sleeptime="10" family="inet"/>',
    '<script name="init" file="/etc/init.d/init" service_name="s"/>',
    '<apache name="a" server_root="/etc/httpd" config_file="conf/httpd.conf" shutdown_wait="0"/>',
    '<mysql name="m" listen_address="10.0.0.5" startup_wait="30"/>',
    '<postgres-8 name="p" config_file="/srv/pg/postgresql.conf" postmaster_user="postgres" shutdown_wait="5"/>',
    '<named name="n" config_file="/etc/named.conf"/>',
    '<openldap name="l" url_list="ldap:///"/>',
    '<tomcat-6 name="t"/>',
    '<samba name="s" config_file="/etc/samba/smb.conf"/>',
    '<oracledb name="O" user="oracle" home="/o" type="base"/>',
    '<orainstance name="O" user="oracle" home="/o"><oralistener name="L" user="oracle" home="/o"/></orainstance>',
    '<SAPInstance InstanceName="P01_DVEBMGS00_h" AUTOMATIC_RECOVER="TRUE"/>',
    '<SAPDatabase SID="P01" DBTYPE="ORA"/>',
  ])('%s passes', (resource) => {
    expect(messagesFor(resource)).toEqual([]);
  });

  it('is rejected with its line, the reason and an alternative if it is no longer supported', () => {
    expect(
      messagesFor(`<clusterfs name="g" device="/dev/g" mountpoint="/g" fstype="gfs"/>
<oralistener name="L" user="oracle" home="/o"/>
<tomcat-5 name="t" config_file="/srv/tomcat.conf"/>
<named name="n" named_sdb="ldap"/>
<lvm name="l" vg_name="vg0" vg_access_mode="clvmd"/>`),
    ).toEqual([
      '3 error: clusterfs "g": current kernels do not support gfs (convert the file system to gfs2 and set fstype="gfs2")',
      '4 error: oralistener "L": attribute "sid" is missing (specify the SID of the database that the listener serves)',
      '5 error: tomcat-5 "t": config_file is not supported: the installed Tomcat uses the settings of a different version (move its settings to catalina_home, catalina_base, java_home, catalina_options and tomcat_user)',
      '6 error: named "n": named_sdb is not supported: BIND no longer supports SDB drivers (configure the database as a DLZ in config_file)',
      '7 error: lvm "l": clvmd requires cman or corosync (convert the volume group to lvmlockd with vgchange --lock-type dlm)',
    ]);
  });

  it('is accepted if it refers to the default settings file of its distribution', () => {
    expect(messagesFor('<tomcat-6 name="t" config_file="/etc/tomcat6/tomcat6.conf"/>')).toEqual([
      '3 warning: tomcat-6 "t": /etc/tomcat6/tomcat6.conf is ignored (move its settings to catalina_home, catalina_base, java_home, catalina_options and tomcat_user)',
    ]);
  });

  it('gets warnings for ignored attributes', () => {
    expect(
      messagesFor('<fs name="f" device="/dev/a" mountpoint="/a" self_fence="1" quick_status="1"/>'),
    ).toEqual([
      '3 warning: fs "f": self_fence is ignored: to fence the node after a failed stop, set on_stop_failure="fence" on the service',
      '3 warning: fs "f": quick_status is ignored: the monitor only reads the mount table',
    ]);
  });

  it('cannot share a device, mount point or address with another resource, in any spelling', () => {
    expect(
      messagesFor(`<fs name="a" device="/dev/a" mountpoint="/a"/>
<fs name="b" device="/dev/a" mountpoint="/b"/>
<netfs name="n" host="h" export="/x" mountpoint="/a/"/>
<ip address="10.0.0.5/24"/>
<ip address="10.0.0.5"/>`),
    ).toEqual([
      '4 error: fs "b": device "/dev/a" is already used by fs "a" on line 3',
      '5 error: netfs "n": mountpoint "/a/" is already used by fs "a" on line 3',
      '7 error: ip "10.0.0.5": address "10.0.0.5" is already used by ip "10.0.0.5/24" on line 6',
    ]);
  });
});

describe('a shareable resource', () => {
  it('is rejected if two services define it, with a hint on how to share it', () => {
    const { problems } = loadServices(
      `<cluster name="c" config_version="1"><rm>
<service name="a"><script name="web" file="/etc/init.d/httpd"/></service>
<service name="b"><script name="web" file="/etc/init.d/httpd"/></service>
<service name="c"><script name="other" file="/etc/init.d/httpd"/></service></rm></cluster>`,
      'f',
      agents,
    );
    const hint = 'define it once in <resources>, and refer to it with <script ref="..."/>';
    expect(problems.map(({ line, message }) => `${line} ${message}`)).toEqual([
      '3 script "web": the name is already used by the script on line 2',
      '3 script "web": file "/etc/init.d/httpd" is already used by script "web" on line 2',
      '4 script "other": file "/etc/init.d/httpd" is already used by script "web" on line 2',
    ]);
    expect(new Set(problems.map((problem) => problem.hint))).toEqual(new Set([hint]));
  });
});

describe('a device specified by file system label or UUID', () => {
  it('is the same as its link under /dev/disk', () => {
    expect(
      messagesFor(`<fs name="a" device="LABEL=data" mountpoint="/a"/>
<fs name="b" device="-L data" mountpoint="/b"/>
<fs name="c" device="/dev/disk/by-label/data" mountpoint="/c"/>
<fs name="d" device="UUID=12-34" mountpoint="/d"/>
<fs name="e" device="--uuid=12-34" mountpoint="/e"/>`),
    ).toEqual([
      '4 error: fs "b": device "-L data" is already used by fs "a" on line 3',
      '5 error: fs "c": device "/dev/disk/by-label/data" is already used by fs "a" on line 3',
      '7 error: fs "e": device "--uuid=12-34" is already used by fs "d" on line 6',
    ]);
  });
});

describe('an export', () => {
  const definitions =
    '<nfsexport name="exports"/><nfsclient name="User group" target="@users" options="rw"/>';

  it('inherits its path and fsid from its parent', () => {
    const { services, problems } = load(
      definitions,
      `<fs name="f" device="/dev/a" mountpoint="/srv" fsid="77">
         <nfsexport ref="exports"><nfsclient ref="User group"/></nfsexport>
       </fs>`,
    );
    expect(problems).toEqual([]);
    const [fs] = services[0]?.resources ?? [];
    const [exported] = fs?.children ?? [];
    const attributesOf = (resource: ResourceConfig | undefined) => resource?.attributes;
    expect(attributesOf(exported)).toMatchObject({ path: '/srv', fsid: '77' });
    expect(attributesOf(exported?.children[0])).toMatchObject({ path: '/srv', fsid: '77', target: '@users' });
  });

  it('can be a direct child of an NFS server, whose address starts last', () => {
    const { services, problems } = load(
      definitions,
      `<fs name="f" device="/dev/a" mountpoint="/srv" fsid="77">
         <nfsserver name="n"><ip address="10.0.0.5"/><nfsclient ref="User group"/></nfsserver>
       </fs>`,
    );
    expect(problems).toEqual([]);
    const [fs] = services[0]?.resources ?? [];
    const client = fs?.children[0]?.children.find(({ type }) => type === 'nfsclient');
    expect(client?.attributes).toMatchObject({ path: '/srv', target: '@users' });
    const [service] = services;
    expect(service === undefined ? [] : startOrder(service).map(({ type }) => type)).toEqual([
      ...['fs', 'nfsserver', 'nfsclient', 'ip'],
    ]);
  });

  it("accepts rgmanager's use_cache with a warning", () => {
    expect(
      messagesFor(
        '<fs name="f" device="/dev/a" mountpoint="/a"><nfsexport name="e"><nfsclient name="c" target="*" use_cache="1"/></nfsexport></fs>',
      ),
    ).toEqual(['3 warning: nfsclient "c": use_cache is ignored: the monitor always rereads the export list']);
  });

  it('is reported as incomplete without a parent', () => {
    expect(messagesFor('<nfsexport ref="exports"/>', definitions)).toEqual([
      '3 error: nfsexport "exports": attribute "path" is missing (set it here, or nest this resource in one that has mountpoint)',
    ]);
  });
});
