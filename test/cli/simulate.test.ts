/** The command line of `picket simulate`: the file, the events, the output and the exit codes. */
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { CliError } from '#src/apps/cli/shared/run.ts';
import { type SimulateOptions, simulateCommand } from '#src/apps/cli/simulate/command.ts';
import { everyFailureText } from '#src/apps/cli/simulate/every-failure-text.ts';
import { simulatedText } from '#src/apps/cli/simulate/text.ts';
import type { ServiceOutcome, Simulated } from '#src/sim/whatif/result.ts';
import { tempDirectory } from '#test/api/serve.ts';
import { type Ran, runCli } from './run-cli.ts';

const EXAMPLE = 'cluster.xml.example';
const NO_DAEMON = '/nonexistent/control.sock';
const STYLE = {
  width: Number.POSITIVE_INFINITY,
  palette: { good: String, bad: String, careful: String, heading: String, dim: String },
};

function simulate(...args: readonly string[]): Promise<Ran> {
  return runCli('picket', ['simulate', ...args], { socket: NO_DAEMON, deadline: 120_000 });
}

test('simulates events on a file, and notes that the daemon does not respond', async () => {
  const { code, stdout, stderr } = await simulate(
    EXAMPLE,
    'power off an-node01 at 10s',
    'power on an-node01 at 60s',
  );
  expect(stderr).toBe(
    'the local picketd does not respond, so the simulation begins with a fresh start of all nodes\n',
  );
  expect(stdout).toMatch(/10\.0 s {2}power off an-node01\n/);
  expect(stdout).toMatch(/an-node01 is confirmed off: fenced by an-node02/);
  expect(stdout).toMatch(/service:web +running on an-node02, previously on an-node01; down for \d(\.\d)? s/);
  expect(code).toBe(0);
});

test('accepts events without quotes, and prints the result as JSON', async () => {
  const { code, stdout, stderr } = await simulate(
    EXAMPLE,
    '--json',
    'web',
    'fails,',
    'jobs',
    'fails',
    'at',
    '5s',
  );
  const result = JSON.parse(stdout) as Simulated;
  expect(result.events).toEqual([
    { at: 0, text: 'web fails' },
    { at: 5_000, text: 'jobs fails' },
  ]);
  expect(result.services.map(({ id, lost }) => [id, lost])).toEqual([
    ['service:web', false],
    ['service:jobs', false],
    ['service:reports', false],
  ]);
  expect([code, stderr]).toEqual([0, '']);
});

/** The exit code and the message of the error that the command throws. */
async function refused(options: SimulateOptions, ...args: readonly string[]): Promise<string> {
  try {
    return `${await simulateCommand(args, { socket: NO_DAEMON, json: true, ...options })}`;
  } catch (error) {
    if (error instanceof CliError) return `${error.exitCode} ${error.message}`;
    throw error;
  }
}

test.each<[readonly string[], SimulateOptions, string]>([
  [['power off an-node03'], {}, '2 "power off an-node03": syntax error after "power off"'],
  [[], {}, '2 specify an event'],
  [['web fails'], { all: true }, '2 --all simulates every failure and cannot be combined with "web fails"'],
  [['web fails'], { startTime: ['wbe=3s'] }, '2 start time: unknown service wbe; did you mean service:web?'],
  [['web fails'], { startTime: ['web'] }, '2 invalid start time "web": expected SERVICE=TIME'],
  [['web fails'], { startTime: ['web=soon'] }, '2 invalid start time "soon"'],
  [['web fails'], { bootTime: '-3s' }, '2 invalid boot time "-3s": a duration cannot be negative'],
])('%j with %j is rejected with an explanation', async (args, options, message) => {
  expect(await refused(options, EXAMPLE, ...args)).toContain(message);
});

test('a missing, invalid or oversized file is rejected immediately', async () => {
  const directory = await tempDirectory();
  const text = readFileSync(EXAMPLE, 'utf8');
  writeFileSync(`${directory}/wrong.xml`, text.replace('deadtime="10s"', 'deadtime="soon"'));
  const guests = Array.from({ length: 301 }, (_, index) => `<vm name="g${index}"/>`);
  writeFileSync(`${directory}/large.xml`, text.replace('</rm>', `${guests.join('')}</rm>`));
  const output = (file: string): Promise<string> => refused({}, `${directory}/${file}`, 'web fails');
  expect(await output('none.xml')).toBe(`1 ${directory}/none.xml does not exist`);
  expect(await output('wrong.xml')).toMatch(/^1 .*wrong\.xml:\d+:\d+: .*deadtime.*picket check/);
  expect(await output('large.xml')).toContain('1 ');
  expect(await output('large.xml')).toContain('at most 300 services, but this file has 304');
});

