/** Runs an interactive program on the caller's terminal. */
import { spawn, spawnSync } from 'node:child_process';
import type { Program } from '#src/base/ports.ts';
import { hostError } from './host-error.ts';

/**
 * Resolves with the program's error output if it fails, and otherwise with undefined. `cancel` kills the program. The
 * terminal's settings are restored in any case. Rejects with HostError if the program cannot be started.
 */
export async function runAttached(
  { file, args, env }: Program,
  cancel: AbortSignal,
): Promise<string | undefined> {
  const settings = spawnSync('stty', ['-g'], { stdio: [0, 'pipe', 'ignore'], encoding: 'utf8' });
  const child = spawn(file, args, { env, stdio: [0, 1, 'pipe'] });
  // `virsh console` ignores SIGTERM.
  cancel.addEventListener('abort', () => child.kill('SIGKILL'));
  let stderr = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  try {
    return await new Promise((resolve, reject) => {
      child.on('error', (error) => reject(hostError(error, `run ${file}`)));
      child.on('close', (code) => resolve(code === 0 ? undefined : stderr));
    });
  } finally {
    if (settings.status === 0)
      spawnSync('stty', [settings.stdout.trim()], { stdio: [0, 'ignore', 'ignore'] });
  }
}
