/** Runs the real executables as another user, which requires root. */
import { chmodSync, symlinkSync } from 'node:fs';
import { expect, test } from 'vitest';
import { serve, tempDirectory } from '#test/api/serve.ts';
import { runCli } from './run-cli.ts';

test.runIf(process.getuid?.() === 0)(
  'an unprivileged user can read the status, and a denied command explains how to get access',
  async () => {
    const write = await serve();
    const read = await serve({ access: 'read', cluster: write.cluster });
    const directory = await tempDirectory();
    for (const each of [write.directory, read.directory, directory]) chmodSync(each, 0o755);
    symlinkSync(write.socketPath, `${directory}/control.sock`);
    symlinkSync(read.socketPath, `${directory}/status.sock`);
    const user = { socket: `${directory}/control.sock`, uid: 65534 };
    const check = await runCli('picket', ['status'], user);
    expect(check).toMatchObject({ code: 0, stderr: '' });
    const command = await runCli('picket', ['disable', 'web'], user);
    expect(command.code).toBe(1);
    expect(command.stderr).toContain('run as root or join the group picket');
    const old = await runCli('clusvcadm', ['-d', 'web'], user);
    expect(old).toMatchObject({
      code: 238,
      stdout: 'Local machine disabling service:web...Permissing denied\n',
    });
    expect(write.cluster.received).toEqual([]);
  },
);
