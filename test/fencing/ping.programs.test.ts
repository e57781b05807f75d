/** The results of the real ping. Each call runs in a new network namespace that has only a loopback interface. */
import { expect, test } from 'vitest';
import type { Commands } from '#src/base/ports.ts';
import { pingOnce } from '#src/fencing/isolation.ts';
import { createCommands } from '#src/host/commands.ts';

test.runIf(process.getuid?.() === 0).each([
  ['a reply', 'ip link set lo up', 'answers'],
  ['no reply', 'ip link set lo up; sysctl -q net.ipv4.icmp_echo_ignore_all=1', 'silent'],
  ['no route', 'ip link set lo down', 'silent'],
])('%s', async (_, setup, expected) => {
  const real = createCommands();
  const run: Commands['run'] = (command) =>
    real.run({
      ...command,
      file: 'unshare',
      args: ['--net', 'sh', '-ec', `${setup}; exec "$0" "$@"`, command.file, ...command.args],
      timeout: 60_000,
    });
  expect(await pingOnce({ ...real, run }, '127.0.0.1')).toBe(expected);
});
