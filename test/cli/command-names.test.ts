/** Command names and aliases, the groups in `picket --help`, and `--version`. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { ControlClient } from '#src/api/client.ts';
import type { ServiceCommand } from '#src/api/types/commands.ts';
import { createProgram } from '#src/apps/cli/program.ts';
import { moveCommand } from '#src/apps/cli/service-command.ts';
import { serviceListCommand } from '#src/apps/cli/service-list.ts';
import { commitOf } from '#src/apps/cli/version.ts';
import { VERSION } from '#src/wire/version.ts';
import { bashCompletion } from '../../tools/manual/bash.ts';
import { commandFacts } from '../../tools/manual/commands.ts';
import { picketPages } from '../../tools/manual/man.ts';
import { referencePage } from '../../tools/manual/reference.ts';
import { runCli } from './run-cli.ts';

const cluster = vi.hoisted(() => {
  const state = { members: ['n1', 'n2'], sent: [] as object[] };
  const services = [
    { id: 'service:web', state: 'started', owner: 'n1', frozen: true },
    { id: 'service:mail', state: 'disabled', owner: null, frozen: false },
    { id: 'vm:db', state: 'started', owner: 'n1', frozen: false },
  ];
  const record = async (command: object): Promise<object> => {
    state.sent.push(command);
    return { code: 'SUCCESS', message: 'done', owner: null };
  };
  const status = async (): Promise<object> => ({
    services,
    nodes: state.members.map((name) => ({ name })),
    view: { members: state.members },
  });
  return { state, client: { status, service: record, restrict: record } };
});

vi.mock('#src/api/client.ts', async (original) => ({
  ...(await original<object>()),
  createControlClient: () => cluster.client,
}));

/** Resets the fake cluster and returns a function that reads the captured standard output. */
function setUp(members = ['n1', 'n2']): { readonly client: ControlClient; readonly output: () => string } {
  Object.assign(cluster.state, { members, sent: [] });
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const output = (): string => write.mock.calls.map(([text]) => String(text)).join('');
  return { client: cluster.client as unknown as ControlClient, output };
}

describe('names', () => {
  test.each<[string, Partial<ServiceCommand> | { verb: 'online'; node: string }]>([
    ['start web n2', { verb: 'enable', service: 'service:web', node: 'n2' }],
    ['enable web', { verb: 'enable', service: 'service:web' }],
    ['repair web', { verb: 'convalesce', service: 'service:web' }],
    ['convalesce web', { verb: 'convalesce', service: 'service:web' }],
    ['unstandby n2', { verb: 'online', node: 'n2' }],
    ['migrate vm:db n2', { verb: 'migrate', service: 'vm:db', node: 'n2' }],
    ['move vm:db n2', { verb: 'migrate', service: 'vm:db', node: 'n2' }],
    ['move db', { verb: 'migrate', service: 'vm:db', node: 'n2' }],
    ['move web n2', { verb: 'relocate', service: 'service:web', node: 'n2' }],
    ['move web', { verb: 'relocate', service: 'service:web' }],
  ])('picket %s', async (line, request) => {
    setUp();
    await createProgram().program.parseAsync([...line.split(' '), '--json'], { from: 'user' });
    expect(cluster.state.sent).toEqual([{ ...request, who: expect.any(String) }]);
  });

  test.each([
    [['n1'], 'no other node is online'],
    [['n1', 'n2', 'n3'], 'picket move vm:db NODE'],
  ])('move does not guess the target of a guest with members %j', async (members, message) => {
    const { client } = setUp(members);
    await expect(moveCommand(client, 'db', undefined, { quiet: true })).rejects.toThrow(message);
    expect(cluster.state.sent).toEqual([]);
  });

  test('service list shows the state and node of each service', async () => {
    const { client, output } = setUp();
    await serviceListCommand(client, {});
    expect(output()).toMatch(/^service:web +started \(frozen\) +n1$/m);
    expect(output()).toMatch(/^service:mail +disabled +-$/m);
  });
});

describe('help', () => {
  const commands = commandFacts();
  const named = commands.slice(1);

  test('lists every command under a task', () => {
    expect(named.filter(({ task }) => task === '')).toEqual([]);
    const help = createProgram().program.helpInformation();
    expect(help).toMatch(/^Get started:\n {2}demo .*^Control services and guests:\n {2}enable\|start /ms);
    expect(help).not.toMatch(/^Commands:/m);
  });

  test('has an example for every command', () => {
    const lacking = named.filter(
      ({ name, examples }) => !examples.some((line) => line.startsWith(`picket ${name}`)),
    );
    expect(lacking.map(({ name }) => name)).toEqual([]);
  });

  test('shows that migrate requires a guest and a node', () => {
    expect(named.find(({ name }) => name === 'migrate')).toMatchObject({
      usage: 'picket migrate [options] <service> <node>',
      examples: ['picket migrate vm:web0 node2'],
    });
  });

  test('is reflected in the man pages, the completion and the reference', () => {
    const pages = picketPages(commands, VERSION);
    expect(pages[0]?.text).toContain('.SS Maintain nodes');
    expect(pages.map(({ file }) => file)).toEqual(
      expect.arrayContaining(['picket-start.1', 'picket-convalesce.1', 'picket-service-list.1']),
    );
    expect(bashCompletion(commands)).toContain("'online' | 'unstandby')");
    expect(referencePage(commands)).toMatch(/^## Maintain nodes\n\n### standby$/m);
    expect(referencePage(commands)).toContain('To keep it down, use `picket disable`.');
  });
});

describe('version', () => {
  test.each(['picket', 'picketd'])(
    '%s prints the version number, followed by the commit',
    async (program) => {
      const commit = (await commitOf('.')) === '' ? '' : ' \\(commit [0-9a-f]{8,}(, modified)?\\)';
      expect(await runCli(program, ['--version'])).toMatchObject({
        code: 0,
        stdout: expect.stringMatching(new RegExp(`^${VERSION}${commit}\n$`)),
      });
    },
  );

  test('the commit is taken only from the root of a clone', async () => {
    const root = mkdtempSync(`${tmpdir()}/picket-version-`);
    onTestFinished(() => rmSync(root, { recursive: true, force: true }));
    const git = (...args: readonly string[]): string =>
      execFileSync(
        'git',
        ['-C', root, '-c', 'user.name=test', '-c', 'user.email=test@example.org', ...args],
        {
          encoding: 'utf8',
          stdio: 'pipe',
        },
      ).trim();
    expect(await commitOf(root)).toBe('');
    git('init');
    writeFileSync(`${root}/file`, 'one');
    git('add', 'file');
    git('commit', '-m', 'first');
    const commit = git('rev-parse', '--short=8', 'HEAD');
    expect(await commitOf(root)).toBe(commit);
    writeFileSync(`${root}/file`, 'changed');
    expect(await commitOf(root)).toBe(`${commit}, modified`);
    mkdirSync(`${root}/unpacked`);
    expect(await commitOf(`${root}/unpacked`)).toBe('');
  });
});
