/** Runs programs that edit, compare or print whole documents. The asynchronous functions reject with HostError. */
import { spawnSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { HostError } from '#src/base/ports.ts';
import { hostError } from './host-error.ts';

const DEFAULT_EDITOR = '"$(command -v editor || command -v nano || echo vi)"';
const OUTPUT_TIMEOUT_MS = 60_000;

/** `editor` is a shell command, as in $EDITOR. With `sparesOutput`, it writes to standard error instead. */
export async function runEditor(
  editor: string | undefined,
  path: string,
  sparesOutput: boolean,
): Promise<void> {
  const { status, signal } = spawnSync('/bin/sh', ['-c', `${editor ?? DEFAULT_EDITOR} "$1"`, 'sh', path], {
    stdio: [0, sparesOutput ? 2 : 1, 2],
  });
  if (status === 0) return;
  const how = signal ?? `exit code ${status}`;
  throw new HostError(
    'EIO',
    `the editor failed (${how}), so nothing was applied. To use another one, set VISUAL`,
  );
}

/** Returns up to `limit` bytes of a program's output, or the reason why it failed. */
export function outputOf(
  program: string,
  args: readonly string[],
  limit: number,
): { readonly stdout: string; readonly failure: string | undefined } {
  const { stdout, stderr, status, error } = spawnSync(program, args, {
    env: { ...process.env, PATH: `${process.env['PATH'] ?? '/usr/bin:/bin'}:/usr/sbin:/sbin` },
    encoding: 'utf8',
    maxBuffer: limit,
    timeout: OUTPUT_TIMEOUT_MS,
  });
  if (status === 0) return { stdout, failure: undefined };
  return { stdout: '', failure: error?.message ?? (stderr.trim().split('\n')[0] || `exit code ${status}`) };
}

/** Returns a unified diff without its file names. */
export async function compareTexts(before: string, after: string): Promise<readonly string[]> {
  const { stdout } = await runOnTexts('diff', ['-U1'], { before, after });
  return stdout.split(/\r?\n/).slice(2, -1);
}

/** Combines two changes of `base`, and marks the conflicts in the result. */
export async function mergeTexts(
  yours: string,
  base: string,
  active: string,
): Promise<{ readonly text: string; readonly hasConflicts: boolean }> {
  const { stdout, status } = await runOnTexts('diff3', ['-m', '-E'], { yours, base, active });
  return { text: stdout, hasConflicts: status === 1 };
}

async function runOnTexts(
  program: string,
  options: readonly string[],
  texts: Readonly<Record<string, string>>,
): Promise<{ readonly stdout: string; readonly status: number }> {
  const failed = (error: Error): never => {
    throw hostError(error, `write to ${tmpdir()}`);
  };
  const cwd = await mkdtemp(`${tmpdir()}/picket-`).catch(failed);
  try {
    for (const [name, text] of Object.entries(texts)) await writeFile(`${cwd}/${name}`, text).catch(failed);
    const args = [...options, ...Object.keys(texts)];
    const { stdout, stderr, status, error } = spawnSync(program, args, {
      cwd,
      encoding: 'utf8',
      maxBuffer: Infinity,
    });
    if (status === 0 || status === 1) return { stdout, status };
    throw new HostError(
      'EIO',
      `${program} failed: ${error?.message ?? stderr.trim()}. Check that diffutils is installed`,
    );
  } finally {
    await rm(cwd, { recursive: true, force: true });
  }
}
