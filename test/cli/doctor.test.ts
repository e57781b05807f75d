/** `picket doctor` lists problems first, each with a command, and then one line for each healthy area. */
import { describe, expect, test } from 'vitest';
import type { DoctorNode, MemberLook } from '#src/api/types/doctor.ts';
import type { HostFacts } from '#src/api/types/host-facts.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { areasWithoutErrors } from '#src/apps/cli/doctor/command.ts';
import { advise } from '#src/conditions/advise.ts';
import type { Finding } from '#src/conditions/findings.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import { correctFile } from '#src/conditions/reported-remedies.ts';
import { clusterFindings, healthyClusterAreas } from '#src/views/doctor/cluster.ts';
import { lineOf, sorted } from '#src/views/doctor/finding.ts';
import { nodeFindings } from '#src/views/doctor/nodes.ts';
import { powerLossNotes } from '#src/views/doctor/power-loss.ts';
import { readinessNote } from '#src/views/status/readiness.ts';
import { healthy, NOW, node, reporting, service, worded, wounded } from '#test/api/sample-status.ts';
import { serve } from '#test/api/serve.ts';
import { runCli } from './run-cli.ts';

const HOST: HostFacts = {
  unit: { state: 'active', atBoot: true, restarts: 0, since: NOW - 7_200_000 },
  clock: { synchronised: true, by: 'chrony.service', mend: ['chronyc', 'makestep'] },
  disk: {
    path: '/var/lib/picket',
    mount: '/var',
    readOnly: false,
    free: 20 * 1024 ** 3,
    size: 40 * 1024 ** 3,
  },
  silent: [],
};

function diagnostics(changes: Partial<MemberLook> = {}): MemberLook {
  return {
    came: NOW,
    left: NOW,
    started: NOW - 7_200_000,
    status: healthy(),
    host: HOST,
    problems: [],
    key: { path: '/etc/picket/authkey', problem: '', foreign: [] },
    ...changes,
  };
}

const FIRST: DoctorNode = { node: 'node1', problem: '', look: diagnostics(), clock: null };
const second = (changes: Partial<MemberLook> = {}, ahead = 3): DoctorNode => ({
  node: 'node2',
  problem: '',
  clock: { ahead, unsure: 2 },
  look: diagnostics({ status: healthy({ node: 'node2', nodeId: 2 }), ...changes }),
});

/** As `SEVERITY NODES: TEXT | on NODE: COMMAND`. */
function shown(findings: readonly Finding[]): readonly string[] {
  return sorted(findings).map(({ severity, nodes, text, steps }) => {
    const on = steps[0]?.on;
    return `${severity} ${nodes.join(',')}: ${text} | ${on === undefined ? '' : `on ${on}: `}${lineOf(steps)}`;
  });
}

test.each([
  ['no', '', /node1 or node2 loses all power.*stay down/, [/picket witness add/, /PDU/]],
  ['no', 'its own watchdog is not armed', /stay down/, [/^repair/, /picket witness add/, /PDU/]],
  ['unknown', '', /only if the device of method "own" has its own power supply/, []],
  ['yes', '', /method "own" fences it/, []],
] as const)('a total power loss is never a finding (survives: %s) %s', (survives, why, text, remedies) => {
  const fencing = {
    armed: 'yes',
    why,
    proven: { at: NOW, by: 'test', ms: 1 },
    powerLoss: { survives, method: 'own' },
  } as const;
  const status = healthy({ nodes: healthy().nodes.map((one) => ({ ...one, fencing })) });
  expect(clusterFindings(status, [status]).filter(({ area }) => area === 'fencing')).toEqual([]);
  const notes = powerLossNotes(status);
  expect(notes.flatMap((one) => one.remedies)).toEqual(remedies.map((one) => expect.stringMatching(one)));
  const lines = survives === 'yes' ? healthyClusterAreas(status) : notes;
  expect(lines).toContainEqual(expect.objectContaining({ text: expect.stringMatching(text) }));
  expect(notes).toHaveLength(survives === 'yes' ? 0 : 1);
  const headline = readinessNote({ ...status, readiness: { state: 'ready', nodes: [] } });
  expect(headline?.endsWith('requires an operator')).toBe(survives === 'no');
});

