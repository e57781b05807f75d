/** Questions at a real terminal: proposals, passwords that nobody sees, several lines at once, Ctrl-C. */
import { spawn } from 'node:child_process';
import { expect, test } from 'vitest';
import type { Ran } from './run-cli.ts';

/** Runs lines of TypeScript with `asker` at a terminal where somebody types `typed` as soon as the first question is there. */
function atTerminal(lines: string, typed: string): Promise<Omit<Ran, 'stderr'>> {
  const program = `import { terminalAsker, agrees } from '#src/apps/cli/setup/ask.ts';
    import { run } from '#src/apps/cli/run.ts';
    const asker = terminalAsker();
    await run('picket', async () => { ${lines}; return 0; });`;
  const words = `${process.execPath} --input-type=module-typescript -e "$PROGRAM"`;
  const child = spawn('/usr/bin/script', ['-qec', words, '/dev/null'], {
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

test('lines that come at once are answers one after the other, and Enter takes the proposal', async () => {
  const lines = `const all = [await asker.ask('One'), await asker.ask('Two', 'second'), await agrees(asker, 'Three', false)];
    console.log(JSON.stringify(all))`;
  const { code, stdout } = await atTerminal(lines, ' first \n\nperhaps\ny\n');
  expect(stdout).toContain('["first","second",true]');
  expect(stdout).toContain('Two [second]: ');
  expect(stdout).toContain('y or n, not "perhaps"');
  expect(code).toBe(0);
});

test('a password is read, with its blanks, and not shown', async () => {
  const lines = `const secret = await asker.secret('Password'); console.log(secret.length, await asker.ask('Then'))`;
  const { stdout } = await atTerminal(lines, ' s3cret \nseen\n');
  expect(stdout).not.toContain('s3cret');
  expect(stdout).toContain('8 seen');
});

test.each(['\x03', '\x04'])('%j ends the command, and says that nothing was changed', async (key) => {
  const { code, stdout } = await atTerminal(`await asker.ask('One'); console.log('went on')`, key);
  expect(stdout).toContain('picket: nothing was changed');
  expect(stdout).not.toContain('went on');
  expect(code).toBe(130);
});
