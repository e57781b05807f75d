/** Reboots the host on an operator's request, with systemctl under systemd and with `reboot` otherwise. */
import type { Commands, Millis } from '#src/host/ports.ts';
import { USUAL_PATH } from './usual-path.ts';

/** Both programs only initiate the reboot and then return. */
const REBOOT_MS: Millis = 60_000;

/** Resolves with undefined if the reboot has begun, and otherwise with a one-line reason. */
export async function rebootHost(
  commands: Pick<Commands, 'run'>,
  env: Readonly<Record<string, string | undefined>>,
): Promise<string | undefined> {
  const bySystemd = (env['PICKET_UNIT'] ?? '') !== '';
  const [file, args] = bySystemd ? (['systemctl', ['reboot']] as const) : (['reboot', []] as const);
  const outcome = await commands.run({
    file,
    args,
    env: { PATH: env['PATH'] ?? USUAL_PATH, LC_ALL: 'C' },
    timeout: REBOOT_MS,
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
      return `"${command}" timed out after ${REBOOT_MS / 1000} s`;
    case 'signalled':
      return `"${command}" was killed by ${outcome.signal}`;
    case 'cancelled':
      return `"${command}" was canceled`;
  }
}
