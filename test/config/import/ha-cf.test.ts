/** Every ha.cf directive is either imported or reported with its line. */
import { describe, expect, it } from 'vitest';
import { parseHeartbeatTime } from '#src/admin/import/ha-cf-lines.ts';
import { HA_CF, imported, notesOf, problemsOf, runImport } from './samples.ts';

/** All directives of ha.cf(5), including obsolete ones. */
const SUPPORTED =
  `apiauth autojoin bcast compression compression_threshold conn_logd_time coredumps deadtime debug
  hbgenmethod initdead keepalive logfacility mcast mcast6 msgfmt node realtime rtprio ucast ucast6 udpport use_logd uuidfrom warntime
  auto_failback baud deadping debugfile hbaping hopfudge logfile ping ping_group respawn serial stonith stonith_host
  traditional_compression watchdog nice_failback crm pacemaker crm_daemon_dir crmd_spawns_pengine normalpoll log_badpack
  use_apphbd coreroot env max_rexmit_delay cluster record_config_changes enable_config_writes quorum_server udp`.split(
    /\s+/,
  );

describe('ha.cf', () => {
  it('becomes a cluster with its nodes, links, addresses, times and port', () => {
    const { heartbeat, nodes, name } = imported(runImport(HA_CF, undefined));
    expect(name).toBe('ha-cluster');
    expect(heartbeat).toMatchObject({
      keepalive: 500,
      warntime: 5_000,
      deadtime: 10_000,
      initdead: 60_000,
      port: 695,
      links: ['eth1', 'eth0'],
      ping: ['10.0.0.254'],
      auth: '/etc/picket/authkey',
    });
    expect(
      nodes.map(({ id, name: node, addresses }) => [id, node, ...addresses.map(({ ip }) => ip)]),
    ).toEqual([
      [1, 'alpha', '10.1.0.1', '10.0.0.1'],
      [2, 'beta', '10.1.0.2', '10.0.0.2'],
    ]);
  });

  it('is recognized with every directive from its manual page', () => {
    for (const word of SUPPORTED) {
      const expected = problemsOf(runImport(`${HA_CF}${word}\n`, undefined)).join('\n');
      expect(expected, word).not.toContain('is not an ha.cf directive');
    }
  });

  it.each([
    ['serial /dev/ttyS0', 'serial is skipped: Picket communicates only over IP networks'],
    ['logfile /var/log/ha-log', 'logfile is skipped: Picket logs to the journal'],
    ['apiauth ipfail uid=hacluster', 'apiauth is skipped'],
    ['watchdog /dev/watchdog', 'add <watchdog device='],
    ['respawn hacluster /usr/lib/heartbeat/ipfail', 'respawn /usr/lib/heartbeat/ipfail is skipped'],
    ['respawn root /usr/local/bin/mine', 'run it with systemd'],
    ['autojoin any', 'only the nodes listed in the file'],
    ['udpport 700', 'udpport 700 applies to all links'],
    ['mcast eth1 225.0.0.1 700 1 0', 'port 700 of mcast is skipped'],
    ['ping router.example.com', 'ping router.example.com is skipped: it is not an IP address'],
    ['ping_group routers 10.0.0.252 10.0.0.253', 'are treated as separate ping targets'],
    ['auto_failback legacy', 'auto_failback legacy was converted to "on"'],
    ['nice_failback on', 'nice_failback on was converted to auto_failback="off"'],
    ['node ALPHA', 'node ALPHA is already listed on line 12'],
    ['deadping 20', 'deadping is skipped'],
  ])('reports how "%s" is imported', (line, expected) => {
    const result = runImport(`${HA_CF}${line}\n`, undefined);
    expect(problemsOf(result)).toEqual([]);
    expect(
      notesOf(result)
        .filter((note) => note.startsWith('ha.cf:16: '))
        .join('\n'),
    ).toContain(expected);
  });

  it.each([
    ['crm yes', "Pacemaker's CIB"],
    ['pacemaker respawn', "Pacemaker's CIB"],
    ['keepalve 2', '"keepalve" is not an ha.cf directive (did you mean "keepalive"?)'],
    ['keepalive soon', 'keepalive must be a duration such as 10, 1.5 or 500ms, not "soon"'],
    ['deadtime 5min', 'not "5min"'],
    ['deadtime 1', 'must be more than twice keepalive'],
    ['udpport many', 'udpport must be a number from 1 to 65535'],
    ['auto_failback perhaps', 'auto_failback must be on, off or legacy'],
    ['ucast eth0', 'ucast must be "ucast INTERFACE ADDRESS"'],
  ])('refuses "%s" with its line', (line, expected) => {
    const result = runImport(`${HA_CF}${line}\n`, undefined);
    expect(result.xml).toBeUndefined();
    expect(problemsOf(result)).toEqual([expect.stringContaining(expected)]);
    expect(problemsOf(result)[0]).toMatch(/^ha\.cf:(16|4): /);
  });

  it('needs nodes and networks', () => {
    expect(problemsOf(runImport('keepalive 1\n', undefined, { addresses: [], noFencing: true }))).toEqual([
      'ha.cf: no nodes are defined; add "node NAME ..." with all cluster nodes',
      'ha.cf: no network is defined; add a bcast, mcast or ucast line',
    ]);
  });

  it.each([
    ['', { fastFailover: true, keepalive: 500, warntime: 5_000, deadtime: 10_000, initdead: 30_000 }],
    ['keepalive 2\ndeadtime 8', { fastFailover: true, keepalive: 500, deadtime: 8_000 }],
    ['keepalive 200ms', { fastFailover: true, keepalive: 200, deadtime: 10_000 }],
    ['keepalive 2\ndeadtime 20', { keepalive: 2_000, deadtime: 20_000 }],
    ['warntime 20', { keepalive: 1_000, warntime: 20_000, deadtime: 30_000, initdead: 30_000 }],
    ['keepalive 5', { keepalive: 5_000, warntime: 15_000, deadtime: 30_000 }],
  ])('enables fast failover unless the timeouts are long: %j', (lines, expected) => {
    const text = HA_CF.replace(/^(keepalive|deadtime|warntime|initdead).*$/gm, '') + lines;
    const result = runImport(text, undefined);
    const { heartbeat } = imported(result);
    expect(heartbeat).toMatchObject(expected);
    expect(heartbeat.fastFailover === true).toBe('fastFailover' in expected);
    expect(notesOf(result).join('\n')).toContain(
      'fastFailover' in expected ? 'fast failover is enabled' : 'fast failover stays off',
    );
  });

  it('corrects timings that Picket would reject, with a note', () => {
    const text = HA_CF.replace('warntime	5', 'warntime 20').replace('initdead	60', 'initdead 5');
    const result = runImport(text, undefined);
    expect(imported(result).heartbeat).toMatchObject({ warntime: 5_250, deadtime: 10_000, initdead: 10_000 });
    expect(notesOf(result)).toEqual(
      expect.arrayContaining([
        expect.stringMatching(/^ha\.cf:5: warntime 20s was changed to/),
        expect.stringMatching(/^ha\.cf:6: initdead 5s was changed to 10s/),
      ]),
    );
  });

  it('uses ping targets only in a two-node cluster', () => {
    const third = HA_CF.replace('alpha beta', 'alpha beta gamma');
    const addresses = ['alpha', 'beta', 'gamma'].flatMap((node, index) =>
      ['eth0', 'eth1'].map((link) => ({ node, link, ip: `10.${link === 'eth0' ? 0 : 1}.0.${index + 1}` })),
    );
    const result = runImport(third, undefined, { addresses, noFencing: true });
    expect(imported(result).heartbeat.ping).toEqual([]);
    expect(notesOf(result).join('\n')).toContain('ping is skipped');
  });
});

describe('a duration in ha.cf', () => {
  it.each([
    ['2', 2_000],
    ['1.7', 1_700],
    ['.5', 500],
    ['200ms', 200],
    ['1500MS', 1_500],
    ['100000us', 100],
    ['10s', 10_000],
  ])('%s is %i ms', (text, expected) => expect(parseHeartbeatTime(text)).toBe(expected));

  it.each(['', 'x', '-1', '1 2', '5m', '1h', 'ms', '1..5', '1e3'])('"%s" is invalid', (text) =>
    expect(parseHeartbeatTime(text)).toBeUndefined(),
  );
});
