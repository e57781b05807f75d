/** Command names and aliases, the groups in `picket --help`, and `--version`. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { ControlClient } from '#src/api/client.ts';
import { createProgram } from '#src/apps/cli/program.ts';
import { moveCommand } from '#src/apps/cli/services/command.ts';
import { serviceListCommand } from '#src/apps/cli/services/list.ts';
import { commitOf } from '#src/apps/cli/version.ts';
import { VERSION } from '#src/wire/version.ts';
import { serve } from '#test/api/serve.ts';
import { bashCompletion } from '../../tools/manual/bash.ts';
import { commandFacts } from '../../tools/manual/commands.ts';
import { picketPages } from '../../tools/manual/man.ts';
import { referencePage } from '../../tools/manual/reference.ts';
import { runCli } from './run-cli.ts';

/** A fake client for a cluster with the given members. It records commands and captures standard output. */
function setUp(members = ['n1', 'n2']): {
  readonly client: ControlClient;
  readonly sent: readonly object[];
  readonly output: () => string;
} {
  const sent: object[] = [];
  const services = [
    { id: 'service:web', state: 'started', owner: 'n1', frozen: true },
    { id: 'service:mail', state: 'disabled', owner: null, frozen: false },
    { id: 'service:shop', state: 'started', owner: 'n1', frozen: false, hasGuest: true },
    { id: 'vm:db', state: 'started', owner: 'n1', frozen: false },
  ];
  const client = {
    status: async () => ({
      services,
      conditions: [],
      nodes: members.map((name) => ({ name })),
      view: { members },
    }),
    service: async (command: object) => {
      sent.push(command);
      return { code: 'SUCCESS', message: 'done', owner: null };
    },
  };
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const output = (): string => write.mock.calls.map(([text]) => String(text)).join('');
  return { client: client as unknown as ControlClient, sent, output };
}

describe('names', () => {
  test.each([
    ['start web node2', { verb: 'enable', service: 'service:web', node: 'node2' }],
    ['repair web', { verb: 'convalesce', service: 'service:web' }],
    ['convalesce web', { verb: 'convalesce', service: 'service:web' }],
    ['unstandby node2', { verb: 'online', node: 'node2' }],
    ['move vm:db node2', { verb: 'migrate', service: 'vm:db', node: 'node2' }],
  ])('picket %s', async (line, request) => {
    const { socketPath, cluster } = await serve();
    cluster.outcome = () => ({ code: 'SUCCESS', message: 'done', owner: null });
    expect(await runCli('picket', line.split(' '), { socket: socketPath })).toMatchObject({ code: 0 });
    expect(cluster.received).toMatchObject([request]);
  });

  test('picket service list --json prints the services', async () => {
    const { socketPath } = await serve();
    const { stdout } = await runCli('picket', ['service', 'list', '--json'], { socket: socketPath });
    expect(JSON.parse(stdout)).toEqual({ services: expect.any(Array) });
  });

  test.each([
    ['db', undefined, { verb: 'migrate', service: 'vm:db', node: 'n2' }],
    ['shop', 'n2', { verb: 'migrate', service: 'service:shop', node: 'n2' }],
    ['web', 'n2', { verb: 'relocate', service: 'service:web', node: 'n2' }],
    ['web', undefined, { verb: 'relocate', service: 'service:web' }],
  ])('move %s to %s', async (name, node, request) => {
    const { client, sent } = setUp();
    await moveCommand(client, name, node, { quiet: true });
    expect(sent).toEqual([{ ...request, who: expect.any(String) }]);
  });

  test('move lets the coordinator choose among several targets', async () => {
    const { client, sent } = setUp(['n1', 'n2', 'n3']);
    await moveCommand(client, 'db', undefined, { quiet: true });
    expect(sent).toEqual([{ verb: 'migrate', service: 'vm:db', who: expect.any(String) }]);
  });

  test('move refuses a guest if no other node is online', async () => {
    const { client, sent } = setUp(['n1']);
    await expect(moveCommand(client, 'db', undefined, { quiet: true })).rejects.toThrow(
      'no other node is online',
    );
    expect(sent).toEqual([]);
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
    const help = createProgram().helpInformation();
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
      usage: 'picket migrate [options] <service> [node]',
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
    expect(referencePage(commands)).toContain('The service stays down even if all nodes restart.');
  });
});

describe('version', () => {
  test.each(['picket', 'picketd', 'picket-web', 'picket-witness'])(
    '%s prints the version number, followed by the commit',
    async (program) => {
      const commit = (await commitOf('.')) === '' ? '' : ' \\(commit [0-9a-f]{8,}(, modified)?\\)';
      expect(await runCli(program, ['--version'])).toMatchObject({
        code: 0,
        stdout: expect.stringMatching(new RegExp(`^${VERSION}${commit}\n$`)),
      });
    },
  );

  test('the commit is taken from the root of a clone or from a source archive', async () => {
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
    cpSync('.gitattributes', `${root}/.gitattributes`);
    writeFileSync(`${root}/.archived-commit`, '$Format:%ct %H$\n');
    git('add', '.');
    git('commit', '-m', 'first');
    const commit = git('rev-parse', '--short=8', 'HEAD');
    expect(await commitOf(root)).toBe(commit);
    writeFileSync(`${root}/file`, 'changed');
    expect(await commitOf(root)).toBe(`${commit}, modified`);
    mkdirSync(`${root}/unpacked`);
    expect(await commitOf(`${root}/unpacked`)).toBe('');
    git('archive', '--output=source.tar', 'HEAD');
    execFileSync('tar', ['-xf', `${root}/source.tar`, '-C', `${root}/unpacked`]);
    expect(await commitOf(`${root}/unpacked`)).toBe(commit);
  });
});
