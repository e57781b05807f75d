/** `picket guest backup` freezes a Linux guest through the real guest agent, and thaws it whatever happens. */
import { readdir, readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { addDisk } from '#test/lab/libvirt.ts';
import { must } from '#test/lab/run.ts';
import { installAgentGuest } from './agent-guest.ts';
import {
  backUp,
  diskOf,
  expectReleased,
  helperPids,
  holdingStep,
  lab,
  missing,
  shell,
  ticks,
  useHosts,
} from './hosts.ts';

const labTest = test.skipIf(missing);
const DEVICES = `<channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>
  <tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm>`;

useHosts({
  attributes: 'alive="agent" shutdown_timeout="1s"',
  elements: '<action name="status" depth="0" interval="1s"/>',
  async prepare(hosts, definition) {
    const { shared } = hosts;
    await installAgentGuest(shared);
    await must(['mke2fs', '-q', '-t', 'ext4', `${shared}/empty.raw`, '16M']);
    for (const name of ['db', 'data']) await addDisk(hosts, name, await readFile(`${shared}/empty.raw`));
    const options = 'console=ttyS0 quiet mitigations=off cryptomgr.notests no_timer_check';
    const boot = `<kernel>${shared}/vmlinux</kernel><initrd>${shared}/initrd</initrd><cmdline>${options}</cmdline>`;
    return definition
      .replace('>4</memory>', '>192</memory>')
      .replace('</os>', `${boot}</os>`)
      .replace('</devices>', `${DEVICES}</devices>`);
  },
});

const whileFrozen = (action: () => Promise<unknown>) =>
  holdingStep(
    'n1',
    'backup-begin',
    () => backUp('n2'),
    async () => {
      await expect(shell('n1', 'virsh domtime db')).rejects.toThrow('disabled');
      await action();
    },
  );

labTest('both file systems are clean, and have the writes that were only in memory', async () => {
  await expect.poll(() => shell('n1', 'virsh domtime db')).toContain('Time');
  const before = await ticks();
  const result = await backUp('n2');
  expect(result?.consistency).toBe('frozen');
  for (const disk of ['vda', 'vdb']) {
    await diskOf(result, disk);
    const copy = `${lab().shared}/copy.raw`;
    expect(await must(['dumpe2fs', '-h', copy])).not.toContain('needs_recovery');
    expect((await must(['debugfs', '-R', 'cat /counts', copy])).split('\n')).toContain(String(before));
  }
  expect(await readdir(result?.source ?? '')).toContain('tpm-tpm2_tpm2-00.permall');
  await expectReleased('n1');
});

labTest('a frozen guest is thawed after the processes on its node are killed', async () => {
  const result = await whileFrozen(async () => shell('n1', `kill -KILL ${await helperPids('n1')}`));
  expect(result?.ok).toBe(false);
  await expectReleased('n1');
});

labTest('a migration waits for the thaw, and the liveness check reports nothing', async () => {
  let migration: Promise<string> | undefined;
  const result = await whileFrozen(async () => {
    migration = shell('n1', 'picket migrate vm:db n2');
    await expect.poll(() => shell('n1', 'journalctl -u picket')).toContain('canceling the backup');
  });
  expect(result?.error).toContain('migrating to n2');
  await migration;
  await expectReleased('n2');
  expect(await shell('n1', 'picket events')).not.toContain('liveness check');
});

labTest('a stopped guest has its TPM state, even while the node that ran it last is down', async () => {
  await shell('n1', 'picket disable vm:db');
  const state = await shell('n2', 'base64 -w0 /var/lib/libvirt/swtpm/*/tpm2/tpm2-00.permall');
  await shell('n1', 'rm -rf /var/lib/libvirt/swtpm/*');
  await shell('n2', 'systemctl stop picket');
  const result = await backUp('n1');
  expect(result).toMatchObject({ ok: true, consistency: 'stopped' });
  expect(await readFile(`${result?.source}/tpm-tpm2_tpm2-00.permall`, 'base64')).toBe(state);
});
