/** `picket init` on a terminal, for a peer that accepts only an alias in ~/.ssh/config. Later commands must use that login too. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { BMC_USER } from '#test/lab/bmc.ts';
import { PASSWORD } from '#test/lab/picket.ts';
import { openSsh } from '#test/lab/ssh.ts';
import { createSystemdHosts, type SystemdHosts, systemdMissing } from '#test/lab/systemd-hosts.ts';

const missing = await systemdMissing();

/** Answers each prompt of `picket init` with the next argument, and hangs up at a further prompt. */
const TYPIST = `import os, pty, re, sys
answers, seen = sys.argv[1:], b''
pid, terminal = pty.fork()
if pid == 0: os.execvp('picket', ['picket', 'init'])
while True:
    try: data = os.read(terminal, 4096)
    except OSError: break
    sys.stdout.buffer.write(data)
    seen += data
    if re.search(rb'[\\])]: (\\x1b\\[\\d+G)?$', seen):
        if not answers: sys.exit('a further question')
        os.write(terminal, answers.pop(0).encode() + b'\\r')
        seen = b''
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
`;

let hosts: SystemdHosts;
const run = (line: string): Promise<string> =>
  hosts.shell('n1', `${line} 2>&1 && echo exit 0 || echo exit $?`, { timeout: 150_000 });
const pointAliasAt = (node: string): Promise<unknown> =>
  hosts.write(
    'n1',
    '/root/.ssh/config',
    `Host peer\nHostName ${hosts.lab.address(node, 'lan0')}\nIdentityFile /root/.ssh/other\n`,
    0o600,
  );

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createSystemdHosts();
  await openSsh(hosts);
  await hosts.shell('n1', 'mv /root/.ssh/id_ed25519 /root/.ssh/other');
  await pointAliasAt('n2');
  await hosts.write('n1', '/root/typist.py', TYPIST);
});
afterAll(async () => hosts?.lab.destroy());

test.skipIf(missing !== undefined)('six answers create a running cluster', async () => {
  const bmcs = hosts.lab.nodes.map((node) => hosts.lab.bmcAddress(node)).join(' ');
  const output = await run(`python3 /root/typist.py peer '' '${bmcs}' ${BMC_USER} '${PASSWORD}' ''`);
  expect(output).toMatch(/Picket is running on n1 and n2.*exit 0/s);
  expect(output).not.toContain(PASSWORD);
});

test.skipIf(missing !== undefined)(
  'the setup and storage commands log in through the same alias',
  async () => {
    expect(await run(`ssh -o BatchMode=yes ${hosts.lab.address('n2', 'lan0')} true`)).toContain('exit 255');
    expect(await run('picket init')).toContain('n2: all files are already present');
    // The command inspects the hosts only after it has logged in to all of them. These hosts run no libvirt.
    expect(await run('picket disk init /dev/none --dry-run')).toContain('virsh list failed');
  },
);

test.skipIf(missing !== undefined)('the alias is refused once it leads to another host', async () => {
  await pointAliasAt('n1');
  expect(await run('picket disk init /dev/none --dry-run')).toContain('cannot log in to n2 as root');
  expect(await run('picket init')).toContain('not copied to n2');
});
