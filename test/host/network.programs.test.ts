/** The model of the network interfaces follows a real kernel, in a private network namespace. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

const PRELUDE = `
  import { execSync } from 'node:child_process';
  import { NO_LOG } from '#src/base/ports.ts';
  import { createClock } from '#src/host/clock.ts';
  import { createCommands } from '#src/host/commands.ts';
  import { createFiles } from '#src/host/files.ts';
  import { createHostNetwork } from '#src/host/network.ts';
  const sh = (line, input) => execSync(line, { input });
  sh('ip link add a0 up type veth peer name b0; ip link set b0 up; ip address add 10.99.0.1/24 dev a0');
  // Without the periodic reading, only an event can change the model.
  const real = createClock();
  const clock = { ...real, aligned: (period, fn) => real.aligned(period < 5_000 ? period : 600_000, fn) };
  const network = createHostNetwork({ clock, commands: createCommands(), files: createFiles(), log: NO_LOG });
  const until = (test) => new Promise((done) => (test() ? done() : network.onChange(() => test() && done())));
  network.start();
  await until(() => network.carrier('10.99.0.1'));`;

function run(program: string): string {
  const source = `${PRELUDE}; ${program}; process.exit(0);`;
  const args = ['--net', process.execPath, '--input-type=module', '-e', source];
  return execFileSync('unshare', args, { encoding: 'utf8', timeout: 60_000, stdio: 'pipe' }).trim();
}

test.runIf(canUnshare())('events report the carrier, the MTU and the addresses', () => {
  const program = `
    sh('ip link set b0 down; ip link set a0 mtu 1400');
    await until(() => network.carrier('10.99.0.1') === false && network.interfaceOf('10.99.0.1').mtu === 1400);
    sh('ip address add 10.99.0.2/24 dev a0');
    await until(() => network.interfaceOf('10.99.0.2'));
    sh('ip link del a0');
    await until(() => network.carrier('10.99.0.1') === undefined);
    process.stdout.write(network.current().map(({ name }) => name).join())`;
  expect(run(program)).not.toContain('a0');
});

test.runIf(canUnshare())('events resume after the ports of 300 guests have overflowed their queue', () => {
  const program = `
    const taps = Array.from({ length: 300 }, (_, n) => 'tuntap add t' + n + ' mode tap\\nlink set t' + n + ' master br0 up\\n');
    sh('ip -batch -', 'link add br0 up type bridge\\n' + taps.join(''));
    const ports = () => network.current().filter(({ kind, master }) => kind === 'tun' && master === 'br0').length;
    await until(() => ports() === 300);
    sh('ip link set t0 nomaster');
    await until(() => ports() < 300);
    process.stdout.write(String(ports()))`;
  expect(run(program)).toBe('299');
});

function canUnshare(): boolean {
  try {
    execFileSync('unshare', ['--net', 'ip', 'link'], {
      stdio: 'ignore',
    });
    return true;
  } catch {
    return false;
  }
}
