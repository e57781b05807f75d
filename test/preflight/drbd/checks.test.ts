/** What is said of a resource's definition, by the setting that is wrong. */
import { expect, test } from 'vitest';
import { parseDefinitions } from '#src/preflight/drbd/definitions.ts';
import { resourceComplaints } from '#src/preflight/drbd/drbd-here.ts';
import type { DrbdUse } from '#src/preflight/drbd/use.ts';
import { GOOD_9, GOOD_84, ODD_9, ODD_84 } from './samples.ts';

const NODES = [
  { name: 'node1', ips: ['10.0.0.1'], runs: true },
  { name: 'node2', ips: ['10.0.0.2'], runs: true },
];
const USE: DrbdUse = {
  shared: false,
  guest: true,
  nodes: NODES,
  here: 'node1',
  deadtime: 10_000,
  startTimeout: 90_000,
};

function said(text: string, use: Partial<DrbdUse> = {}, resource = 'web0', here = [resource]): string {
  const definition = parseDefinitions(text)?.find(({ name }) => name === resource);
  if (definition === undefined) throw new Error('no such resource');
  return resourceComplaints([{ definition, use: { ...USE, ...use } }], here)
    .map(({ complaint: { severity, message, hint } }) => `${severity}: ${message} (${hint})`)
    .join('\n');
}

test('the settings of packaging/drbd are fine', () => {
  expect(said(GOOD_84)).toBe('');
  expect(said(GOOD_9)).toBe('');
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
    'warning: fencing is dont-care in DRBD: nobody asks whether a missing peer is off, and the service does not start without it (put into "common" of /etc/drbd.d/global_common.conf: disk { fencing resource-and-stonith; } and run drbdadm adjust all)',
  ],
  [
    'no policy with DRBD 9',
    GOOD_9.replace(/<option name="fencing".*/, ''),
    {},
    'warning: fencing is dont-care in DRBD: nobody asks whether a missing peer is off, and the service does not start without it (put into "common" of /etc/drbd.d/global_common.conf: net { fencing resource-and-stonith; } and run drbdadm adjust all)',
  ],
  [
    'another handler',
    GOOD_84.replace('/usr/bin/picket-drbd-fence-peer', '/usr/lib/drbd/crm-fence-peer.sh'),
    {},
    `warning: DRBD's fence-peer handler is /usr/lib/drbd/crm-fence-peer.sh: Picket can't tell it that a dead peer is off, so its I/O stays frozen (put into "common" of /etc/drbd.d/global_common.conf: handlers { fence-peer "/usr/bin/picket-drbd-fence-peer --timeout 60"; } and run drbdadm adjust all)`,
  ],
  [
    'no policy, by a line of the resource itself',
    GOOD_84.replace(
      /<resource name="web0"[^>]*>/,
      (tag) => `${tag}${option('disk', 'fencing', 'dont-care')}`,
    ),
    {},
    'warning: fencing is dont-care in DRBD: nobody asks whether a missing peer is off, and the service does not start without it (change it in /etc/drbd.d/web0.res: disk { fencing resource-and-stonith; } and run drbdadm adjust all)',
  ],
  [
    'a handler that gives up too early',
    GOOD_84,
    { deadtime: 60_000 },
    `warning: DRBD's fence-peer handler gives up after 1min, but with this deadtime a peer may be fenced only after 85s (put into "common" of /etc/drbd.d/global_common.conf: handlers { fence-peer "/usr/bin/picket-drbd-fence-peer --timeout 85"; } and run drbdadm adjust all)`,
  ],
  [
    'a handler that outlasts the start',
    GOOD_84.replace('--timeout 60', '--timeout 120'),
    {},
    `warning: DRBD's fence-peer handler may take 2min, but a start only 90s: it fails while DRBD still asks (<action name="start" timeout="150"/> inside the resource, or a shorter --timeout)`,
  ],
  [
    'nobody told of a resync',
    GOOD_84.replaceAll('picket-drbd-unfence-peer', 'other'),
    {},
    'warning: DRBD does not tell Picket when a resync is over (event drbd.synced) (put into "common" of /etc/drbd.d/global_common.conf: handlers { unfence-peer "/usr/bin/picket-drbd-unfence-peer unfence-peer"; } and run drbdadm adjust all)',
  ],
  [
    'protocol B',
    with84(option('net', 'protocol', 'B')),
    {},
    'error: DRBD replicates by protocol B: the last writes are lost with their node, and no guest can migrate (write protocol C; where it says otherwise, then drbdadm adjust all)',
  ],
  [
    'auto-promote left as it is',
    GOOD_9.replace(/<option name="auto-promote".*/, ''),
    {},
    'error: DRBD makes a node Primary as soon as anything there opens the device for writing (auto-promote) (put into "common" of /etc/drbd.d/global_common.conf: options { auto-promote no; } and run drbdadm adjust all)',
  ],
  [
    'two Primaries for good',
    with84(option('net', 'allow-two-primaries', 'yes')),
    {},
    'warning: DRBD allows two Primaries all the time (allow-two-primaries): nothing keeps a second guest off the disk (take the line out, then drbdadm adjust all: Picket allows it while a guest migrates)',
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
    'error: shared="yes", but DRBD allows one Primary only (write net { allow-two-primaries yes; } into the resource, then drbdadm adjust all)',
  ],
  [
    'two Primaries without fencing',
    with84(option('net', 'allow-two-primaries', 'yes')).replace('resource-and-stonith', 'resource-only'),
    { shared: true },
    'error: fencing is resource-only in DRBD: when the link fails, both nodes go on, and their data goes apart (put into "common" of /etc/drbd.d/global_common.conf: disk { fencing resource-and-stonith; } and run drbdadm adjust all)',
  ],
  [
    'a Primary by boot',
    with84(option('startup', 'become-primary-on', 'both')),
    {},
    'error: drbd.service makes a node Primary at its boot (become-primary-on), wherever the service runs (take become-primary-on out of the section startup)',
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
    'warning: after-sb-1pri discard-secondary in DRBD: it may throw away what the present Secondary has written, however much that is, and asks nobody (write after-sb-1pri disconnect; in the section net, then drbdadm adjust all)',
  ],
  [
    'a copy that is missing',
    GOOD_84,
    { nodes: [...NODES, { name: 'node3', ips: ['10.0.0.3'], runs: true }] },
    'error: the service may run on node3, where DRBD has no copy of web0 (add "on node3" to /etc/drbd.d/web0.res, or keep the service off by a restricted failoverdomain)',
  ],
  [
    'a copy too many',
    GOOD_84,
    {
      nodes: [
        { name: 'node1', ips: [], runs: true },
        { name: 'node2', ips: [], runs: false },
      ],
    },
    'error: DRBD has a copy on node2, where the service may not run: nobody brings it up there (take it out of /etc/drbd.d/web0.res, or add node2 to the failoverdomain)',
  ],
  [
    'other names and addresses',
    GOOD_84.replaceAll('node2', 'beta').replaceAll('10.0.0.2', '10.9.0.2'),
    {},
    'error: DRBD has its copies on beta, and nothing tells that node2 is meant (write "on node2" in /etc/drbd.d/web0.res, as cluster.xml has it, or replicate over addresses of heartbeat links)',
  ],
  ['other names, but addresses of heartbeats', GOOD_84.replaceAll('node2', 'beta'), {}, ''],
  ['names with the domain', GOOD_84.replaceAll(/name="(node\d)"/g, 'name="$1.example.com"'), {}, ''],
  [
    'a name and an address that contradict each other',
    GOOD_84.replaceAll('10.0.0.2', '10.0.0.1'),
    {},
    `error: DRBD's "on node2" could be node2 and node1: with the peer lost, nobody would be fenced (name and address in /etc/drbd.d/web0.res must mean the same node of cluster.xml)`,
  ],
])('%s', (_, text, use, line) => expect(said(text, use)).toBe(line));

