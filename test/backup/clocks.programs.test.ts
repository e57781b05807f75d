/** Backups that a wrong clock has dated, in both stores. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { openBackup, openStore } from '#src/admin/backup/open.ts';
import { readRoster } from '#src/admin/backup/recovery/roster.ts';
import { backUp, exportDisk, OWN, scratchDirectory, writeDisk } from './fixtures.ts';
import { createRepository, PASSWORD } from './restic-repository.ts';

const MIB = 2 ** 20;

test.each(['directory', 'restic'])(
  '%s: a backup from the future is not restored as the latest',
  async (kind) => {
    const directory = scratchDirectory();
    vi.stubEnv('RESTIC_PASSWORD', PASSWORD);
    vi.stubEnv('RESTIC_CACHE_DIR', scratchDirectory());
    onTestFinished(() => void vi.unstubAllEnvs());
    const target = kind === 'restic' ? `restic:${createRepository(directory)}` : directory;
    const latest = `${target}${kind === 'restic' ? '#' : '/'}web0`;
    const store = openStore(target);
    const disk = await exportDisk(writeDisk(`${scratchDirectory()}/vda`, MIB, MIB));
    const times = ['2099-01-01T02:00:00.000Z', '2025-01-02T02:00:00.000Z'];
    onTestFinished(() => void vi.useRealTimers());
    for (const time of times) {
      vi.setSystemTime(time);
      await backUp(store, [disk], { ...OWN, time });
    }

    const message = await openBackup(latest).then(() => '', String);
    const choices = /because (\S+) is dated in the future.*: (\S+)$/.exec(message)?.slice(1) ?? [];
    const opened = await Promise.all(choices.map((source) => openBackup(source)));
    expect(opened.map(({ manifest }) => manifest.time)).toEqual(times);
    expect((await readRoster(store, undefined)).guests.get('web0')).toContain('is dated in the future');
  },
);
