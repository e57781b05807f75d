/** The requests and output of `picket guest`, and of `picket doctor` for guests. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { GuestReport } from '#src/api/types/guest-results.ts';
import { verdictOn } from '#src/preflight/guests/verdict.ts';
import { serve } from '#test/api/serve.ts';
import { runCli } from './run-cli.ts';

const REPORT: GuestReport = {
  name: 'web0',
  uuid: 'u',
  service: null,
  on: [{ node: 'node1', state: 'running', autostart: false }],
  nodes: [
    { node: 'node1', starts: true, migrates: true, findings: [] },
    {
      node: 'node2',
      starts: false,
      migrates: false,
      findings: [
        {
          code: 'guest.check-failed',
          severity: 'error',
          stops: 'start',
          text: 'there is no bridge br0',
          fix: 'make the bridge br0',
        },
      ],
    },
  ],
  findings: [],
};
const DIFF = ['line 1:', '-<cluster config_version="9">', '+<cluster config_version="10">'];

test('guest add shows its findings and the change, and applies exactly that change', async () => {
  const { socketPath, cluster } = await serve();
  cluster.guestAddResult = { ...cluster.guestAddResult, report: REPORT, diff: DIFF, digest: 'd1' };
  const args = [
    'guest',
    'add',
    'web0',
    '--disk-drbd',
    'r0',
    '--domain',
    'first',
    '--set',
    'a=b=c',
    '--alive',
    'agent',
    '--yes',
  ];
  const ran = await runCli('picket', args, { socket: socketPath });
  expect(ran).toMatchObject({ code: 0, stderr: '' });
  expect(ran.stdout).toBe(`web0 is running on node1
  node1: can run on and migrate to this node
  node2: cannot run on this node
    error: there is no bridge br0
      make the bridge br0
cluster.xml:
${DIFF.join('\n')}
version 10 is active
`);
  const wanted = {
    kind: 'guest-add',
    name: 'web0',
    drbd: ['r0'],
    domain: 'first',
    attributes: { a: 'b=c', alive: 'agent' },
  };
  expect(cluster.received).toMatchObject([
    { ...wanted, dryRun: true },
    { ...wanted, dryRun: false, expect: 'd1' },
  ]);
});

test.each([
  [['--dry-run'], 0, ''],
  [[], 2, 'picket: cannot ask for confirmation without a terminal. Use --yes to continue\n'],
])('guest add %j changes nothing', async (args, code, stderr) => {
  const { socketPath, cluster } = await serve();
  const ran = await runCli('picket', ['guest', 'add', 'web0', ...args], { socket: socketPath });
  expect(ran).toMatchObject({ code, stderr });
  expect(cluster.received).toMatchObject([{ kind: 'guest-add', dryRun: true }]);
});

test('guest add reports why it was refused', async () => {
  const { socketPath, cluster } = await serve();
  const problems = ['node2: there is no bridge br0 (make the bridge br0)'];
  const refused = {
    ok: false,
    code: 'INVAL',
    message: 'web0 was not added; use --force to add it anyway',
    problems,
  } as const;
  cluster.guestAddResult = { ...cluster.guestAddResult, ...refused, report: REPORT };
  const ran = await runCli('picket', ['guest', 'add', 'web0', '--yes'], { socket: socketPath });
  expect(ran.code).toBe(1);
  expect(ran.stderr).toBe(`${problems[0]}\npicket: web0 was not added; use --force to add it anyway\n`);
  expect(cluster.received).toHaveLength(1);
});

test('the exit code for the libvirt hook distinguishes allowed, denied and no daemon', async () => {
  const { socketPath } = await serve();
  const ask = async (socket: string, ...args: readonly string[]): Promise<number | null> =>
    (await runCli('picket', ['guest', 'may-start', ...args], { socket })).code;
  expect(await ask(socketPath, '--', 'mine')).toBe(0);
  expect(await ask(socketPath, '--coming', '--', 'mine')).toBe(1);
  expect(await ask(socketPath, '--coming', '--', '-theirs')).toBe(0);
  expect(await ask(`${socketPath}.none`, 'mine')).toBe(3);
});

test('the libvirt hook can wait for a daemon that is restarting', async () => {
  const { socketPath } = await serve();
  const socket = `${socketPath}.new`;
  let attempts = 0;
  const restarting = createServer((client) => {
    attempts += 1;
    client.on('error', () => {});
    if (attempts === 1) client.destroy();
    else client.pipe(connect(socketPath).on('error', () => {})).pipe(client);
  });
  onTestFinished(() => void restarting.close());
  await once(restarting.listen(socket), 'listening');
  expect((await runCli('picket', ['guest', 'may-start', '--wait', 'mine'], { socket })).code).toBe(0);
  expect(attempts).toBe(2);
});

test('guest list shows all guests, and doctor checks the managed ones and exits with 1 on findings', async () => {
  const { socketPath, cluster } = await serve();
  cluster.guestsResult = {
    nodes: [
      { node: 'node1', problem: '', findings: [] },
      {
        node: 'node2',
        problem: '',
        findings: [
          {
            code: 'guest.check-failed',
            severity: 'warning',
            stops: 'start',
            text: 'no hook',
            fix: 'install it',
          },
        ],
      },
    ],
    guests: [REPORT, { ...REPORT, name: 'db0', service: 'vm:db0', on: [] }],
  };
  const listed = await runCli('picket', ['guest', 'list'], { socket: socketPath });
  expect(listed.code).toBe(0);
  expect(listed.stdout).toBe(`Guest  Service  Running on  Defined on  Can run on
web0   -        node1       node1       node1
db0    vm:db0   -           -           node1
`);
  const doctor = await runCli('picket', ['doctor'], { socket: socketPath });
  expect(doctor.code).toBe(1);
  expect(doctor.stdout).toMatch(/^error {2}node2: db0: there is no bridge br0\n {4}run: picket doctor db0\n/);
  expect(doctor.stdout).toContain('warning  node2: no hook (install it)\n');
  expect(doctor.stdout).not.toContain('web0');
  const named = await runCli('picket', ['doctor', 'db0'], { socket: socketPath });
  expect(named.code).toBe(1);
  expect(named.stdout).toMatch(/^node2:\n {2}warning: no hook\n {4}install it\nweb0 /);
  expect(cluster.received).toEqual([
    { kind: 'guests', names: [] },
    { kind: 'guests', names: [] },
    { kind: 'guests', names: ['db0'] },
  ]);
  cluster.guestsResult = {
    nodes: [],
    guests: ['a', 'b'].map((name) => ({ ...REPORT, name, service: name })),
  };
  const { stdout } = await runCli('picket', ['doctor'], { socket: socketPath });
  expect(stdout.match(/no bridge.*/g)).toEqual(['no bridge br0; this affects 2 guests']);
});

test('a node that cannot check its guests is shown as unknown, and doctor reports it once', async () => {
  const { socketPath: socket, cluster } = await serve();
  const host = { node: 'node1', problem: '', guests: [] };
  const fit = { node: 'node1', problem: 'it did not respond: no reporter', absence: 'no-response' };
  const guests = ['web0', 'db0'].map((name) => ({
    ...verdictOn(name, `vm:${name}`, [host], [fit]),
    findings: [],
  }));
  expect(guests[0]?.nodes).toMatchObject([
    { starts: false, migrates: false, findings: [{ severity: 'error' }] },
  ]);
  cluster.guestsResult = { nodes: [{ node: 'node1', problem: '', findings: [] }], guests };
  expect((await runCli('picket', ['guest', 'list'], { socket })).stdout).toMatch(/- +unknown\n/);
  const named = await runCli('picket', ['doctor', 'web0'], { socket });
  expect(named.stdout).toMatch(/node1: unknown.*\n +not checked: /);
  const all = await runCli('picket', ['doctor'], { socket });
  expect(all.stdout.match(/no reporter/g)).toHaveLength(1);
  expect(all.stdout).not.toContain('can start on every node');
  expect([named.code, all.code]).toEqual([1, 1]);
});
