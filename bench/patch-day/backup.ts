/** Measures what the backup after a restart, migration or failover stores, when 2 % of a guest's files were upgraded. */
import { globSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { createDice } from '#src/sim/random.ts';
import { must } from '#test/lab/run.ts';
import type { SystemdHosts } from '#test/lab/systemd-hosts.ts';
import { progress } from '../lib/stats.ts';

export interface BackupAfter {
  readonly event: string;
  readonly continuesChain: boolean;
  /** The blocks of 4 KiB that differ, including the journal. Like the next two, this is relative to the full backup. */
  readonly changedPercent: number;
  readonly storedPercent: number;
  readonly resticPercent: number;
  readonly fullMs: number;
  readonly ms: number;
}

const SLOW = { timeout: 3_600_000 };
const FILLED_PART = 0.5;
const UPGRADED_PART = 0.02;
const BLOCK = 4096;

/**
 * `image` is the guest's only disk, which is formatted. The guest must not write to it, and must be running on n1.
 * Each of the `events` returns the guest's node.
 */
export async function measureBackups(
  hosts: SystemdHosts,
  guest: string,
  image: string,
  events: Readonly<Record<string, () => Promise<string>>>,
): Promise<readonly BackupAfter[]> {
  const home = `${hosts.lab.shared}/patch-day`;
  const [directory, repository, mount] = [`${home}/directory`, `${home}/restic`, `${home}/mount`];
  for (const path of [directory, mount]) mkdirSync(path, { recursive: true });
  writeFileSync(`${home}/password`, 'bench', { mode: 0o600 });
  const environment = `export RESTIC_PASSWORD_FILE=${home}/password`;
  const sizeOf = async (path: string): Promise<number> =>
    Number.parseInt(await must(['du', '-sb', path]), 10);

  async function backUp(node: string, path: string, to: string) {
    // A real chain is not in the page cache.
    await must(
      [
        'sh',
        '-c',
        `sync -f ${path}; find ${path} -name '*.qcow2' -exec dd if={} iflag=nocache count=0 status=none ';'`,
      ],
      SLOW,
    );
    const [before, begin] = [await sizeOf(path), performance.now()];
    const output = await hosts.shell(
      node,
      `${environment}; picket guest backup ${guest} --json --to ${to}`,
      SLOW,
    );
    const ms = Math.round(performance.now() - begin);
    const [{ source, parent }] = JSON.parse(output).guests;
    return { ms, source, parent, stored: (await sizeOf(path)) - before };
  }
  const toDirectory = (node: string) => backUp(node, directory, `${directory} --incremental 100`);
  const toRestic = (node: string) => backUp(node, repository, `restic:${repository}`);

  async function mounted(work: () => unknown): Promise<void> {
    await must(['mount', '-o', 'loop', image, mount]);
    try {
      await work();
    } finally {
      await must(['sh', '-ec', `umount ${mount}; sync ${image}`], SLOW);
    }
  }

  // /usr/share has more small files than the default number of inodes allows.
  await must(['mkfs.ext4', '-qF', '-i', '4096', '-E', 'lazy_itable_init=0,lazy_journal_init=0', image], SLOW);
  // The archive is cut off, so tar fails.
  const fill = `tar -C /usr -c share bin lib | head -c ${Math.round(FILLED_PART * statSync(image).size)} | tar -C ${mount} -x || true`;
  await mounted(() => must(['sh', '-c', fill], SLOW));
  await hosts.shell('n1', `${environment}; restic init --quiet --repo ${repository}`, SLOW);
  const [full, fullRestic] = [await toDirectory('n1'), await toRestic('n1')];

  const results: BackupAfter[] = [];
  let previous = full;
  for (const [event, cause] of Object.entries(events)) {
    await must(['cp', '--sparse=always', image, `${home}/before`], SLOW);
    await mounted(() => upgrade(mount, UPGRADED_PART * full.stored, results.length + 1));
    const changed = await differingBytes(image, `${home}/before`);
    const node = await cause();
    const next = await toDirectory(node);
    await must(['qemu-img', 'compare', '-U', '-F', 'raw', `${next.source}/vda.qcow2`, image], SLOW);
    results.push({
      event,
      continuesChain: next.parent === previous.source,
      changedPercent: (100 * changed) / full.stored,
      storedPercent: (100 * next.stored) / full.stored,
      resticPercent: (100 * (await toRestic(node)).stored) / fullRestic.stored,
      fullMs: full.ms,
      ms: next.ms,
    });
    progress(JSON.stringify(results.at(-1)));
    previous = next;
  }
  return results;
}

/** Replaces the files of random directories as dpkg does, by writing a new file and renaming it. */
function upgrade(root: string, bytes: number, seed: number): void {
  const files = globSync(`${root}/**`, { withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => `${parentPath}/${name}`);
  const dice = createDice(seed);
  const directories = [...Map.groupBy(files.toSorted(), (file) => dirname(file)).values()]
    .map((members) => ({ members, rank: dice.below(2 ** 30) }))
    .sort((a, b) => a.rank - b.rank);
  let remaining = bytes;
  for (const file of directories.flatMap(({ members }) => members)) {
    const size = BLOCK * Math.ceil(statSync(file).size / BLOCK);
    if (size > remaining) continue;
    remaining -= size;
    writeFileSync(`${file}.new`, readFileSync(file).reverse());
    renameSync(`${file}.new`, file);
  }
}

async function differingBytes(first: string, second: string): Promise<number> {
  await using one = await open(first);
  await using other = await open(second);
  const [a, b] = [Buffer.alloc(1024 * BLOCK), Buffer.alloc(1024 * BLOCK)];
  for (let count = 0; ;) {
    const [{ bytesRead }] = await Promise.all([one.read(a), other.read(b)]);
    if (bytesRead === 0) return count;
    for (let at = 0; at < bytesRead; at += BLOCK)
      if (a.compare(b, at, at + BLOCK, at, at + BLOCK) !== 0) count += BLOCK;
  }
}
