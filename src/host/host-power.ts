/** Reboots or powers off the host, with systemctl under systemd and with `reboot` or `poweroff` otherwise. */
import type { Commands, Millis } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';

/** These programs only initiate the shutdown and then return. */
const TIMEOUT_MS: Millis = 60_000;

/** Resolves with undefined if the shutdown has begun, and otherwise with a one-line reason. */
export async function shutDownHost(
  verb: 'reboot' | 'poweroff',
  commands: Pick<Commands, 'run'>,
  env: Readonly<Record<string, string | undefined>>,
  bySystemd = (env['PICKET_UNIT'] ?? '') !== '',
): Promise<string | undefined> {
  const [file, args] = bySystemd ? (['systemctl', [verb]] as const) : ([verb, []] as const);
  const outcome = await commands.run({
    file,
    args,
    env: { PATH: env['PATH'] ?? USUAL_PATH, LC_ALL: 'C' },
    timeout: TIMEOUT_MS,
  });
  const command = [file, ...args].join(' ');
  switch (outcome.kind) {
    case 'exited': {
      const message = outcome.stderr.trim().split('\n').at(-1) ?? '';
      return outcome.code === 0
        ? undefined
        : `"${command}" failed: ${message === '' ? `exit code ${outcome.code}` : message}`;
    }
    case 'not-started':
      return `"${command}" could not be started: ${outcome.reason}`;
    case 'timed-out':
      return `"${command}" timed out after ${TIMEOUT_MS / 1000} s`;
    case 'signalled':
      return `"${command}" was killed by ${outcome.signal}`;
    case 'cancelled':
      return `"${command}" was canceled`;
  }
}