test('services with the same outcome share one line', () => {
  const service = (id: string, more: Partial<ServiceOutcome>): ServiceOutcome => ({
    id,
    before: 'n1',
    after: 'n2',
    restarted: true,
    state: 'started',
    down: 12_000,
    lost: false,
    twice: false,
    withNode: false,
    why: [],
    ...more,
  });
  const guests = Array.from({ length: 30 }, (_, index) => `vm:g${index}`);
  const text = simulatedText(
    {
      cluster: 'c',
      asToday: true,
      notes: [],
      events: [],
      nodes: [],
      todo: [],
      length: 60_000,
      story: guests.map((id, index) => ({
        at: 20_000 + 100 * index,
        name: 'service.started',
        node: 'n2',
        service: id,
        text: `${id} is started on n2`,
      })),
      services: [
        ...guests.map((id, index) => service(id, { down: 12_000 + 100 * index })),
        service('service:web', { after: null, lost: true, why: ['no node may run it'] }),
        service('service:db', { after: 'n1', down: 0 }),
      ],
    },
    STYLE,
  );
  expect(text.split('\n')).toEqual([
    'c, current state',
    '    20.0 s  30 services are started on n2, the last at 22.9 s: vm:g0, vm:g1, vm:g2 and 27 more',
    '',
    'Outcome',
    '  vm:g0, vm:g1, vm:g2 and 27 more  running on n2, previously on n1; down for 12 s to 15 s',
    '  service:web                      down: no node may run it',
    '  1 other                          not affected',
  ]);
});

test('each failure is a row with the affected services, their downtime and the remedy', () => {
  const row = {
    kind: 'node' as const,
    alike: [],
    up: ['vm:a'],
    lost: [],
    why: [],
    fenced: ['n1'],
    apart: [],
    todo: [],
    helps: [],
  };
  const confirm = {
    command: ['picket', 'confirm-down', 'n1'],
    condition: { kind: 'node-is-off' as const, node: 'n1' },
  };
  const failures = [
    {
      ...row,
      events: ['n1 crashes'],
      alike: ['n2'],
      down: [12_000, 15_000].map((time) => ({ service: 'vm:b', for: time })),
    },
    {
      ...row,
      events: ['unplug n1'],
      down: [],
      lost: ['vm:b', 'vm:c', 'vm:d'],
      apart: ['n1'],
      todo: [{ text: 'when n1 is off, run: picket confirm-down n1', steps: [confirm] }],
      helps: [{ text: 'a second method', lost: 0, down: 3 }],
    },
    { ...row, events: ['cut link lan'], down: [], apart: ['n2'] },
  ];
  const text = everyFailureText({ cluster: 'c', asToday: false, failures }, STYLE);
  const rows = text.split('\n').map((line) => line.split(/ {2,}/));
  expect(rows.slice(1, -2)).toEqual([
    ['UP', 'DOWN TEMPORARILY', 'STAY DOWN', 'FAILURE'],
    ['1', '2 for 12 s to 15 s', '-', 'n1 crashes (and 1 similar)'],
    ['1', '-', '3', 'unplug n1'],
    ['', '- down: vm:b, vm:c, vm:d'],
    ['', '- operator action: picket confirm-down n1'],
    ['', '- suggestion: a second method'],
    ['all', '-', '-', 'cut link lan'],
    ['', '- failover is impossible until it is repaired'],
  ]);

  const long = failures.map((one) => ({
    ...one,
    events: [`fence device ${'bmc-'.repeat(8)} fails`, ...one.events],
  }));
  for (const width of [80, 130]) {
    const lines = everyFailureText(
      { cluster: 'c', asToday: true, failures: long },
      { ...STYLE, width },
    ).split('\n');
    const column = lines[1]?.indexOf('FAILURE');
    expect(lines.filter((line) => line.length > width)).toEqual([]);
    expect(new Set(lines.slice(2, -2).map((line) => line.search(/\S/)))).toEqual(new Set([0, column]));
  }
});

test('services that fail to start together share one row', () => {
  const story = ['vm:a', 'vm:b'].map((service) => ({
    at: 0,
    name: 'resource.start-failed',
    node: 'n2',
    service,
    text: '',
  }));
  const empty = { notes: [], events: [], nodes: [], todo: [], services: [] };
  expect(simulatedText({ ...empty, cluster: 'c', asToday: true, length: 0, story }, STYLE)).toContain(
    '2 services failed to start on n2: vm:a, vm:b',
  );
});
