/** With unusable settings, picketd reports the problem and the remedy, and exits without being restarted. */
import { chmod, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { VERSION } from '#src/wire/version.ts';
import { createCluster, type StartOptions, type TestCluster } from './harness.ts';
import type { Settings } from './settings.ts';

/** From sysexits.h. The systemd unit does not restart picketd after this exit code. */
const EX_CONFIG = 78;

async function refusal(cluster: TestCluster, options?: StartOptions): Promise<readonly string[]> {
  const daemon = await cluster.start('n1', options);
  const code = await daemon.ended;
  expect(code, daemon.stderr()).toBe(EX_CONFIG);
  const lines = daemon.stderr().trimEnd().split('\n');
  for (const line of lines) expect(line).toMatch(/^picketd: /);
  expect(daemon.stderr() + daemon.stdout()).not.toMatch(/\n {4}at |node:internal|Error:/);
  return lines.map((line) => line.replace('picketd: ', '').replaceAll(cluster.directory, ''));
}

const SPOILED: readonly (readonly [what: string, settings: Settings, lines: readonly string[]])[] = [
  [
    'malformed XML',
    { spoil: [['</clusternodes>', '</clusternode>']] },
    [
      '/cluster.xml:7:16: error: XML syntax error: unexpected close tag (<clusternodes> on line 4 is not closed)',
      '  | </clusternode>',
      '  |              ^',
    ],
  ],
  [
    'an unknown attribute',
    { spoil: [['auth=', 'deadtme="3s" auth=']] },
    [
      '/cluster.xml:3:89: error: <heartbeat>: unknown attribute "deadtme" (allowed: restart_hold, fast_death, fast_failover, addresses)',
    ],
  ],
  [
    'a wrong unit',
    { spoil: [['initdead="8s"', 'initdead="8 parsecs"']] },
    [
      '/cluster.xml:3:70: error: <heartbeat>: initdead must be a duration, not "8 parsecs" (use a number with ms, s, min or h, such as "500ms" or "10s"; a number without a unit means seconds)',
    ],
  ],
  [
    'two nodes with the same id',
    { spoil: [['nodeid="2"', 'nodeid="1"']] },
    [
      '/cluster.xml:6:36: error: node "n2": nodeid 1 is already used by node "n1" on line 5 (each node needs a unique nodeid)',
    ],
  ],
];

describe('picketd refuses to start and reports the cause for', () => {
  test.each(SPOILED)('%s', async (_what, settings, lines) => {
    expect(await refusal(await createCluster(settings))).toEqual(lines);
  });

  test('state from a newer version, which may contain operator directives', async () => {
    const cluster = await createCluster();
    const state = cluster.state('n1');
    await mkdir(`${state}/config`, { recursive: true });
    const later = '{"picket":"0.9.0","records":{}}';
    await writeFile(`${state}/ledger`, `picket-ledger 2 x\n${later}\n`);
    expect(await refusal(cluster)).toEqual([
      `/n1/state/ledger was written in format 2 by Picket 0.9.0, but Picket ${VERSION} reads only format 1`,
      'reinstall Picket 0.9.0 or later on this host; or, only if another cluster node is running, move the file aside so that this node recovers its state from that node',
    ]);
    expect(await readFile(`${state}/ledger`, 'utf8')).toContain(later);
    await rm(`${state}/ledger`);
    await writeFile(`${state}/config/history.json`, '{"version":2,"entries":[]}');
    expect((await refusal(cluster))[0]).toBe(
      `/n1/state/config/history.json was written in format 2 by a newer version of Picket, but Picket ${VERSION} reads only format 1`,
    );
  });

  test('a missing cluster.xml', async () => {
    const cluster = await createCluster();
    expect(await refusal(cluster, { config: `${cluster.directory}/none.xml` })).toEqual([
      '/none.xml does not exist. Create it (see cluster.xml.example), or use --config FILE',
    ]);
  });

  test('a missing key file', async () => {
    const cluster = await createCluster();
    await rm(cluster.key);
    expect(await refusal(cluster)).toEqual([
      'key file /key is missing (copy it from a cluster node; only if no node has a key yet, create one with picket keygen /key)',
    ]);
  });

  test('a key file that others can read', async () => {
    const cluster = await createCluster();
    await chmod(cluster.key, 0o644);
    expect(await refusal(cluster)).toEqual([
      'key file /key is accessible by group or others (mode 0644) (chmod 600 /key)',
    ]);
  });

  test('a key file that contains garbage', async () => {
    const cluster = await createCluster();
    await writeFile(cluster.key, Buffer.from([0, 255, 254, 7]));
    expect(await refusal(cluster)).toEqual([
      'key file /key, line 1: the key is shorter than 32 characters (copy it from a cluster node; only if no node has a key yet, create one with picket keygen /key)',
    ]);
  });

  test('a node that is not in cluster.xml', async () => {
    expect(await refusal(await createCluster(), { node: 'n7' })).toEqual([
      '--node n7: cluster.xml lists only n1, n2',
    ]);
  });
});

/** These problems may be temporary, such as an address that comes up late, so the systemd unit retries. */
describe('picketd prints one line and exits with code 1, so that it is restarted, when', () => {
  async function failure(cluster: TestCluster, options?: StartOptions): Promise<string> {
    const daemon = await cluster.start('n1', options);
    expect(await daemon.ended).toBe(1);
    return daemon.stderr().replaceAll(cluster.directory, '');
  }

  test('no interface has its address', async () => {
    const cluster = await createCluster({ spoil: [[/ip="[^"]*"/, 'ip="192.0.2.1"']] });
    expect(await failure(cluster)).toBe(
      `picketd: cannot listen on TCP 192.0.2.1 port ${cluster.port}: no interface on this host has that address\n`,
    );
  });

  test('another picketd is already running for this node', async () => {
    // The first daemon keeps waiting for its peer, however long the other two take to start.
    const cluster = await createCluster({ spoil: [['initdead="8s"', 'initdead="10min"']] });
    const first = await cluster.start('n1');
    await first.logged('picketd is ready');
    expect(await failure(cluster)).toBe(
      'picketd: another picketd is running and listening on /n1/run/control.sock\n',
    );
    // With its own directories, the second daemon fails because the port is in use.
    const second = await cluster.start('n2', { node: 'n1' });
    expect(await second.ended).toBe(1);
    expect(second.stderr()).toContain('the port is in use; check whether another picketd');
    expect((await first.status()).state).toBe('joining');
  });

  test('its state directory cannot be created', async () => {
    const cluster = await createCluster();
    expect(await failure(cluster, { state: `${cluster.key}/state` })).toBe(
      'picketd: cannot create the directory /key/state: not a directory (ENOTDIR)\n',
    );
  });
});

test('an invalid option is reported with exit code 2', async () => {
  const cluster = await createCluster();
  const daemon = await cluster.start('n1', { env: { PICKET_LOG: 'chatty' } });
  expect(await daemon.ended).toBe(2);
  expect(daemon.stderr()).toBe(
    'picketd: log level must be one of debug, info, warn, error\npicketd: see picketd --help\n',
  );
});
