/** `picket fence --test` against BMCs with real RMCP+: login, status, privilege and identity. */
import { mkdir, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import type { FenceTestResult } from '#src/api/types/commands.ts';
import { BMC_VIEWER } from '#test/lab/bmc.ts';
import { dmiDirectory } from '#test/lab/picket.ts';
import { bootBoth, freshHosts, type Hosts } from '../support/hosts.ts';

const fixture = freshHosts();
const WRONG = 'n0t-the-passw0rd';

/** The GUID of the BMC at this index; see test/lab/bmc.ts. */
const uuid = (index: number): string => `a1234567-89ab-cdef-a123-45678900000${index}`;

/** Makes the firmware of each host report the GUID of the BMC at the given index. */
async function machines({ lab }: Hosts, ...indexes: readonly number[]): Promise<void> {
  for (const [at, node] of lab.nodes.entries()) {
    await mkdir(dmiDirectory(lab, node), { recursive: true });
    await writeFile(`${dmiDirectory(lab, node)}/product_uuid`, `${uuid(indexes[at] ?? 0)}\n`);
  }
}

async function tried(hosts: Hosts, at: string, node: string): Promise<FenceTestResult> {
  const { code, stdout, stderr } = await hosts.picket(at, 'fence', node, '--test', '--json');
  const result = JSON.parse(stdout) as FenceTestResult;
  expect(code, stdout + stderr).toBe(result.code === 'SUCCESS' ? 0 : 1);
  return result;
}

test('distinguishes a working fence path from a broken one, without changing the power state', {
  timeout: 240_000,
}, async () => {
  const { hosts } = fixture;
  const { lab } = hosts;
  await machines(hosts, 0, 1);
  await bootBoth(hosts);

  // The test works both from the coordinator and from the target itself.
  for (const at of ['n1', 'n2']) {
    const result = await tried(hosts, at, 'n2');
    expect(result).toMatchObject({
      code: 'SUCCESS',
      paths: [{ from: 'n1', ok: true, right: 'yes', belongs: 'yes' }],
    });
    expect(result.paths[0]?.result).toBe(
      'reports on; power control allowed (ADMINISTRATOR); belongs to n2 (same GUID)',
    );
  }
  await expect
    .poll(async () => (await hosts.status('n2')).nodes[1]?.fencing)
    .toMatchObject({ armed: 'yes', proven: { by: 'test' } });
  await expect
    .poll(async () => (await hosts.picket('n1', 'status', '--all')).stdout, { interval: 500 })
    .toMatch(/Fencing\n.*\n +n1 +yes.*\n +n2 +yes +tested .* ago\), took/);

  // The cables of the BMCs are swapped.
  await machines(hosts, 1, 0);
  const swapped = await tried(hosts, 'n1', 'n2');
  expect(swapped).toMatchObject({ code: 'FAIL', paths: [{ ok: false, belongs: 'no' }] });
  expect(swapped.paths[0]?.result).toContain('does NOT belong to n2: it belongs to n1 (same GUID)');

  // Both hosts report the same GUID, so it identifies neither of them.
  await machines(hosts, 1, 1);
  const twins = await tried(hosts, 'n1', 'n2');
  expect(twins.paths).toMatchObject([
    { belongs: 'unseen', result: expect.stringContaining('n1 and n2 have the same GUID') },
  ]);
  await machines(hosts, 0, 1);

  // A user without power control still passes every status check.
  await hosts.configure(2, { fence: { username: BMC_VIEWER } });
  const reloaded = await hosts.picket('n1', 'reload');
  expect(reloaded.code, reloaded.stdout + reloaded.stderr).toBe(0);
  const viewer = await tried(hosts, 'n1', 'n2');
  expect(viewer).toMatchObject({ code: 'FAIL', paths: [{ ok: false, right: 'no', belongs: 'yes' }] });
  expect(viewer.paths[0]?.result).toContain('power control NOT allowed: the user has USER privilege');

  await hosts.configure(3, { passwords: { n2: WRONG } });
  await hosts.picket('n1', 'reload');
  const wrong = await tried(hosts, 'n1', 'n2');
  expect(wrong).toMatchObject({ code: 'FAIL', paths: [{ ok: false, right: 'unseen', belongs: 'unseen' }] });
  expect(wrong.paths[0]?.result).toContain('user name or password');
  const shown = await hosts.picket('n1', 'fence', 'n2', '--test');
  expect(shown.code).toBe(1);
  expect((await hosts.logs()) + shown.stdout + shown.stderr + JSON.stringify(wrong)).not.toContain(WRONG);

  expect(await lab.power('n2')).toBe('on');
  for (const node of lab.nodes) expect(await lab.orders(node)).toEqual([]);
});
