/**
 * `npm test`: installs what the tests need of Debian, then form, types, lint, dead code and all tests.
 *
 * Arguments are passed on to vitest. The exit code is 0 only if every step passed; the last line printed is always
 * `N passed, M failed`, where a failed step counts as one failure. The simulator's tests, which know no real time, run beside
 * the others on what these leave of the processors. A file that only missed deadlines is rerun alone (again.ts), and the line
 * before the last counts the reruns.
 */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { type Again, readAgain } from './again.ts';
import { installPackages } from './packages.ts';

/** Real BMCs, fence agents and resource agents, and the network tools that the laboratory is built with. */
const PACKAGES = [
  ...['openipmi', 'ipmitool', 'fence-agents', 'resource-agents'],
  // What other agents call (gnutls-cli, snmpget, ssh), and what answers them in the tests.
  ...['gnutls-bin', 'openssl', 'snmp', 'snmpd', 'openssh-client', 'openssh-server'],
  ...['iproute2', 'iputils-ping', 'nftables', 'procps', 'libxml2-utils', 'systemd'],
  // Hosts with guests. Not libvirt-daemon-system: its services are not for this machine.
  ...['libvirt-daemon', 'libvirt-daemon-driver-qemu', 'libvirt-clients', 'qemu-system-x86', 'binutils'],
  // Guests with snapshots, a TPM and UEFI.
  ...['qemu-utils', 'swtpm', 'swtpm-tools', 'ovmf'],
  // What the resource agents call that are tried for real.
  ...['e2fsprogs', 'kmod', 'psmisc', 'apache2-bin', 'wget', 'nfs-kernel-server'],
  // Packages are made with these; man pages and completion are tried in them.
  ...['rpm', 'groff-base', 'bash-completion', 'fish', 'zsh'],
];
const COUNTS = /^(\d+) passed, (\d+) failed(.*)$/;

interface Step {
  readonly name: string;
  readonly command: readonly [string, ...string[]];
}

const STEPS: readonly Step[] = [
  { name: 'form (biome)', command: ['biome', 'check', '--error-on-warnings'] },
  { name: 'types (tsc)', command: ['tsc', '--noEmit', '-p', '.'] },
  { name: 'types of the web page (tsc)', command: ['tsc', '--noEmit', '-p', 'src/apps/web/page'] },
  { name: 'types of its browser tests (tsc)', command: ['tsc', '--noEmit', '-p', 'test/vm/browser'] },
  { name: 'promises (oxlint)', command: ['oxlint', '--type-aware', 'src', 'test', 'bench', 'tools'] },
  { name: 'dead code (knip)', command: ['knip', '--no-progress'] },
];

interface Result {
  readonly ok: boolean;
  readonly output: string;
}

const env = {
  ...process.env,
  // The tests start Node.js some thousand times.
  NODE_COMPILE_CACHE: join(process.cwd(), 'node_modules/.cache/picket'),
  // Else bash takes Node's pipes for those of a remote shell, and reads the user's .bashrc before each command.
  SHLVL: '2',
  PATH: `${join(process.cwd(), 'node_modules/.bin')}:${process.env['PATH'] ?? ''}`,
};

/** Lines of vitest, but for its last count: there is one for all. */
function print(text: string): void {
  const lines = text.split(/(?<=\n)/);
  process.stdout.write(lines.filter((line) => !COUNTS.test(line.trimEnd())).join(''));
}

/** Resolves with the output when the command ended; `show` passes it on line by line, but for the last count. */
function run([file, ...args]: Step['command'], show: boolean): Promise<Result> {
  return new Promise((resolve) => {
    const child = spawn(file, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    let shown = 0;
    const pass = (piece: Buffer): void => {
      output += piece.toString();
      const end = output.lastIndexOf('\n') + 1;
      if (!show || end === shown) return;
      print(output.slice(shown, end));
      shown = end;
    };
    child.stdout.on('data', pass);
    child.stderr.on('data', pass);
    child.on('error', (error) => resolve({ ok: false, output: `${output}\n${error.message}\n` }));
    child.on('close', (code) => resolve({ ok: code === 0, output }));
  });
}

installPackages(PACKAGES);
let failed = 0;
for (const step of STEPS) {
  const { ok, output } = await run(step.command, false);
  console.log(`${ok ? 'ok    ' : 'FAILED'} ${step.name}`);
  if (ok) continue;
  failed += 1;
  process.stdout.write(output);
}

interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly rest: string;
  readonly again: readonly Again[];
}

function countsOf({ ok, output }: Result): Counts {
  const counts = output.trimEnd().split('\n').at(-1)?.match(COUNTS);
  const failedTests = Number(counts?.[2] ?? 0);
  return {
    passed: Number(counts?.[1] ?? 0),
    // vitest may also fail without a failed test: no test found, or a crash.
    failed: !ok && failedTests === 0 ? 1 : failedTests,
    rest: counts?.[3] ?? '',
    again: readAgain(output),
  };
}

async function vitest(...args: readonly string[]): Promise<Counts> {
  return countsOf(await run(['vitest', 'run', ...args], true));
}

async function playAll(): Promise<Counts> {
  const behind = run(['nice', '-n', '19', 'vitest', 'run', '--project', 'simulated'], false);
  const real = await vitest('--project', 'parts', '--project', 'whole');
  const result = await behind;
  print(result.output);
  const simulated = countsOf(result);
  return {
    passed: real.passed + simulated.passed,
    failed: real.failed + simulated.failed,
    rest: real.rest + simulated.rest,
    again: [...real.again, ...simulated.again],
  };
}

/** More than a busy machine explains. */
const MOST_AGAIN = 8;

/** Reruns each file that only missed deadlines, alone. In the result, `again` lists the files that were rerun. */
async function playAgain(first: Counts): Promise<Counts> {
  let { passed, failed } = first;
  if (first.again.length > MOST_AGAIN) return { ...first, again: [] };
  for (const { file, ...before } of first.again) {
    console.log(`\n${file} missed a deadline (see above); rerunning it alone`);
    const alone = await vitest(file, '--maxWorkers=1');
    console.log(`${file} alone: ${alone.passed} passed, ${alone.failed} failed\n`);
    passed += alone.passed - before.passed;
    failed += alone.failed - before.failed;
  }
  return { ...first, passed, failed };
}

const args = process.argv.slice(2);
const tests = await playAgain(await (args.length === 0 ? playAll() : vitest(...args)));
failed += tests.failed;
process.exitCode = failed === 0 ? 0 : 1;
console.log(`Reruns after a missed deadline: ${tests.again.length}`);
console.log(`${tests.passed} passed, ${failed} failed${tests.rest}`);
