/** The messages for each wrong setting in a DRBD resource definition. */
import { expect, test } from 'vitest';
import { parseDefinitions } from '#src/drbd/definitions.ts';
import { resourceComplaints } from '#src/preflight/drbd/resource-check.ts';
import type { DrbdUse } from '#src/preflight/drbd/use.ts';
import { GOOD_9, GOOD_84, mesh9, ODD_9, ODD_84 } from './samples.ts';

const NODES = [
  { name: 'node1', ips: ['10.0.0.1'], runs: true },
  { name: 'node2', ips: ['10.0.0.2'], runs: true },
];
const USE: DrbdUse = {
  shared: false,
  guest: true,
  holdsGroup: false,
  nodes: NODES,
  here: 'node1',
  deadtime: 10_000,
  startTimeout: 90_000,
};

function messagesFor(text: string, use: Partial<DrbdUse> = {}, resource = 'web0', here = [resource]): string {
  const definition = parseDefinitions(text)?.find(({ name }) => name === resource);
  if (definition === undefined) throw new Error('no such resource');
  return resourceComplaints([{ definition, use: { ...USE, ...use } }], here)
    .map(({ complaint: { severity, message, hint } }) => `${severity}: ${message} (${hint})`)
    .join('\n');
}

test('the settings of packaging/drbd are fine', () => {
  expect(messagesFor(GOOD_84)).toBe('');
  expect(messagesFor(GOOD_9)).toBe('');
});

test.each([
  ['the private link', { '10.0.1.1': {} }, '(run picket drbd set-link cable)'],
  ['a new cable', { '10.0.1.1': { bridge: 'br1' } }, '(connect the hosts with a direct cable'],
])("replication over the guests' bridge is a warning that recommends %s", (_name, others, remedy) => {
  const [definition] = parseDefinitions(GOOD_84) ?? [];
  const nodes = NODES.map((node, index) => ({ ...node, ips: [...node.ips, `10.0.1.${index + 1}`] }));
  const complaints = (bridged: string, guest = true): readonly string[] =>
    resourceComplaints(
      definition ? [{ definition, use: { ...USE, nodes, guest, links: ['lan', 'cable'] } }] : [],
      undefined,
      new Map(Object.entries({ ...others, [bridged]: { bridge: 'br0' } })),
    ).map(({ complaint: { severity, message, hint } }) => `${severity}: ${message} (${hint})`);
  expect(complaints('10.0.0.1')).toEqual([expect.stringContaining(remedy)]);
  expect(complaints('10.0.0.1')[0]).toMatch(/^warning: DRBD replicates over the network of bridge br0/);
  expect([...complaints('10.0.1.1'), ...complaints('10.0.0.1', false)]).toEqual([]);
});

test.each([
  ['cable', 'run picket drbd set-link cable'],
  [undefined, 'run picket drbd set-link with the name of the private link, cable or bmc'],
])('with two other links and the role on %s, the remedy is: %s', (replicationLink, hint) => {
  const nodes = NODES.map((node, index) => ({
    ...node,
    ips: [0, 1, 2].map((net) => `10.0.${net}.${index + 1}`),
  }));
  const use = { ...USE, nodes, links: ['lan', 'cable', 'bmc'], replicationLink };
  const uses = new Map(Object.entries({ '10.0.0.1': { bridge: 'br0' }, '10.0.1.1': {}, '10.0.2.1': {} }));
  const used = (parseDefinitions(GOOD_84) ?? []).map((definition) => ({ definition, use }));
  expect(resourceComplaints(used, undefined, uses)).toMatchObject([{ complaint: { hint } }]);
});

test('migration over the bridge is a warning until the link of DRBD has the role', () => {
  const nodes = NODES.map((node, index) => ({ ...node, ips: [`10.0.1.${index + 1}`, ...node.ips] }));
  const hints = (replicationLink?: string) =>
    resourceComplaints(
      (parseDefinitions(GOOD_84) ?? []).map((definition) => ({
        definition,
        use: { ...USE, nodes, links: ['lan', 'cable'], replicationLink },
      })),
      undefined,
      new Map([['10.0.1.1', { bridge: 'br0' }]]),
    ).map(({ complaint }) => complaint.hint);
  expect([hints(), hints('cable')]).toEqual([['run picket drbd set-link cable'], []]);
});

