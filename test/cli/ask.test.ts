/** Prompts at a real terminal: defaults, hidden passwords, pasted lines and Ctrl-C. */
import { spawn } from 'node:child_process';
import { expect, test } from 'vitest';
import type { Ran } from './run-cli.ts';

/** Runs TypeScript `lines` with `asker` at a terminal, and enters `typed` when the first prompt appears. */
function atTerminal(lines: string, typed: string): Promise<Omit<Ran, 'stderr'>> {
  const program = `import { terminalAsker, agrees } from '#src/apps/cli/shared/ask.ts';
    import { run } from '#src/apps/cli/shared/run.ts';
    const asker = terminalAsker();
    await run('picket', async () => { ${lines}; return 0; });`;
  const args = `${process.execPath} --input-type=module-typescript -e "$PROGRAM"`;
  const child = spawn('/usr/bin/script', ['-qec', args, '/dev/null'], {
    env: { PATH: process.env['PATH'], TERM: 'dumb', PROGRAM: program },
    timeout: 60_000,
    killSignal: 'SIGKILL',
  });
  let stdout = '';
  child.stdout.on('data', (data) => {
    const isAsked = stdout.includes(': ');
    stdout += data;
    if (!isAsked && stdout.includes(': ')) child.stdin.write(typed);
  });
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code) => resolve({ code, stdout }));
  });
}

test('pasted lines answer consecutive prompts, and Enter accepts the default', async () => {
  const lines = `const all = [await asker.ask('One'), await asker.ask('Two', 'second'), await agrees(asker, 'Three', false)];
    console.log(JSON.stringify(all))`;
  const { code, stdout } = await atTerminal(lines, ' first \n\nperhaps\ny\n');
  expect(stdout).toContain('["first","second",true]');
  expect(stdout).toContain('Two [second]: ');
  expect(stdout).toContain('y or n, not "perhaps"');
  expect(code).toBe(0);
});

test('a password keeps its spaces and is not echoed', async () => {
  const lines = `const secret = await asker.secret('Password'); console.log(secret.length, await asker.ask('Then'))`;
  const { stdout } = await atTerminal(lines, ' s3cret \nseen\n');
  expect(stdout).not.toContain('s3cret');
  expect(stdout).toContain('8 seen');
});

test.each(['\x03', '\x04'])('%j aborts the command and reports that nothing was changed', async (key) => {
  const { code, stdout } = await atTerminal(`await asker.ask('One'); console.log('went on')`, key);
  expect(stdout).toContain('picket: canceled; nothing was changed');
  expect(stdout).not.toContain('went on');
  expect(code).toBe(130);
});