test('more than two copies are untested', () => {
  const threeDisks = ODD_9.replaceAll('>none<', '>/dev/vdb<');
  expect(said(threeDisks, {}, 'r0')).toContain(
    'warning: DRBD has 3 copies, but Picket is tested with two only',
  );
  expect(said(ODD_9, {}, 'r0')).not.toContain('3 copies');
});

test('what other hosts have: names of the host itself, stacked resources, a third copy', () => {
  expect(said(ODD_84, {}, 'r1', ['r0'])).toContain(
    `error: DRBD does not take this host for "on node1.example.com"`,
  );
  expect(said(ODD_84, {}, 's1')).toContain('error: the DRBD resource is stacked on another one');
  expect(said(ODD_9, {}, 'r0')).toContain('error: DRBD has a copy on node3, which is no node of cluster.xml');
  expect(said(ODD_9, {}, 'r0')).toContain('warning: fencing is dont-care in DRBD');
});

test('all that may discard data is told, with what is lost', () => {
  const lost = [...said(ODD_84, {}, 'r0').matchAll(/it may throw away (.*?), and asks/g)].map(
    ([, what]) => what,
  );
  expect(lost).toEqual([
    'what node1 has written',
    'what the present Secondary has written, however much that is',
    'what one node has written, after a reboot',
    'what one node has written, beneath a running guest',
  ]);
  expect(said(ODD_84, {}, 'r0')).toContain('always-asbp');
});

test('what is common to all resources is told once', () => {
  const definitions = parseDefinitions(GOOD_84.replace('resource-and-stonith', 'dont-care')) ?? [];
  const used = definitions.map((definition) => ({ definition, use: USE }));
  const [found, ...more] = resourceComplaints(used, undefined);
  expect(more).toEqual([]);
  expect(found?.resource).toBe('web0');
  expect(found?.complaint.message).toMatch(/; the same for web1$/);
});
