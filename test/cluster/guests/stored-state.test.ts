/** The backup of a stopped guest never receives a state from which the guest would not be started. */
import { mkdtemp, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { storedState } from '#src/cluster/guests/stored-state.ts';
import { guestKey, type Part } from '#src/cluster/ledger/guest-records.ts';
import { createCommands } from '#src/host/commands.ts';

const DEFINITION = '<domain><name>g</name></domain>';

/** An undefined text is recorded in the ledger, but no member has it. */
function stateOf(texts: Partial<Record<Part, string | undefined>>, unrecorded?: string) {
  const parts = Object.keys(texts) as readonly Part[];
  const deps = {
    ledger: () => new Map(parts.map((part) => [guestKey('g', part), { value: { digest: part, by: 'n2' } }])),
    store: { obtain: async (part: Part) => texts[part] },
    peers: { collect: async () => unrecorded },
    synchronizer: { sync: async () => ({ problems: [] }) },
    ports: { commands: createCommands() },
  };
  return storedState(deps as unknown as Parameters<typeof storedState>[0], 'g');
}

test('refuses a state that is missing, or older than that of a node', async () => {
  expect((await stateOf({})).message).toContain('no definition');
  expect((await stateOf({ definition: DEFINITION, firmware: undefined })).message).toContain('only n2 has');
  expect(await stateOf({ definition: DEFINITION }, 'n2 is ahead')).toMatchObject({ ok: false });
});

test('refuses a disk once it has an overlay that the cluster has not recorded', async () => {
  const directory = await mkdtemp(`${tmpdir()}/picket-state-`);
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeFile(`${directory}/base`, '');
  await utimes(`${directory}/base`, 1, 1);
  const disk = `<disk type='file' device='disk'><source file='${directory}/base'/><target dev='vda'/></disk>`;
  const texts = {
    definition: DEFINITION.replace('</name>', `</name><devices>${disk}</devices>`),
    firmware: 'x',
  };
  expect(await stateOf(texts)).toEqual({ ok: true, message: '', ...texts });
  await writeFile(`${directory}/overlay`, 'QFI\0base\0');
  expect((await stateOf(texts)).message).toContain('overlay has newer data');
});