test.each([
  [
    'power on node2 with its BMC or power button',
    condition('power.not-restored', { node: 'node2', cause: 'still off' }),
  ],
  [
    'restore the power or the network of node2',
    condition('fence.failed', {
      node: 'node2',
      since: NOW,
      fencer: 'node1',
      hasServices: true,
      signs: [],
      ownLinks: advise``,
      resetSeconds: undefined,
      remedies: [correctFile('the fence device')],
      cause: 'timed out',
      attempts: 1,
      seconds: 2,
      isUnreachable: true,
    }),
  ],
])('a node without power gets the remedy that has no command: %s', (remedy, one) => {
  const status = healthy(reporting(one));
  expect(shown(clusterFindings(status, [status]))).toContainEqual(
    expect.stringMatching(new RegExp(`${remedy}.* [|] picket why node2$`)),
  );
});

test('the same problem on two hosts is merged only if the remedy is the same', () => {
  const about = { code: 'link.late', severity: 'warning', text: 'it is late' } as const;
  const on = (node: string, area: Finding['area'], command: string): Finding => {
    return { ...about, area, nodes: [node], steps: [{ command: [command], on: node }] };
  };
  const found = [on('n1', 'storage', 'fix'), on('n2', 'storage', 'repair'), on('n2', 'guests', 'check')];
  expect(shown(found)).toEqual([
    'warning n1: it is late | on n1: fix',
    'warning n2: it is late | on n2: repair',
  ]);
  expect(shown([on('n1', 'storage', 'fix'), on('n2', 'storage', 'fix')])).toEqual([
    'warning n1,n2: it is late | on n1 and n2: fix',
  ]);
});

