/** Problems that require comparing hosts: different disks at one path, different guests with one name, duplicates. */
import { describe, expect, test } from 'vitest';
import type { GuestFit, HostGuest } from '#src/api/types/guest-checks.ts';
import {
  type ClusterFacts,
  type NodeFits,
  type NodeGuests,
  verdictOn,
  withHostWarnings,
} from '#src/preflight/guests/verdict.ts';

const WEB: HostGuest = {
  name: 'web',
  uuid: 'u1',
  state: 'off',
  autostart: false,
  transient: false,
  definition: '<domain/>',
  runningCpu: '',
};
const FITS: GuestFit = {
  name: 'web',
  findings: [],
  cpu: 'Intel Skylake',
  peers: [],
  disks: [{ target: 'vda', source: '/dev/vg/web', identity: 'WWN 0x1', size: 100 }],
};
const vda = (change: object) => ({ disks: FITS.disks.map((disk) => ({ ...disk, ...change })) });

/** n1 runs it; n2 as given. */
function judged(
  n2: Partial<HostGuest> | undefined,
  fit: Partial<GuestFit> = {},
  n1: Partial<GuestFit> = {},
  facts: ClusterFacts = {},
) {
  const guests = (list: readonly HostGuest[]) => ({ problem: '', guests: list });
  const hosts: readonly NodeGuests[] = [
    { node: 'n1', ...guests([{ ...WEB, state: 'running' }]) },
    { node: 'n2', ...guests(n2 === undefined ? [] : [{ ...WEB, ...n2 }]) },
  ];
  const fits: readonly NodeFits[] = [
    { node: 'n1', problem: '', guests: [{ ...FITS, ...n1 }] },
    { node: 'n2', problem: '', guests: [{ ...FITS, ...fit }] },
  ];
  const report = verdictOn('web', 'vm:web', hosts, fits, facts);
  const on = report.nodes.find(({ node }) => node === 'n2');
  return {
    report,
    starts: on?.starts,
    migrates: on?.migrates,
    output: on?.findings.map(({ text }) => text),
  };
}

test('a guest that no libvirt has is judged by its stored definition', () => {
  const hosts = [{ node: 'n2', problem: '', guests: [] }];
  const findings = [
    { code: 'guest.check-failed', severity: 'error', stops: 'start', text: 'a trial start failed', fix: '' },
  ] as const;
  const fits = [{ node: 'n2', problem: '', guests: [{ ...FITS, findings }] }];
  expect(verdictOn('web', 'vm:web', hosts, fits, { stored: WEB })).toMatchObject({
    on: [],
    findings: [],
    nodes: [{ node: 'n2', starts: false, findings }],
  });
});

test("the command that defines a transient guest keeps its console's password", () => {
  const hosts = [{ node: 'n1', problem: '', guests: [{ ...WEB, transient: true }] }];
  expect(verdictOn('web', null, hosts, []).findings).toMatchObject([
    { fix: 'virsh dumpxml --inactive --security-info web | virsh define /dev/stdin' },
  ]);
});

