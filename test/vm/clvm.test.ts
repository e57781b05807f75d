/** A guest whose disk is a volume in a shared volume group, with GFS2 on another volume. */
import { expect, test } from 'vitest';
import type { UsageRecord } from '#src/cluster/ledger/guest-records.ts';
import type { Finding } from '#src/conditions/findings.ts';
import type { DurableState } from '#src/membership/ledger-store.ts';
import { until } from '#test/lab/until.ts';
import { POLL_MS, WAIT_MS } from './cluster.ts';
import type { DrbdGuest } from './drbd-guest.ts';
import { defineSharedScenarios } from './shared-scenarios.ts';

const MIB = 1024 ** 2;
const REFRESH = 'lvchange --refresh vg1/images';

/** The findings of doctor before and after the refresh. */
const reported: (readonly object[])[] = [];
/** The identity of the guest's volume as each host has recorded it, or why there is none. */
const identities: unknown[] = [];

/** Follows "Grow shared storage" in docs/shared-storage.md. */
function defineGrowth(guest: () => DrbdGuest): void {
  const shell = (node: string, script: string): Promise<string> =>
    guest().lab.must(node, ['sh', '-c', script], { timeout: WAIT_MS });
  const deviceSize = async (node: string, volume: string): Promise<number> =>
    Number(await shell(node, `blockdev --getsize64 /dev/vg1/${volume}`));
  const fileSystemSize = async (node: string): Promise<number> =>
    Number(await shell(node, 'df --block-size=1 --output=size /images | tail -1'));

  /** The lab has other findings, so the exit code of doctor is ignored. A slow host may need several attempts. */
  async function sizeFindings(attempts = 3): Promise<readonly object[]> {
    const output = await shell('n1', 'picket doctor --json || true');
    const { findings } = JSON.parse(output) as { readonly findings: readonly Finding[] };
    console.log(findings.map(({ code, nodes, text }) => `${code} [${nodes.join()}] ${text}`).join('\n'));
    const sizes = findings.filter(({ code }) => code === 'volume.size-differs');
    const unchecked = findings.filter(
      ({ code, area, severity, text }) =>
        code === 'check.unavailable' &&
        (text.includes('shared volumes') || (area === 'daemon' && severity === 'error')),
    );
    if (sizes.length > 0 || unchecked.length === 0) return sizes;
    return attempts > 1 ? sizeFindings(attempts - 1) : unchecked;
  }

  /** A slow host may record the identity only in a later round. Never rejects, so that no test is skipped. */
  function identityOn(node: string): Promise<unknown> {
    async function read(): Promise<object | undefined> {
      const { records } = JSON.parse(await shell(node, 'tail -n 1 /var/lib/picket/ledger')) as DurableState;
      const usage = records.find(({ key }) => key === 'guest-usage:web0')?.value as UsageRecord | undefined;
      return usage?.by === node ? usage.devices?.[0]?.fingerprint.ids : undefined;
    }
    return until(`the identity on ${node}`, read, WAIT_MS / 5, undefined, POLL_MS).catch(String);
  }

  test('GFS2 grows, and both hosts use the added space', async () => {
    const before = await fileSystemSize('n1');
    await shell('n1', 'lvextend --lockopt norefresh --size +48M vg1/images');
    expect(await deviceSize('n2', 'images')).toBe(128 * MIB);
    reported.push(await sizeFindings());
    await shell('n2', REFRESH);
    reported.push(await sizeFindings());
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
    identities.push(await identityOn('n1'));
    await guest().migrate('n2');
    identities.push(await identityOn('n2'));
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

// These assertions are last and in one test, because a failure skips the tests that follow it.
test("doctor reported the old size until the refresh, and both hosts identified the guest's volume", () => {
  expect.soft(reported).toMatchObject([[{ severity: 'error', nodes: ['n2'], command: REFRESH }], []]);
  expect
    .soft(identities[0])
    .toEqual({ 'logical volume': expect.stringMatching(/^vg1-web0 in group \S{32}$/) });
  expect.soft(identities[1]).toEqual(identities[0]);
});