describe('a node', () => {
  const judged = (...nodes: readonly DoctorNode[]) => shown(nodeFindings({ nodes, guests: 0 }, NOW));

  test('that is healthy has no findings', () => {
    expect(judged(FIRST, second())).toEqual([]);
  });

  test.each<[string, Partial<HostFacts>, string]>([
    [
      'does not start at boot',
      { unit: { state: 'active', atBoot: false, restarts: 0, since: null } },
      'error node2: picketd is not enabled at boot | on node2: systemctl enable picket',
    ],
    [
      'was restarted by systemd',
      { unit: { state: 'active', atBoot: true, restarts: 3, since: null } },
      'warning node2: picketd exited with an error and was restarted 3 times | on node2: journalctl -u picket -p warning -n 50',
    ],
    [
      'has little free space',
      {
        disk: {
          path: '/var/lib/picket',
          mount: '/var',
          readOnly: false,
          free: 12 * 1024 ** 2,
          size: 2 ** 34,
        },
      },
      'error node2: only 12 MiB free for /var/lib/picket (/var); at least 100 MiB is recommended | on node2: du -xh --max-depth=2 --threshold=1M /var',
    ],
    [
      'has a read-only disk',
      { disk: { path: '/var/lib/picket', mount: '/', readOnly: true, free: 1, size: 1 } },
      'error node2: /var/lib/picket is read-only (/) | on node2: journalctl -k -p err -n 20',
    ],
    [
      'has a slow disk',
      { slowest: { ms: 3_210, at: NOW } },
      'warning node2: the disk that holds /var/lib/picket is slow: a write took 3.2 s, and every cluster decision requires a write | on node2: journalctl -k -p warning -n 20',
    ],
    [
      'has a disk that hangs',
      { silent: ['the disk under /var/lib/picket did not answer within 3 s'], silentAreas: ['disk'] },
      'error node2: the disk under /var/lib/picket did not answer within 3 s | on node2: journalctl -k -p warning -n 20',
    ],
    [
      'has an unsynchronized clock',
      { clock: { synchronised: false, by: '', mend: ['timedatectl', 'set-ntp', 'true'] } },
      'warning node2: the clock is not synchronized: no NTP service is running | on node2: timedatectl set-ntp true',
    ],
  ])('%s', (_, host, finding) => {
    expect(judged(FIRST, second({ host: { ...HOST, ...host } }))).toEqual([finding]);
  });

  test('whose clock is an hour ahead is reported, but a slow response is not', () => {
    const conditions = [condition('clock.skew', { node: 'node2', own: 'node1', ahead: 3_600_000 })];
    const first = { ...FIRST, look: diagnostics({ status: healthy({ conditions }) }) };
    expect(judged(first, second({}, 3_600_000))).toEqual([
      'error node2: the clock of node2 is 60 min ahead of node1 | on node2: chronyc makestep',
    ]);
    const slow = { ...second(), clock: { ahead: 2_500, unsure: 2_400 } };
    expect(judged(FIRST, slow)).toEqual([]);
  });

  test('whose clock is unsynchronized gets the remedy when two clocks differ', () => {
    const clock = { synchronised: false, by: '', mend: ['timedatectl', 'set-ntp', 'true'] };
    const loose = { ...FIRST, look: diagnostics({ host: { ...HOST, clock } }) };
    expect(judged(loose, second({}, 5_000))).toContain(
      'error node1: the clock of node2 is 5.0 s ahead of node1 | on node1: timedatectl set-ntp true',
    );
  });

  test('gets the key file from a node that has the right one', () => {
    const path = '/etc/picket/authkey';
    const alone = { path, problem: '', foreign: ['node1'] };
    const copy = `on node2: scp node1:${path} ${path}`;
    expect(judged(FIRST, second({ key: alone }))).toEqual([
      `error node2: ${path} differs from the key that node1 uses, so node2 cannot rejoin after its next restart | ${copy}`,
    ]);
    const missing = `key file ${path} is missing`;
    expect(
      judged(FIRST, second({ key: { ...alone, problem: `${missing} (create it)`, summary: missing } })),
    ).toEqual([`error node2: key file ${path} is missing | ${copy}`]);
    const open = `key file ${path} can be used by group or others (mode 0644)`;
    const steps = [{ command: ['chmod', '600', path] }];
    expect(judged(FIRST, second({ key: { ...alone, problem: open, steps } }))).toEqual([
      `error node2: key file ${path} can be used by group or others (mode 0644) | on node2: chmod 600 ${path}`,
    ]);
  });

  test('with an earlier version is a warning, and one that does not respond is an error', () => {
    const reports = (problem: string): DoctorNode => ({ node: 'node2', problem, look: null, clock: null });
    expect(judged(FIRST, { ...reports('it is too old'), absence: 'too-old' })).toEqual([
      'warning node2: cannot check the host of node2: its picketd is too old | on node2: picket --version',
    ]);
    expect(judged(FIRST, reports('it did not answer: no answer within 20 s'))).toEqual([
      'error node2: node2: it did not answer: no answer within 20 s | on node2: systemctl status picket',
    ]);
  });

  test('with DRBD problems is reported', () => {
    const peer = {
      name: 'node1',
      peerId: 0,
      state: 'Connected',
      peerRole: 'Secondary',
      peerDisks: ['UpToDate'],
    };
    const good = { name: 'r0', role: 'Primary', suspended: [], disks: ['UpToDate'], connections: [peer] };
    expect(judged(FIRST, second({ drbd: [good] }))).toEqual([]);
    const drbd = [
      { ...good, connections: [{ ...peer, state: 'StandAlone' }] },
      { ...good, name: 'r1', disks: ['Diskless'] },
      {
        ...good,
        name: 'r2',
        disks: ['Inconsistent'],
        connections: [{ ...peer, resyncs: [{ state: 'SyncTarget', done: 43.2 }] }],
      },
    ];
    expect(judged(FIRST, second({ drbd }))).toEqual([
      'error node2: DRBD r0: disconnected from node1 and not retrying (StandAlone) | on node2: drbdadm connect r0',
      'error node2: DRBD r1: the disk state is Diskless | on node2: drbdadm attach r1',
      'warning node2: DRBD r2: resync in progress, 43 % done | on node2: drbdadm status r2',
    ]);
    expect(judged(FIRST, second({ drbd: { problem: 'drbdsetup did not answer', silent: true } }))).toEqual([
      'error node2: DRBD: drbdsetup did not answer | on node2: journalctl -k -p warning -n 20',
    ]);
  });

  test('is assessed by the fields of its findings, regardless of their wording', () => {
    const place = { severity: 'warning', file: 'cluster.xml', line: 9, column: 5, path: '/' } as const;
    const steps = [{ command: ['repair'] }];
    const problems = [
      { ...place, area: 'storage', message: 'A', hint: 'B', steps },
      { ...place, area: 'cluster.xml', message: 'DRBD', hint: 'systemctl start x' },
    ] as const;
    const key = { path: '/key', problem: 'C (chmod 600 /key)', summary: 'D', steps, foreign: [] };
    expect(nodeFindings({ nodes: [second({ key, problems })], guests: 0 }, NOW)).toMatchObject([
      { area: 'key file', text: 'D', steps: [{ command: ['repair'], on: 'node2' }] },
      { area: 'storage', text: 'A', steps: [{ command: ['repair'], on: 'node2' }] },
      { area: 'cluster.xml', text: 'DRBD (systemctl start x)', steps: [picket('check', '--all-nodes')] },
    ]);
  });

  test('reports a problem that all hosts share only once', () => {
    const problem = {
      ...({ severity: 'warning', file: 'cluster.xml', line: 9, column: 5, path: '/cluster/rm' } as const),
      message: 'systemd "s": web.service is enabled',
      hint: 'systemctl disable web.service',
      steps: [{ command: ['systemctl', 'disable', 'web.service'] }],
    };
    const all = [{ ...FIRST, look: diagnostics({ problems: [problem] }) }, second({ problems: [problem] })];
    expect(judged(...all)).toEqual([
      'warning node1,node2: systemd "s": web.service is enabled | on node1 and node2: systemctl disable web.service',
    ]);
  });
});