describe('on the other host', () => {
  test('reports no problem, whether or not the guest is defined there', () => {
    for (const there of [undefined, {}])
      expect(judged(there)).toMatchObject({ starts: true, migrates: true, output: [] });
  });

  test.each([
    [vda({ identity: 'WWN 0x2' }), 'is not the same disk as on n1: WWN 0x2 instead of WWN 0x1'],
    [vda({ size: 99 }), 'is not the same disk as on n1: 99 bytes instead of 100'],
  ])('another disk under the path: %o', (fit, message) => {
    const { starts, output } = judged(undefined, fit);
    expect(starts).toBe(false);
    expect(output).toEqual([`disk vda (/dev/vg/web) ${message}`]);
  });

  test('an image on a shared file system may grow between the checks', () => {
    const identity = 'nfs4 nas:/guests /dev/vg/web';
    expect(judged(undefined, vda({ identity, size: 101 }), vda({ identity })).output).toEqual([]);
  });

  test('a disk that cannot be identified is a warning', () => {
    const { starts, output } = judged(undefined, vda({ identity: '' }), vda({ identity: '' }));
    expect(starts).toBe(true);
    expect(output).toEqual(['cannot verify that disk vda (/dev/vg/web) is the same disk as on n1']);
  });

  test('another guest has its name', () => {
    expect(judged({ uuid: 'u2' })).toMatchObject({
      starts: false,
      output: ['a different guest on that node has the same name (UUID u2 instead of u1)'],
    });
  });

  test('a source that cannot reach the host prevents migration, but not a start', () => {
    const uri = 'qemu+ssh://10.0.0.2/system';
    const peers = [{ node: 'n2', uri, why: 'no route' }];
    const { report, starts, migrates } = judged(undefined, {}, { peers });
    expect([starts, migrates]).toEqual([true, false]);
    expect(report.nodes[1]?.findings[0]).toMatchObject({
      text: `n1 cannot connect to libvirt on n2 (${uri}): no route`,
      fix: expect.stringContaining('on n1 as root: ssh-copy-id 10.0.0.2;'),
    });
  });

  test.each([
    "virt-ssh-helper: cannot connect to '/var/run/libvirt/libvirt-sock': Failed to connect socket",
    'End of file while reading data: nc: unix connect failed: No such file or directory',
  ])('after "%s", the advice is about libvirt instead of the login', (why) => {
    const peers = [{ node: 'n2', uri: 'qemu+ssh://10.0.0.2/system', why }];
    expect(judged(undefined, {}, { peers }).report.nodes[1]?.findings[0]?.fix).toMatch(
      /^start libvirt on 10.0.0.2/,
    );
  });

  test('blocked migration ports are a warning for a new guest', () => {
    const peers = [{ node: 'n2', uri: '', why: '', blocked: { cause: 'blocked', fix: '' } }];
    expect(judged(undefined, {}, { peers }).report.nodes[1]).toMatchObject({
      migrates: false,
      findings: [{ severity: 'warning', text: 'blocked' }],
    });
  });

  test('a closed SSH port is not reported as a key problem', () => {
    const why = 'Cannot recv data: ssh: connect to host 10.0.0.2 port 22: Connection refused';
    const { report } = judged(
      undefined,
      {},
      { peers: [{ node: 'n2', uri: 'qemu+ssh://10.0.0.2/system', why }] },
    );
    expect(report.nodes[1]?.findings[0]?.fix).toMatch(/^check that sshd is running on 10.0.0.2 /);
  });

  test('a libvirt timeout is not reported as a key problem', () => {
    const uri = 'qemu+ssh://10.0.0.2/system';
    const peers = [{ node: 'n2', uri, why: 'libvirt does not answer (within 10 s)', timedOut: true }];
    expect(judged(undefined, {}, { peers }).report.nodes[1]?.findings[0]).toMatchObject({
      text: `n1 cannot connect to libvirt on n2 (${uri}): libvirt does not answer (within 10 s)`,
      fix: `on n1: virsh -c ${uri} uri must succeed as root without prompting`,
    });
  });
});