const option = (section: string, name: string, value: string): string =>
  `<section name="${section}"><option name="${name}" value="${value}"/></section>`;
const COMMON = '<common>';
const with84 = (more: string): string => GOOD_84.replace(COMMON, `${COMMON}${more}`);

test.each<[string, string, Partial<DrbdUse>, string]>([
  [
    'no policy',
    GOOD_84.replace('resource-and-stonith', 'dont-care'),
    {},
    'warning: DRBD fencing is dont-care, so DRBD never verifies that a missing peer is off, and the service cannot start without the peer (in the "common" section of /etc/drbd.d/global_common.conf, set disk { fencing resource-and-stonith; } and run drbdadm adjust all)',
  ],
  [
    'no policy with DRBD 9',
    GOOD_9.replace(/<option name="fencing".*/, ''),
    {},
    'warning: DRBD fencing is dont-care, so DRBD never verifies that a missing peer is off, and the service cannot start without the peer (in the "common" section of /etc/drbd.d/global_common.conf, set net { fencing resource-and-stonith; } and run drbdadm adjust all)',
  ],
  [
    'another handler',
    GOOD_84.replace('/usr/bin/picket-drbd-fence-peer', '/usr/lib/drbd/crm-fence-peer.sh'),
    {},
    `warning: DRBD's fence-peer handler is /usr/lib/drbd/crm-fence-peer.sh, so Picket cannot notify DRBD that a dead peer is off, and I/O stays suspended (in the "common" section of /etc/drbd.d/global_common.conf, set handlers { fence-peer "/usr/bin/picket-drbd-fence-peer --timeout 60"; } and run drbdadm adjust all)`,
  ],
  [
    'no policy, by a line of the resource itself',
    GOOD_84.replace(
      /<resource name="web0"[^>]*>/,
      (tag) => `${tag}${option('disk', 'fencing', 'dont-care')}`,
    ),
    {},
    'warning: DRBD fencing is dont-care, so DRBD never verifies that a missing peer is off, and the service cannot start without the peer (in /etc/drbd.d/web0.res, set disk { fencing resource-and-stonith; } and run drbdadm adjust all)',
  ],
  [
    'a handler that times out too early',
    GOOD_84,
    { deadtime: 60_000 },
    `warning: DRBD's fence-peer handler times out after 1min, but with this deadtime, fencing a peer may take 85s (in the "common" section of /etc/drbd.d/global_common.conf, set handlers { fence-peer "/usr/bin/picket-drbd-fence-peer --timeout 85"; } and run drbdadm adjust all)`,
  ],
  [
    'a handler that outlasts the start',
    GOOD_84.replace('--timeout 60', '--timeout 120'),
    {},
    `warning: DRBD's fence-peer handler may take 2min, but a start times out after 90s, while DRBD is still waiting (add <action name="start" timeout="150"/> to the resource, or use a shorter --timeout)`,
  ],
  [
    'no notification after a resync',
    GOOD_84.replaceAll('picket-drbd-unfence-peer', 'other'),
    {},
    'warning: DRBD does not notify Picket when a resync finishes (event drbd.synced) (in the "common" section of /etc/drbd.d/global_common.conf, set handlers { unfence-peer "/usr/bin/picket-drbd-unfence-peer unfence-peer"; } and run drbdadm adjust all)',
  ],
  [
    'protocol B',
    with84(option('net', 'protocol', 'B')),
    {},
    'error: DRBD uses protocol B, so the latest writes are lost if a node fails, and guests cannot migrate (change the protocol to C, then run drbdadm adjust all)',
  ],
  [
    'the default auto-promote',
    GOOD_9.replace(/<option name="auto-promote".*/, ''),
    {},
    'error: auto-promote is enabled, so DRBD promotes any node on which the device is opened for writing (in the "common" section of /etc/drbd.d/global_common.conf, set options { auto-promote no; } and run drbdadm adjust all)',
  ],
  [
    'allow-two-primaries permanently enabled',
    with84(option('net', 'allow-two-primaries', 'yes')),
    {},
    'warning: allow-two-primaries is permanently enabled, so DRBD cannot keep a second guest from writing to the disk (remove the option, then run drbdadm adjust all. Picket enables it during migrations)',
  ],
  [
    'two Primaries where they are wanted',
    with84(option('net', 'allow-two-primaries', 'yes')),
    { shared: true },
    '',
  ],
  [
    'one Primary where two are wanted',
    GOOD_84,
    { shared: true },
    'error: shared="yes" is set, but DRBD allows only one Primary (add net { allow-two-primaries yes; } to the resource, then run drbdadm adjust all)',
  ],
  [
    'two Primaries without fencing',
    with84(option('net', 'allow-two-primaries', 'yes')).replace('resource-and-stonith', 'resource-only'),
    { shared: true },
    'error: DRBD fencing is resource-only, so both nodes keep writing if the link fails, and their data diverges (in the "common" section of /etc/drbd.d/global_common.conf, set disk { fencing resource-and-stonith; } and run drbdadm adjust all)',
  ],
  [
    'promotion at boot',
    with84(option('startup', 'become-primary-on', 'both')),
    {},
    'error: become-primary-on is set, so drbd.service promotes a node at boot, regardless of where the service runs (remove become-primary-on from the startup section)',
  ],
  [
    'policies that lose nothing',
    with84(
      option('net', 'after-sb-0pri', 'discard-zero-changes') + option('net', 'after-sb-1pri', 'consensus'),
    ),
    {},
    '',
  ],
  [
    'a policy that discards',
    with84(option('net', 'after-sb-1pri', 'discard-secondary')),
    {},
    'warning: with after-sb-1pri discard-secondary, DRBD may automatically discard any amount of data written by the current Secondary (set after-sb-1pri disconnect; in the net section, then run drbdadm adjust all)',
  ],
  [
    'a copy that is missing',
    GOOD_84,
    { nodes: [...NODES, { name: 'node3', ips: ['10.0.0.3'], runs: true }] },
    'error: the service may run on node3, where DRBD has no copy of web0 (set nodes="node1 node2" on the service)',
  ],
  [
    'an extra copy',
    GOOD_84,
    {
      nodes: [
        { name: 'node1', ips: [], runs: true },
        { name: 'node2', ips: [], runs: false },
      ],
    },
    'error: DRBD has a copy on node2, where the service is not allowed to run, so that copy can never take over (remove the host from /etc/drbd.d/web0.res, or add node2 to the failoverdomain or nodes of the service)',
  ],
  [
    'other names and addresses',
    GOOD_84.replaceAll('node2', 'beta').replaceAll('10.0.0.2', '10.9.0.2'),
    {},
    'error: DRBD has copies on beta, which cannot be matched to node2 (use "on node2" in /etc/drbd.d/web0.res, as in cluster.xml, or replicate over the addresses of the heartbeat links)',
  ],
  ['other names, but addresses of heartbeats', GOOD_84.replaceAll('node2', 'beta'), {}, ''],
  ['names with the domain', GOOD_84.replaceAll(/name="(node\d)"/g, 'name="$1.example.com"'), {}, ''],
  [
    'a name and an address that contradict each other',
    GOOD_84.replaceAll('10.0.0.2', '10.0.0.1'),
    {},
    `error: DRBD's "on node2" matches node2 and node1, so no node would be fenced if the peer were lost (the name and the address in /etc/drbd.d/web0.res must refer to the same node in cluster.xml)`,
  ],
])('%s', (_, text, use, line) => expect(messagesFor(text, use)).toBe(line));

