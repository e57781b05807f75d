/** A Debian cloud image from `picket guest create` onward, as an SSH client sees it. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { BOOT_MS, type CloudHosts, createCloudHosts } from '#test/lab/cloud/hosts.ts';
import { FIRMWARES } from '#test/lab/cloud/image.ts';
import { peerOf } from '#test/lab/pair/pair.ts';
import { until } from '#test/lab/until.ts';
import { remote, remoteCommand, type SshPlace } from '#test/vm/ssh.ts';

const BOOT_ID = 'cat /proc/sys/kernel/random/boot_id';
/** This read bypasses the guest's page cache. */
const READ_WRITES = 'dd if=writes iflag=direct bs=1M status=none';

let hosts: CloudHosts;

beforeAll(async () => {
  hosts = await createCloudHosts();
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts.lastOutput());
});
afterAll(() => hosts?.lab.destroy());

/** Retries the login until the script succeeds, and resolves with its output. */
function logIn(guest: SshPlace, script: string): Promise<string> {
  let error = '';
  const attempt = async (): Promise<string | undefined> => {
    const { code, stdout, stderr } = await remote(guest, ['sh', '-ec', script]);
    error = stderr;
    return code === 0 ? stdout.trim() : undefined;
  };
  return until(`SSH login for: ${script}`, attempt, BOOT_MS, () => error, 1_000);
}

/** Opens one SSH session for the current test. The result runs a command that prints one line, and never reconnects. */
function openSession(guest: SshPlace): (command: string) => Promise<string> {
  const [file = '', ...args] = remoteCommand(guest, ['sh', '-e']);
  const ssh = spawn(file, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void ssh.kill());
  // A closed session is reported by the next read.
  ssh.stdin.on('error', () => {});
  const lines = createInterface(ssh.stdout)[Symbol.asyncIterator]();
  return async (command) => {
    ssh.stdin.write(`${command}\n`);
    const { done, value } = await lines.next();
    if (done) throw new Error(`the SSH session was closed during: ${command}`);
    return value;
  };
}

describe.each(FIRMWARES)('an image that boots only with %s', (name) => {
  let guest: SshPlace;
  const acknowledged: string[] = [];

  async function runningOn(): Promise<readonly string[]> {
    const { nodes } = hosts.lab;
    const lists = await Promise.all(nodes.map((node) => hosts.shell(node, 'virsh list --name')));
    return nodes.filter((_, index) => lists[index]?.split('\n').includes(name));
  }

  const started = () =>
    hosts.statusWhen('n1', `${name} started`, ({ services }) =>
      services.some(({ id, state }) => id === `vm:${name}` && state === 'started'),
    );

  beforeAll(async () => {
    guest = await hosts.createGuest(name).catch(async (error: unknown) => {
      console.error(await hosts.lastOutput());
      throw error;
    });
  });

  test('accepts the SSH key', async () => {
    const facts = await logIn(
      guest,
      'hostname; uname -r; [ -d /sys/firmware/efi ] && echo uefi || echo bios',
    );
    expect(facts.split('\n')).toEqual([name, expect.stringMatching(/-cloud-amd64$/), name]);
  });

  test('keeps an SSH session and its writes during a live migration', async () => {
    const session = openSession(guest);
    const write = async (): Promise<void> => {
      const count = acknowledged.length;
      acknowledged.push(await session(`echo ${count} >>writes; sync writes .; echo ${count}`));
    };
    await write();
    const [source = ''] = await runningOn();
    let isMigrating = true;
    const migration = hosts
      .shell('n1', `picket migrate ${name} ${peerOf(source)} 2>&1`, { timeout: BOOT_MS })
      .then(console.log)
      .finally(() => {
        isMigrating = false;
      });
    const writeThroughout = async (): Promise<void> => {
      while (isMigrating) await write();
      await write();
    };
    await Promise.all([migration, writeThroughout()]);
    expect(await runningOn()).toEqual([peerOf(source)]);
    expect((await session(`${READ_WRITES} | xargs`)).split(' ')).toEqual(acknowledged);
  });

  test('is restarted after a kernel panic, and has its writes', async () => {
    const session = openSession(guest);
    const boot = await session(BOOT_ID);
    // The files that cloud-init has just written must be on the disk too.
    acknowledged.push(await session('echo last >>writes; sync; echo last'));
    await session('echo c | sudo tee /proc/sysrq-trigger >/dev/null & echo');
    const writes = await logIn(guest, `[ $(${BOOT_ID}) != ${boot} ]; ${READ_WRITES}`);
    expect(writes.split('\n')).toEqual(acknowledged);
    await started();
    expect(await runningOn()).toHaveLength(1);
  });
});