describe('on any host', () => {
  test('two copies, and a start by libvirt itself, are errors', () => {
    const { report } = judged({ state: 'paused', autostart: true });
    expect(report.findings.map(({ text }) => text)).toEqual([
      'the guest is running on n1 and n2 at the same time',
      'libvirt on n2 starts the guest automatically at boot, even if it is running elsewhere',
    ]);
  });

  test('a guest that is not defined on any host', () => {
    const hosts = [{ node: 'n1', problem: '', guests: [{ ...WEB, name: 'web0' }] }];
    const messagesFor = (name: string, more: readonly NodeGuests[] = []): string | undefined => {
      const report = verdictOn(name, null, [...hosts, ...more], [{ node: 'n1', problem: '' }]);
      expect(report.nodes).toEqual([]);
      return report.findings[0]?.text;
    };
    expect(messagesFor('mail')).toBe('guest mail is not defined in libvirt on any node');
    expect(messagesFor('wbe0')).toBe('guest wbe0 is not defined in libvirt on any node; did you mean web0?');
    expect(messagesFor('vm:web0')).toBe(
      'guest vm:web0 is not defined in libvirt on any node; did you mean web0?',
    );
    expect(messagesFor('mail', [{ node: 'n2', problem: 'no answer', guests: [] }])).toMatch(
      /\(no response from n2\)$/,
    );
  });

  test('a guest is not reported as undefined if no node has responded', () => {
    const hosts = ['n1', 'n2'].map((node) => ({ node, problem: 'timed out', guests: [] }));
    expect(verdictOn('web', null, hosts, []).findings[0]?.text).toBe(
      'cannot look up guest web on any node: n1: timed out; n2: timed out',
    );
  });

  test('a node that does not respond cannot run the guest', () => {
    const hosts = [{ node: 'n1', problem: 'no answer within 15 s', guests: [] }];
    const report = verdictOn('web', null, hosts, [{ node: 'n1', problem: '' }]);
    expect(report.nodes).toMatchObject([{ starts: false, findings: [{ text: 'no answer within 15 s' }] }]);
  });
});

test.each([
  [{ problem: 'it is not currently a member', absence: 'not-member' }, /^see picket why n2$/],
  [{ problem: 'libvirt is not running' }, /systemctl start libvirtd/],
])('the remedy for a node without a report fits the cause: %o', (cause, fix) => {
  const n2 = { node: 'n2', guests: [], ...cause };
  expect(verdictOn('web', null, [n2], [n2]).nodes[0]?.findings[0]?.fix).toMatch(fix);
});

test('the report about a new guest warns about the faults of each host', () => {
  const fault = {
    code: 'guest.check-failed',
    severity: 'error',
    stops: 'start',
    text: 'libvirt-guests is enabled',
    fix: 'disable it',
  } as const;
  const { findings } = withHostWarnings(judged({}).report, [
    { node: 'n2', problem: '', guests: [], host: [fault] },
  ]);
  expect(findings).toEqual([
    { ...fault, severity: 'warning', node: 'n2', text: 'n2: libvirt-guests is enabled' },
  ]);
});

test('CPUs are compared by the features of the guest, and by name if a node runs an older version', () => {
  const lesser = { cpu: 'Intel Haswell', features: { host: 'aes', guest: 'aes' } };
  const better = (guest: string) => ({ features: { host: 'aes pku', guest } });
  expect(judged({}, lesser, better('aes'))).toMatchObject({ migrates: true, output: [] });
  expect(judged({}, lesser, better('aes pku'))).toMatchObject({
    starts: true,
    migrates: false,
    output: ['the guest cannot migrate live from n1, because the CPU of n2 lacks the feature pku'],
  });
  expect(judged({}, lesser)).toMatchObject({ migrates: true, output: [expect.stringContaining('Haswell')] });
});

describe('a managed guest', () => {
  const missing = {
    code: 'guest.check-failed',
    severity: 'error',
    stops: 'start',
    text: 'no bridge',
    fix: '',
  } as const;
  const onN2 = (fit: Partial<GuestFit>, facts: ClusterFacts = {}) =>
    judged({}, fit, {}, facts).report.nodes[1];

  test('has only the errors that the node has published', () => {
    expect(onN2({ isPublished: true, findings: [missing], ...vda({ size: 99 }) })?.findings).toMatchObject([
      missing,
      { severity: 'warning' },
    ]);
  });

  test('cannot migrate if the source reports a fault', () => {
    const faults = [{ from: 'n1', to: 'n2', cause: 'blocked', fix: '', isCpu: false }];
    expect(onN2({}, { faults })).toMatchObject({
      starts: true,
      migrates: false,
      findings: [{ severity: 'error', text: 'blocked' }],
    });
  });

  test.each([{ isTurnedOff: true }, { eligible: ['n1'] }])(
    'has only a warning where it is not needed: %o',
    (facts) => {
      expect(onN2({ findings: [missing] }, facts)).toMatchObject({
        starts: false,
        findings: [{ severity: 'warning' }],
      });
    },
  );
});