const DISK = '/dev/vg0/web0';
const withThird = (runs: boolean): Partial<DrbdUse> => ({
  nodes: [...NODES, { name: 'node3', ips: ['10.0.0.3'], runs }],
});

test('a diskless node is accepted, and is not a copy that the service could run on', () => {
  const tiebreaker = mesh9([DISK, DISK, 'none']);
  expect(messagesFor(tiebreaker, withThird(false))).toBe('');
  expect(messagesFor(tiebreaker, withThird(true))).toBe(
    'warning: the service may run on node3, but cannot start there because DRBD has no disk on that node (exclude node3 with a restricted failoverdomain)',
  );
});

test.each<[readonly string[], Record<string, string>, boolean]>([
  [[DISK, DISK], { quorum: 'majority' }, false],
  [[DISK, DISK], { quorum: 'all' }, false],
  [[DISK, DISK], { quorum: '2' }, false],
  [[DISK, DISK], { quorum: '1' }, true],
  [[DISK, DISK], { quorum: '1', 'quorum-minimum-redundancy': '2' }, false],
  [[DISK, DISK], { quorum: 'off', 'quorum-minimum-redundancy': '2' }, true],
  [[DISK, DISK, 'none'], { quorum: 'majority' }, true],
  [[DISK, DISK, 'none'], { quorum: '3' }, false],
  [[DISK, DISK, DISK], { quorum: 'majority' }, true],
  [[DISK, DISK, DISK], { quorum: 'all' }, false],
  [[DISK, DISK, DISK, 'none'], { quorum: 'all' }, false],
])('DRBD on %j with %j survives the loss of a copy: %s', (disks, options, survives) => {
  expect(/error: with quorum/.test(messagesFor(mesh9(disks, options)))).toBe(!survives);
});

