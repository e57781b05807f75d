/** The changes of a real file after which its guest is checked again. */
import { appendFile, chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { pathStates } from '#src/preflight/guests/path-states.ts';

test('the state follows the modes of an image and its directory, but not its growth', async () => {
  const directory = await mkdtemp(`${tmpdir()}/picket paths-`);
  onTestFinished(() => rm(directory, { recursive: true }));
  const image = `${directory}/web0.raw`;
  const ports = { commands: createCommands(), files: createFiles() };
  const state = async () => (await pathStates(ports, [image])).get(image);
  expect(await state()).toBe('missing');
  for (const [change, isDetected] of [
    [() => appendFile(image, 'a'), true],
    [() => appendFile(image, 'b'), false],
    [() => chmod(image, 0o400), true],
    [() => chmod(directory, 0o711), true],
  ] as const) {
    const before = await state();
    await change();
    expect((await state()) !== before).toBe(isDetected);
  }
});
