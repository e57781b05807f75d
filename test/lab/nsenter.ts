/** The arguments of `nsenter` that run a command on the host whose init process has this PID. */
export function nsenterArguments(init: number | string, command: readonly string[]): string[] {
  // systemd briefly stops all processes during a shutdown. nsenter would stop with its child and never reap it, so the host
  // could not power off. `timeout` without a limit is a parent that does not stop, and that passes on the exit status.
  const parent = ['--no-fork', '--', '/usr/bin/timeout', '--foreground', '0'];
  return ['-t', String(init), '--mount', '--uts', '--ipc', '--net', '--pid', ...parent, ...command];
}
