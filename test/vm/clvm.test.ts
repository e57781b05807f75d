/** A guest whose disk is a volume in a shared volume group, with GFS2 on another volume. */
import { expect, test } from 'vitest';
import { WAIT_MS } from './cluster.ts';
import type { DrbdGuest } from './drbd-guest.ts';
import { defineSharedScenarios } from './shared-scenarios.ts';

const MIB = 1024 ** 2;

/** Follows "Grow shared storage" in docs/shared-storage.md. */
function defineGrowth(guest: () => DrbdGuest): void {
  const shell = (node: string, script: string): Promise<string> =>
    guest().lab.must(node, ['sh', '-c', script], { timeout: WAIT_MS });
  const deviceSize = async (node: string, volume: string): Promise<number> =>
    Number(await shell(node, `blockdev --getsize64 /dev/vg1/${volume}`));
  const fileSystemSize = async (node: string): Promise<number> =>
    Number(await shell(node, 'df --block-size=1 --output=size /images | tail -1'));

  /** The lab has other findings, so the exit code of doctor is ignored. */
  async function sizeFindings(): Promise<readonly object[]> {
    const { findings } = JSON.parse(await shell('n1', 'picket doctor --json || true')) as {
      readonly findings: readonly { readonly code: string }[];
    };
    return findings.filter(({ code }) => code === 'volume.size-differs');
  }

  test('GFS2 grows: doctor reports the host with the old size until its volume is refreshed', async () => {
    const before = await fileSystemSize('n1');
    await shell('n1', 'lvextend --lockopt norefresh --size +48M vg1/images');
    const command = 'lvchange --refresh vg1/images';
    expect(await sizeFindings()).toMatchObject([{ severity: 'error', nodes: ['n2'], command }]);
    await shell('n2', command);
    expect(await sizeFindings()).toEqual([]);
    await shell('n1', 'gfs2_grow /images');
    for (const node of guest().lab.nodes) {
      expect(await deviceSize(node, 'images')).toBe(176 * MIB);
      // A host updates its totals only every 30 s, unless it is asked to.
      await shell(node, 'echo 1 >/sys/fs/gfs2/vm:images/statfs_sync');
      expect(await fileSystemSize(node)).toBeGreaterThan(before + 40 * MIB);
    }
    // The allocation is larger than the old file system, so it reaches the added space.
    await shell('n2', `fallocate --length ${before} /images/large && sync /images/large`);
    expect(Number(await shell('n1', 'stat --format=%s /images/large'))).toBe(before);
    await shell('n1', 'rm /images/large');
  });

  test("the guest's volume grows after a migration, and the guest migrates back with the new size", async () => {
    const starts = await guest().starts();
    await guest().migrate('n2');
    await shell('n2', 'picket freeze web0');
    await shell('n2', 'lvextend --lockopt shupdate,norefresh --size 72M vg1/web0');
    await shell('n2', 'virsh blockresize web0 /dev/vg1/web0 72M');
    await shell('n2', 'picket thaw web0');
    await guest().migrate('n1');
    await guest().ticks();
    expect(await deviceSize('n1', 'web0')).toBe(72 * MIB);
    expect(await guest().starts()).toBe(starts);
  });
}

defineSharedScenarios('clvm', ['power loss', 'daemons'], defineGrowth);
