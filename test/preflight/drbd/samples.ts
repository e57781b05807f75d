/** What drbd-utils 9.22 prints for `drbdadm dump-xml` on node1: `drbdadm-84` with a module 8.4, `drbdadm` with 9. */

/** Two guests, set up according to packaging/drbd. DRBD 9 also has `auto-promote no`. */
export const GOOD_84 = `<config file="/etc/drbd.conf">
    <common>
        <section name="disk">
            <option name="fencing" value="resource-and-stonith"/>
        </section>
        <section name="handlers">
            <option name="fence-peer" value="/usr/bin/picket-drbd-fence-peer --timeout 60"/>
            <option name="unfence-peer" value="/usr/bin/picket-drbd-unfence-peer unfence-peer"/>
            <option name="after-resync-target" value="/usr/bin/picket-drbd-unfence-peer after-resync-target"/>
        </section>
    </common>
    <resource name="web0" conf-file-line="/etc/drbd.d/web0.res:1">
        <host name="node1">
            <volume vnr="0">
                <device minor="0">/dev/drbd0</device>
                <disk>/dev/vg0/web0</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv4" port="7789">10.0.0.1</address>
        </host>
        <host name="node2">
            <volume vnr="0">
                <device minor="0">/dev/drbd0</device>
                <disk>/dev/vg0/web0</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv4" port="7789">10.0.0.2</address>
        </host>
    </resource>
    <resource name="web1" conf-file-line="/etc/drbd.d/web1.res:1">
        <host name="node1">
            <volume vnr="0">
                <device minor="1">/dev/drbd1</device>
                <disk>/dev/vg0/web1</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv4" port="7790">10.0.0.1</address>
        </host>
        <host name="node2">
            <volume vnr="0">
                <device minor="1">/dev/drbd1</device>
                <disk>/dev/vg0/web1</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv4" port="7790">10.0.0.2</address>
        </host>
    </resource>
</config>
`;

export const GOOD_9 = `<config file="/etc/drbd.conf">
    <common>
        <section name="options">
            <option name="auto-promote" value="no"/>
        </section>
        <section name="net">
            <option name="fencing" value="resource-and-stonith"/>
        </section>
        <section name="handlers">
            <option name="fence-peer" value="/usr/bin/picket-drbd-fence-peer --timeout 60"/>
            <option name="unfence-peer" value="/usr/bin/picket-drbd-unfence-peer unfence-peer"/>
            <option name="after-resync-target" value="/usr/bin/picket-drbd-unfence-peer after-resync-target"/>
        </section>
    </common>
    <resource name="web0" conf-file-line="/etc/drbd.d/web0.res:1">
        <host name="node1">
            <volume vnr="0">
                <device minor="0">/dev/drbd0</device>
                <disk>/dev/vg0/web0</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv4" port="7789">10.0.0.1</address>
        </host>
        <host name="node2">
            <volume vnr="0">
                <device minor="0">/dev/drbd0</device>
                <disk>/dev/vg0/web0</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv4" port="7789">10.0.0.2</address>
        </host>
        <connection>
            <host name="node1"><address family="ipv4" port="7789">10.0.0.1</address></host>
            <host name="node2"><address family="ipv4" port="7789">10.0.0.2</address></host>
        </connection>
    </resource>
    <resource name="web1" conf-file-line="/etc/drbd.d/web1.res:1">
        <host name="node1">
            <volume vnr="0">
                <device minor="1">/dev/drbd1</device>
                <disk>/dev/vg0/web1</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv4" port="7790">10.0.0.1</address>
        </host>
        <host name="node2">
            <volume vnr="0">
                <device minor="1">/dev/drbd1</device>
                <disk>/dev/vg0/web1</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv4" port="7790">10.0.0.2</address>
        </host>
        <connection>
            <host name="node1"><address family="ipv4" port="7790">10.0.0.1</address></host>
            <host name="node2"><address family="ipv4" port="7790">10.0.0.2</address></host>
        </connection>
    </resource>
</config>
`;