test('a quorum that prevents failover is reported with the remedy', () => {
  expect(messagesFor(mesh9([DISK, DISK], { quorum: 'majority' }))).toBe(
    'error: with quorum majority and 2 copies, DRBD stops writing if one copy is lost, so the service cannot fail over (in /etc/drbd.d/web0.res, set options { quorum off; } and run drbdadm adjust all)',
  );
});

test('more than two copies are untested', () => {
  const threeDisks = ODD_9.replaceAll('>none<', '>/dev/vdb<');
  expect(messagesFor(threeDisks, {}, 'r0')).toContain(
    'warning: DRBD has 3 copies, but Picket is tested only with two',
  );
  expect(messagesFor(ODD_9, {}, 'r0')).not.toContain('3 copies');
});

test('unusual setups: host names, stacked resources and a diskless host', () => {
  expect(messagesFor(ODD_84, {}, 'r1', ['r0'])).toContain(
    `error: DRBD does not recognize this host as "on node1.example.com"`,
  );
  expect(messagesFor(ODD_84, {}, 's1')).toContain('error: the DRBD resource is stacked on another resource');
  expect(messagesFor(ODD_9, {}, 'r0')).toContain(
    'error: the diskless DRBD host node3 is not a node in cluster.xml, so it cannot be fenced and its loss would suspend I/O',
  );
  expect(messagesFor(ODD_9, {}, 'r0')).toContain('warning: DRBD fencing is dont-care');
});

test('every setting that can discard data is reported with the data at risk', () => {
  const lost = [
    ...messagesFor(ODD_84, {}, 'r0').matchAll(/DRBD may automatically discard (.*?) \(set /g),
  ].map(([, what]) => what);
  expect(lost).toEqual([
    'the writes of node1',
    'any amount of data written by the current Secondary',
    'the writes of one node after rebooting it',
    'the writes of one node while a guest is running on it',
  ]);
  expect(messagesFor(ODD_84, {}, 'r0')).toContain('always-asbp');
});

test('a problem that all resources share is reported once', () => {
  const definitions = parseDefinitions(GOOD_84.replace('resource-and-stonith', 'dont-care')) ?? [];
  const used = definitions.map((definition) => ({ definition, use: USE }));
  const [found, ...more] = resourceComplaints(used, undefined);
  expect(more).toEqual([]);
  expect(found?.resource).toBe('web0');
  expect(found?.complaint.message).toMatch(/; this also applies to web1$/);
});

test.each([
  ['', true],
  ['/usr/lib/drbd/crm-fence-peer.sh', true],
  ['/usr/local/bin/wrapper', false],
])('the fence-peer handler "%s" prevents a failover: %s', (handler, prevents) => {
  const definitions =
    parseDefinitions(GOOD_84.replace(/\/usr\/bin\/picket-drbd-fence-peer[^"]*/, handler)) ?? [];
  const found = resourceComplaints(
    definitions.map((definition) => ({ definition, use: USE })),
    ['web0'],
  );
  expect(found.some(({ complaint }) => complaint.preventsFailover)).toBe(prevents);
});
