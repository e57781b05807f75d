/** Requirements of shared storage for the cluster name and fencing. They are errors only in a new file. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import { formatProblem } from '#src/config/reading/report.ts';

const GFS2 = '<gfs2 name="images" device="/dev/sdb" mountpoint="/images"/>';
const LVM = '<lvm name="vg" vg_name="vg0" vg_access_mode="lvmlockd"/>';
const FENCE = '<fence><method name="self"/></fence>';

interface File {
  readonly name?: string;
  /** The content of the second and third node elements. */
  readonly others?: readonly string[];
  readonly daemon?: string;
}

function messagesFor(
  inside: string,
  { name = 'vm', others = [FENCE, FENCE], daemon = '' }: File,
  isNew = true,
) {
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
    .filter((line) => !line.includes('are not recovered until an operator'));
}

const LONG = 'a'.repeat(33);

test.each<[string, string, string, readonly string[]]>([
  ['fits', GFS2, 'an-cluster_01', []],
  ['has the maximum length', GFS2, LONG.slice(1), []],
  [
    'has a dot',
    GFS2,
    'vm.example.org',
    [
      'f:1:35: error: <cluster>: name "vm.example.org" is not valid in the lock table that gfs2 "images" requires (use at most 32 letters, digits, - and _, such as name="vm-example-org")',
    ],
  ],
  [
    'is too long',
    LVM,
    LONG,
    [expect.stringMatching(/that lvm "vg" requires \(use at most 32 .*, such as name="a{32}"\)/)],
  ],
  ['matters inside another resource', `<ip address="10.0.0.9">${GFS2}</ip>`, 'a.b', [expect.any(String)]],
  ['is irrelevant for OCFS2', GFS2.replace('/>', ' fstype="ocfs2"/>'), 'a.b', []],
  ['is irrelevant for a single-node volume group', LVM.replace('lvmlockd', 'system_id'), 'a.b', []],
])("a cluster's name that %s", (_, inside, name, lines) =>
  expect(messagesFor(inside, { name })).toEqual(lines),
);

const NONE = { others: ['', FENCE], daemon: '<fence_daemon allow_none="1"/>' };
const STANDS =
  'f:1:76: error: <fence_daemon>: allow_none is unsafe with shared storage: if node "n2" is lost, gfs2 "images" blocks on all nodes (add <fence><method ...> to each node that has none)';

test.each<[string, string, File, readonly string[]]>([
  ['of three', GFS2, NONE, [STANDS]],
  ['of three, two of them', GFS2, { ...NONE, others: ['', ''] }, [STANDS]],
  [
    'with a dual-primary DRBD device',
    '<drbd name="r0" resource="r0" shared="yes"/>',
    NONE,
    [expect.stringContaining('if node "n2" is lost, drbd "r0" blocks')],
  ],
  ['with a single-primary DRBD device', '<drbd name="r0" resource="r0"/>', NONE, []],
  ['which is an error anyway', GFS2, { ...NONE, daemon: '' }, [expect.stringContaining('or set allow_none')]],
])('a node without a fence method: %s', (_, inside, file, lines) =>
  expect(messagesFor(inside, file)).toEqual(lines),
);

test('a single node needs no fence method', () => {
  const text = `<cluster config_version="1" name="vm"><fence_daemon allow_none="1"/><clusternodes>
<clusternode name="n1" nodeid="1" address="10.0.0.1"/></clusternodes><rm><service name="s">${GFS2}</service></rm></cluster>`;
  const { problems } = loadConfig(text, 'f', agents, true);
  expect(problems.filter(({ severity }) => severity === 'error')).toEqual([]);
});

test('an active file remains valid', () => {
  const lines = messagesFor(GFS2, { ...NONE, name: 'a.b' }, false);
  expect(lines.map((line) => line.split(' ')[1])).toEqual(['warning:', 'warning:']);
});

test.each<[string, string, string, readonly string[]]>([
  [
    'is refused with DRBD',
    '<device name="san"/>',
    '<drbd name="r0" resource="r0"/>',
    [
      'f:4:1: error: node "n2": method "m" leaves the node running, so its outdated copy of drbd "r0" could be used later (add a device that powers off the node to that method, or remove the method)',
    ],
  ],
  [
    'is accepted with a power switch',
    '<device name="san"/><device name="pdu" port="2"/>',
    '<drbd name="r0" resource="r0"/>',
    [],
  ],
  ['is accepted without DRBD', '<device name="san"/>', GFS2, []],
])('a method that cuts a node off its SAN %s', (_, devices, inside, lines) => {
  const daemon =
    '<fencedevices><fencedevice name="san" agent="fence_scsi"/><fencedevice name="pdu" agent="fence_apc" ip="10.0.1.1"/></fencedevices>';
  const others = [`<fence><method name="m">${devices}</method></fence>`, FENCE];
  expect(messagesFor(inside, { others, daemon }).filter((line) => line.includes(' error: '))).toEqual(lines);
});