/** Policies that discard data, qualified host names, a stacked resource, and hosts identified only by address. */
export const ODD_84 = `<config file="/etc/drbd.conf">
    <common>
        <section name="net">
            <option name="shared-secret" value="hunter22"/>
        </section>
    </common>
    <resource name="r0" conf-file-line="/etc/drbd.d/r0.res:1">
        <host name="node1">
            <volume vnr="0">
                <device minor="0">/dev/drbd0</device>
                <disk>/dev/sdb1</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv4" port="7789">10.0.0.1</address>
        </host>
        <host name="node2">
            <volume vnr="0">
                <device minor="0">/dev/drbd0</device>
                <disk>/dev/sdb1</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv4" port="7789">10.0.0.2</address>
        </host>
        <section name="net">
            <option name="protocol" value="A"/>
            <option name="after-sb-0pri" value="discard-node-node1"/>
            <option name="after-sb-1pri" value="discard-secondary"/>
            <option name="after-sb-2pri" value="call-pri-lost-after-sb"/>
            <option name="rr-conflict" value="violently"/>
            <option name="always-asbp" value="yes"/>
        </section>
        <section name="startup">
            <option name="become-primary-on" value="node1"/>
        </section>
        <section name="handlers">
            <option name="fence-peer" value="/usr/lib/drbd/crm-fence-peer.sh"/>
        </section>
    </resource>
    <resource name="r1" conf-file-line="/etc/drbd.d/s0.res:1">
        <host name="node1.example.com">
            <volume vnr="0">
                <device minor="1">/dev/drbd1</device>
                <disk>/dev/sdc</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv6" port="7790">fd00::1</address>
        </host>
        <host name="node2.example.com">
            <volume vnr="0">
                <device minor="1">/dev/drbd1</device>
                <disk>/dev/sdc</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv6" port="7790">fd00::2</address>
        </host>
        <section name="net">
            <option name="allow-two-primaries" value="yes"/>
        </section>
    </resource>
    <resource name="s1" conf-file-line="/etc/drbd.d/s0.res:3">
        <host name="node1.example.com node2.example.com">
            <volume vnr="0">
                <device minor="10">/dev/drbd10</device>
                <disk></disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv4" port="7999">10.0.0.9</address>
        </host>
        <host name="node3">
            <volume vnr="0">
                <device minor="10">/dev/drbd10</device>
                <disk>/dev/sdc</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv4" port="7999">10.0.0.3</address>
        </host>
    </resource>
    <resource name="r2" conf-file-line="/etc/drbd.d/s0.res:5">
        <host floating="1">
            <volume vnr="0">
                <device minor="2">/dev/drbd_web</device>
                <disk>/dev/disk/by-partlabel/web</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv4" port="7791">10.0.0.1</address>
        </host>
        <host floating="1">
            <volume vnr="0">
                <device minor="2">/dev/drbd_web</device>
                <disk>/dev/disk/by-partlabel/web</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <address family="ipv4" port="7791">10.0.0.2</address>
        </host>
    </resource>
</config>
`;

/** Connections with addresses and options of their own, and a node without a disk. */
export const ODD_9 = `<config file="/etc/drbd.conf">
    <common>
        <section name="net">
            <option name="shared-secret" value="hunter22"/>
        </section>
    </common>
    <resource name="r0" conf-file-line="/etc/drbd.d/r0.res:1">
        <host name="node1">
            <volume vnr="0">
                <device minor="0">/dev/drbd0</device>
                <disk>/dev/sdb1</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <volume vnr="1">
                <device minor="1">/dev/drbd1</device>
                <disk>/dev/sdb2</disk>
                <meta-disk>/dev/sdb3</meta-disk>
            </volume>
            <address family="(null)" port="(null)">(null)</address>
        </host>
        <host name="node2">
            <volume vnr="0">
                <device minor="0">/dev/drbd0</device>
                <disk>/dev/sdb1</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <volume vnr="1">
                <device minor="1">/dev/drbd1</device>
                <disk>/dev/sdb2</disk>
                <meta-disk>/dev/sdb3</meta-disk>
            </volume>
            <address family="(null)" port="(null)">(null)</address>
        </host>
        <host name="node3">
            <volume vnr="0">
                <device minor="0">/dev/drbd0</device>
                <disk>none</disk>
                <meta-disk>internal</meta-disk>
            </volume>
            <volume vnr="1">
                <device minor="1">/dev/drbd1</device>
                <disk>none</disk>
                <meta-disk>/dev/sdb3</meta-disk>
            </volume>
            <address family="(null)" port="(null)">(null)</address>
        </host>
        <connection>
            <host name="node1"><address family="ipv4" port="7790">10.0.0.1</address></host>
            <host name="node2"><address family="ipv4" port="7790">10.0.0.2</address></host>
        </connection>
        <connection>
            <host name="node1"><address family="ipv4" port="7791">10.0.0.1</address></host>
            <host name="node3"><address family="ipv4" port="7791">10.0.0.3</address></host>
            <section name="net">
                <option name="fencing" value="dont-care"/>
            </section>
        </connection>
        <connection>
            <host name="node2"><address family="ipv4" port="7792">10.0.0.2</address></host>
            <host name="node3"><address family="ipv4" port="7792">10.0.0.3</address></host>
        </connection>
        <section name="options">
            <option name="auto-promote" value="yes"/>
        </section>
        <section name="net">
            <option name="allow-two-primaries" value="yes"/>
            <option name="fencing" value="resource-and-stonith"/>
            <option name="rr-conflict" value="auto-discard"/>
        </section>
    </resource>
</config>
`;

/**
 * The resource web0 on node1, node2 and so on, with the `common` section of GOOD_9. `disks` has one entry per host, and
 * `options` are those of the resource.
 */
export function mesh9(disks: readonly string[], options: Readonly<Record<string, string>> = {}): string {
  const numbers = disks.map((_, index) => index + 1);
  const host = (number: number, volume = ''): string =>
    `<host name="node${number}">${volume}<address family="ipv4" port="7789">10.0.0.${number}</address></host>`;
  const hosts = disks.map((disk, index) =>
    host(index + 1, `<volume vnr="0"><device minor="0"></device><disk>${disk}</disk></volume>`),
  );
  const connections = numbers.flatMap((one) =>
    numbers.slice(one).map((other) => `<connection>${host(one)}${host(other)}</connection>`),
  );
  const own = Object.entries(options).map(([name, value]) => `<option name="${name}" value="${value}"/>`);
  const head = GOOD_9.slice(0, GOOD_9.indexOf('<host'));
  return `${head}${[...hosts, ...connections].join('\n')}<section name="options">${own.join('')}</section></resource></config>`;
}
