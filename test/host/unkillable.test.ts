/** Commands that hang in the kernel. Signals are suppressed here, so that an ordinary process cannot be killed either. */
import { readFile, writeFile } from 'node:fs/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createDrbd } from '#src/agents/drbd/drbd-tools.ts';
import { createCommands } from '#src/host/commands.ts';
import { tempDirectory } from '#test/api/serve.ts';

test('queries of a blocked DRBD leave only one process behind, and succeed again when it exits', async () => {
  const directory = await tempDirectory();
  const script = `#!/bin/sh\necho $$ >>${directory}/pids\n[ -e ${directory}/repaired ] || exec sleep 60\necho []`;
  await writeFile(`${directory}/drbdsetup`, script, { mode: 0o755 });
  const pids = async () => (await readFile(`${directory}/pids`, 'utf8')).trim().split('\n');
  const kill = process.kill.bind(process);
  const spy = vi.spyOn(process, 'kill').mockImplementation((pid) => kill(pid, 0));
  onTestFinished(() => spy.mockRestore());
  const commands = createCommands();
  let limit = 500;
  const drbd = createDrbd(
    { run: (command) => commands.run({ ...command, timeout: limit }) },
    `${directory}:/usr/bin:/bin`,
  );

  for (let round = 0; round < 3; round += 1) expect(await drbd.query()).toMatchObject({ silent: true });
  expect(await pids()).toHaveLength(1);

  limit = 30_000;
  const waiting = drbd.query();
  await writeFile(`${directory}/repaired`, '');
  kill(Number((await pids())[0]), 'SIGKILL');
  expect(await waiting).toEqual([]);
}, 60_000);
