/** What storage that several nodes use asks of the cluster's name and of its fencing: errors in a new file alone. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import { formatProblem } from '#src/config/report.ts';

const GFS2 = '<gfs2 name="images" device="/dev/sdb" mountpoint="/images"/>';
const LVM = '<lvm name="vg" vg_name="vg0" vg_access_mode="lvmlockd"/>';
const FENCE = '<fence><method name="self"/></fence>';

interface File {
  readonly name?: string;
  /** What stands in the second and the third node. */
  readonly others?: readonly string[];
  readonly daemon?: string;
}

function said(inside: string, { name = 'vm', others = [FENCE, FENCE], daemon = '' }: File, isNew = true) {
  const nodes = [FENCE, ...others].map(
    (fence, index) =>
      `<clusternode name="n${index + 1}" nodeid="${index + 1}" address="10.0.0.${index + 1}">${fence}</clusternode>`,
  );
  const text = `<cluster config_version="1" name="${name}"><watchdog/>${daemon}
<clusternodes>
${nodes.join('\n')}
</clusternodes><rm><service name="s">${inside}</service></rm></cluster>`;
  return loadConfig(text, 'f', agents, isNew)
    .problems.map(formatProblem)
    .filter((line) => !line.includes('nothing is recovered before an operator'));
}

const LONG = 'a'.repeat(33);

test.each<[string, string, string, readonly string[]]>([
  ['fits', GFS2, 'an-cluster_01', []],
  ['is as long as it may be', GFS2, LONG.slice(1), []],
  [
    'has a dot',
    GFS2,
    'vm.example.org',
    [
      'f:1:35: error: <cluster>: name "vm.example.org" can\'t be in a lock table, which gfs2 "images" needs (such as name="vm-example-org": letters, digits, - and _, at most 32)',
    ],
  ],
  ['is too long', LVM, LONG, [expect.stringMatching(/which lvm "vg" needs \(such as name="a{32}":/)]],
  ['matters inside another resource', `<ip address="10.0.0.9">${GFS2}</ip>`, 'a.b', [expect.any(String)]],
  ['matters to no OCFS2', GFS2.replace('/>', ' fstype="ocfs2"/>'), 'a.b', []],
  ['matters to no volume group of one node', LVM.replace('lvmlockd', 'system_id'), 'a.b', []],
])("a cluster's name that %s", (_, inside, name, lines) => expect(said(inside, { name })).toEqual(lines));

const NONE = { others: ['', FENCE], daemon: '<fence_daemon allow_none="1"/>' };
const STANDS =
  'f:1:76: error: <fence_daemon>: allow_none is not for shared storage: when node "n2" is lost, gfs2 "images" stands still on all nodes (add <fence><method ...> to each node that has none)';

test.each<[string, string, File, readonly string[]]>([
  ['of three', GFS2, NONE, [STANDS]],
  ['of three, two of them', GFS2, { ...NONE, others: ['', ''] }, [STANDS]],
  [
    'beneath a DRBD device that all have Primary',
    '<drbd name="r0" resource="r0" shared="yes"/>',
    NONE,
    [expect.stringContaining('when node "n2" is lost, drbd "r0" stands still')],
  ],
  ['beneath a DRBD device of one at a time', '<drbd name="r0" resource="r0"/>', NONE, []],
  ['which is an error anyway', GFS2, { ...NONE, daemon: '' }, [expect.stringContaining('or allow_none')]],
])('a node without a fence method: %s', (_, inside, file, lines) =>
  expect(said(inside, file)).toEqual(lines),
);

test('a node that is alone needs no fence method', () => {
  const text = `<cluster config_version="1" name="vm"><fence_daemon allow_none="1"/><clusternodes>
<clusternode name="n1" nodeid="1" address="10.0.0.1"/></clusternodes><rm><service name="s">${GFS2}</service></rm></cluster>`;
  const { problems } = loadConfig(text, 'f', agents, true);
  expect(problems.filter(({ severity }) => severity === 'error')).toEqual([]);
});

test('a file in force stays in force', () => {
  const lines = said(GFS2, { ...NONE, name: 'a.b' }, false);
  expect(lines.map((line) => line.split(' ')[1])).toEqual(['warning:', 'warning:']);
});

test.each<[string, string, string, readonly string[]]>([
  [
    'is refused beside DRBD',
    '<device name="san"/>',
    '<drbd name="r0" resource="r0"/>',
    [
      'f:4:1: error: node "n2": method "m" leaves it running, and its copy of drbd "r0" could be used later with old data (add a device that switches the node off to that method, or remove the method)',
    ],
  ],
  [
    'is taken with a power switch',
    '<device name="san"/><device name="pdu" port="2"/>',
    '<drbd name="r0" resource="r0"/>',
    [],
  ],
  ['is taken without DRBD', '<device name="san"/>', GFS2, []],
])('a method that cuts a node off its SAN %s', (_, devices, inside, lines) => {
  const daemon =
    '<fencedevices><fencedevice name="san" agent="fence_scsi"/><fencedevice name="pdu" agent="fence_apc" ip="10.0.1.1"/></fencedevices>';
  const others = [`<fence><method name="m">${devices}</method></fence>`, FENCE];
  expect(said(inside, { others, daemon }).filter((line) => line.includes(' error: '))).toEqual(lines);
});