test('guests are not reported as able to start on every node while their storage has an error', () => {
  const well = [{ area: 'guests', text: 'one guest can start on every node' }] as const;
  const shownWith = (severity: 'error' | 'warning') =>
    areasWithoutErrors({
      findings: [
        { code: 'drbd.resyncing', area: 'storage', severity, nodes: ['node2'], text: '', steps: [] },
      ],
      notes: [],
      well,
    });
  expect(shownWith('error')).toEqual([]);
  expect(shownWith('warning')).toEqual(well);
});

describe('the cluster', () => {
  const CALM = { services: [service('service:web')] };
  const judged = (status: StatusDocument, ...others: readonly StatusDocument[]) =>
    shown(clusterFindings(status, [status, ...others]));

  test('that is healthy has no findings', () => {
    expect(judged(healthy(CALM))).toEqual([]);
  });

  test('reports the fence device first if a lost node cannot be fenced', () => {
    const found = clusterFindings(wounded(), [wounded()]);
    expect(shown(found)[0]).toBe(
      "error node2: node2 cannot be fenced: node1 can't use ipmi_n02: wrong password | picket fence node2 --test",
    );
    expect(shown(found)).toContainEqual(expect.stringMatching(/^error : node2 is lost, and fencing failed/));
    // The device is reported together with the node.
    expect(shown(found).filter((line) => line.includes('use ipmi_n02: wrong password | '))).toHaveLength(1);
  });

  test.each(['service:web', 'service:shipping', 'service:ledger'])(
    'a degraded resource of %s is filed under services',
    (id) => {
      const conditions = [
        condition('resource.degraded', { service: id, resource: 'drbd:r0', drbd: 'r0', cause: 'no peer' }),
      ];
      const status = healthy({ ...CALM, ...reporting(...conditions) });
      expect(clusterFindings(status, [status])).toMatchObject([
        { area: 'services', steps: [picket('status')] },
      ]);
    },
  );

  test('a condition is classified by its code, whatever its text, and is reported once', () => {
    const facts = { node: 'node1', path: '/etc/c.xml', applied: 'version 6', version: 7, hasView: true };
    const own = { ...condition('config.file-newer', facts), text: 'link to the witness: DRBD fence' };
    const lock = condition('cluster.locked', { who: 'root', since: NOW });
    const here = healthy({ ...CALM, conditions: [lock, own] });
    const conditions = [
      { ...lock, text: 'reworded' },
      { ...own, reportedBy: 'node1' },
    ];
    expect(clusterFindings(here, [here, healthy({ ...CALM, node: 'node2', conditions })])).toMatchObject([
      { area: 'services', severity: 'warning', steps: [picket('unlock')] },
      {
        area: 'cluster.xml',
        severity: 'error',
        steps: [{ ...picket('config', 'diff', '/etc/c.xml'), on: 'node1' }],
      },
    ]);
  });

  test('reports an offline node', () => {
    const away = node(2, { standing: 'fenced', peer: 'dead', why: 'fenced by node1' });
    const view = { ...healthy().view, members: ['node1'] } as NonNullable<StatusDocument['view']>;
    expect(judged(healthy({ ...CALM, view, nodes: [node(1), away] }))).toEqual([
      'error node2: node2 is offline (fenced by node1), so services cannot fail over to it | on node2: systemctl start picket',
    ]);
  });

  test('suggests starting a missing node before confirming that it is off', () => {
    const command = ['picket', 'confirm-down', 'node2'];
    const steps = [{ command, condition: { kind: 'node-is-off', node: 'node2' } as const }];
    const wait = worded('legacy.wait', 'waiting for node2 before anything is started', { since: NOW, steps });
    const status = healthy({ ...CALM, view: null, ...reporting(wait) });
    expect(judged(status)).toEqual([
      `error : ${wait.text}; if node2 is powered on, run there: systemctl start picket | picket confirm-down node2`,
    ]);
    // The step keeps its precondition.
    expect(clusterFindings(status, [status])).toMatchObject([{ steps }]);
  });

  test('reports a forgotten standby and a loss of quorum', () => {
    const resting = node(2, { standby: { who: 'root', since: NOW - 9e8 } });
    expect(judged(healthy({ ...CALM, nodes: [node(1), resting] }))).toEqual([
      'error node2: node2 was put in standby by root and accepts no services, even if another node fails | picket online node2',
    ]);
    const view = { ...healthy().view, members: ['node1'], quorate: false, reason: '1 of 3 votes' };
    const nodes = [node(1), node(2, { standing: 'lost', peer: 'dead' })];
    expect(judged({ ...healthy({ ...CALM, nodes }), view } as StatusDocument)).toEqual([
      'error : no quorum, so no services are started: 1 of 3 votes | on node2: systemctl start picket',
    ]);
  });

  test.each([
    ['link.no-carrier', 'on node2: ip -br address show to 10.0.0.2'],
    ['link.one-way', 'on node1: ping -c 3 -I 10.0.0.1 10.0.0.2'],
    ['link.mtu', 'on node1: ping -c 3 -M do -s 1472 -I 10.0.0.1 10.0.0.2'],
  ] as const)('%s replaces the vaguer report from the other end of the link', (code, command) => {
    const vague = healthy({
      ...CALM,
      ...reporting(worded('link.down', 'down', { link: 'bcn' })),
      node: 'node2',
    });
    const fault = worded(code, 'link bcn has a fault', { link: 'bcn', node: 'node2' });
    expect(judged(healthy({ ...CALM, ...reporting(fault) }), vague)).toEqual([
      `error : ${fault.text} | ${command}`,
    ]);
  });

  test('reports directives and clocks once, although the status also warns about them', () => {
    const directive = { who: 'root', since: NOW - 60_000 };
    const status = healthy({
      nodes: [node(1), node(2, { standby: directive })],
      services: [service('service:db', { frozen: true, frozenBy: directive })],
      ...reporting(
        condition('service.frozen', { ids: ['service:db'], who: 'root' }),
        condition('node.standby', { node: 'node2', who: 'root' }),
        condition('clock.skew', { node: 'node2', own: 'node1', ahead: 3_600_000 }),
      ),
    });
    expect(judged(status, status)).toEqual([
      'warning node1: service:db is frozen by root; a frozen service is not monitored, restarted or moved, and may be down | picket thaw service:db',
      'warning node2: node2 was put in standby by root and accepts no services, even if another node fails | picket online node2',
    ]);
  });

  test('does not suggest canceling a reboot or fencing a node that is still draining', () => {
    const reboot = { who: 'root', since: NOW - 60_000, failed: null, reset: 'GFS2 has withdrawn' };
    const steps = [{ command: ['picket', 'fence', 'node2'], on: 'node1' }, picket('online', 'node2')];
    const what = 'node2 is to be reset: GFS2 has withdrawn';
    const wait = worded('reboot.pending', what, { node: 'node2', since: reboot.since, steps });
    const nodes = [node(1), node(2, { standby: { who: 'anna', since: NOW - 90_000 }, reboot })];
    expect(judged(healthy({ ...CALM, nodes, ...reporting(wait) }))).toEqual([
      `warning node2: ${what} | picket why node2`,
    ]);
  });

  test('suggests a diff first for a cluster.xml that was edited but not pushed', () => {
    const facts = { node: 'node1', path: '/etc/c.xml', applied: 'version 6', version: 7, hasView: true };
    expect(judged(healthy({ ...CALM, ...reporting(condition('config.file-newer', facts)) }))).toEqual([
      'error node1: /etc/c.xml on node1 has version 7, but version 6 is active | on node1: picket config diff /etc/c.xml',
    ]);
  });

  test('reports a warning once and without its remedy, whichever node reports it', () => {
    const summary = 'the log of a service is too long';
    const steps = [{ command: ['ls', '-l', '/var/log'], on: 'node1' }];
    const own = worded('disk.low', `${summary}. To see it: ls -l /var/log`, { summary, steps });
    const here = healthy({ ...CALM, ...reporting(own) });
    const relayed = { ...own, node: 'node1', text: `node1: ${own.text}`, reportedBy: 'node1' };
    const there = healthy({ ...CALM, node: 'node2', ...reporting(relayed) });
    expect(judged(here, there)).toEqual([
      'error node1: the log of a service is too long | on node1: ls -l /var/log',
    ]);
  });

  test('reports flapping, failed, frozen and long-disabled services', () => {
    const unsteady = { node: 'node1', since: NOW - 60_000, last: NOW, count: 57, why: 'too many open files' };
    const disable = ['picket', 'disable', 'service:old'];
    const condition = { kind: 'service-is-stopped', service: 'service:old', nodes: ['node1'] } as const;
    const services = [
      service('service:flaky', { unsteady }),
      service('service:down', { unsteady, state: 'stopped', owner: null, why: 'crashed' }),
      service('service:old', {
        state: 'failed',
        why: 'stop timed out; stop by hand what of it runs on node1, then: picket disable service:old; picket enable service:old',
        summary: 'stop timed out',
        steps: [{ command: disable, condition }, { command: ['picket', 'enable', 'service:old'] }],
      }),
      service('service:db', { frozen: true }),
      service('service:new', {
        state: 'disabled',
        owner: null,
        why: 'disabled by root',
        since: NOW - 60_000,
      }),
      service('service:past', { state: 'disabled', owner: null, why: 'disabled by root', since: NOW - 9e8 }),
    ];
    expect(judged(healthy({ services }))).toEqual([
      'error node1: service:old has failed on node1: stop timed out | picket disable service:old && picket enable service:old',
      'error : service:down is not running: crashed | picket why service:down',
      'error node1: service:flaky keeps failing on node1 (57 times): too many open files | picket move service:flaky',
      'error node1: service:down keeps failing on node1 (57 times): too many open files | picket enable service:down',
      'warning node1: service:db is frozen; a frozen service is not monitored, restarted or moved, and may be down | picket thaw service:db',
      'warning : service:past is disabled: disabled by root | picket enable service:past',
    ]);
  });

  test('suggests one command line to copy the key file and restart the daemon', () => {
    const what = 'node2 is alive, but has another key file or cluster name than node1';
    const path = '/etc/picket/authkey';
    const steps = [
      { command: ['scp', `node1:${path}`, path], on: 'node2' },
      { command: ['systemctl', 'restart', 'picket'], on: 'node2' },
    ];
    const status = healthy({
      ...CALM,
      ...reporting(worded('node.other-key', what, { node: 'node2', steps })),
    });
    expect(judged(status)).toEqual([
      `error node2: ${what} | on node2: scp node1:${path} ${path} && systemctl restart picket`,
    ]);
  });

  test('suggests disable followed by enable for a failed service', () => {
    const condition = { kind: 'service-is-stopped', service: 'db', nodes: ['node1'] } as const;
    const steps = [
      { command: ['picket', 'disable', 'db'], condition },
      { command: ['picket', 'enable', 'db'] },
    ];
    const wait = worded('legacy.wait', 'service:web waits for the stop of db', { since: NOW, steps });
    expect(judged(healthy({ ...CALM, ...reporting(wait) }))).toEqual([
      `error : ${wait.text} | picket disable db && picket enable db`,
    ]);
  });

  test('omits waits that end automatically, and reports those that need an operator', () => {
    const wait = worded('guest.inspecting', 'asking all nodes', { since: NOW - 1_000, until: NOW + 9 });
    const lock = condition('cluster.locked', { who: 'root', since: NOW });
    const ordered = (since: number) => {
      return healthy({ ...CALM, ...reporting(wait, { ...lock, since }), locked: { who: 'root', since } });
    };
    expect(judged(ordered(NOW - 60_000))).toEqual([`warning : ${lock.text} | picket unlock`]);
    expect(judged(ordered(NOW - 9e8))).toEqual([`error : ${lock.text} | picket unlock`]);
  });
});

describe('the command', () => {
  test('prints one line for each healthy area and exits with 0', async () => {
    const { socketPath, cluster } = await serve();
    cluster.document = healthy({ services: [service('service:web')] });
    cluster.doctorResult = { nodes: [FIRST, second()], guests: 0 };
    const ran = await runCli('picket', ['doctor'], { socket: socketPath });
    expect(ran).toMatchObject({ code: 0, stderr: '' });
    expect(
      ran.stdout,
    ).toBe(`daemon:       picketd is running on node1 for 2 h and node2 for 2 h, and is enabled at boot
key file:     valid and identical on node1 and node2
disk:         20 GiB free on node1 and 20 GiB free on node2
clocks:       node1 and node2 differ by less than 0.1 s; synchronized on node1 and node2
fencing:      node1 and node2 can be fenced, tested 24 h ago
cluster.xml:  version 9 is active on node1 and node2
quorum:       quorate with node1 and node2
links:        bcn and sn are up in both directions
services:     1 started
`);
    expect(cluster.received).toEqual([]);
  });

  test('prints problems first, with their commands, and exits with 1', async () => {
    const { socketPath, cluster } = await serve();
    cluster.document = wounded();
    cluster.doctorResult = { nodes: [FIRST], guests: 0 };
    const ran = await runCli('picket', ['doctor'], { socket: socketPath });
    expect(ran).toMatchObject({ code: 1, stderr: '' });
    expect(ran.stdout).toContain(`service:old has failed on node1: stop of process:old timed out after 20 s`);
    expect(ran.stdout).toContain('    run: picket fence node2 --test\n');
    expect(ran.stdout).not.toContain('fencing: ');
    const json = await runCli('picket', ['doctor', '--json'], { socket: socketPath });
    expect(JSON.parse(json.stdout)).toMatchObject({
      ok: false,
      nodes: [{ node: 'node1', problem: '' }],
      guests: [],
      findings: expect.arrayContaining([
        expect.objectContaining({
          code: 'fence.unarmed',
          area: 'fencing',
          severity: 'error',
          command: 'picket fence node2 --test',
        }),
      ]),
    });
  });

  test('reports that the daemon is not running', async () => {
    const ran = await runCli('picket', ['doctor'], { socket: '/nowhere/control.sock' });
    expect(ran.code).toBe(1);
    expect(ran.stdout).toMatch(/picketd is not running/);
    const json = await runCli('picket', ['doctor', '--json'], { socket: '/nowhere/control.sock' });
    expect(JSON.parse(json.stdout)).toMatchObject({
      ok: false,
      kind: 'no-daemon',
      error: expect.any(String),
    });
  });
});
