/** Real daemons with Redfish-only BMCs: a changed certificate, swapped BMCs, and a failed power supply. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { selfSigned } from '#test/fencing/support/management.ts';
import { bmcUuid } from '#test/lab/bmc.ts';
import { bmcFence, clusterFile, dmiDirectory } from '#test/lab/picket.ts';
import { failed, nothingTakenOver, powerOrders, takenOver } from '../support/fence-fixture.ts';
import { bootBoth, freshHosts } from '../support/hosts.ts';

const fixture = freshHosts({ protocols: 'redfish' });
const fence = { agent: 'fence_redfish_builtin' };
/** `setRedfish` restarts the service, which can fail a device check. Sensors are not read until the next one succeeds. */
const fenceDaemon = '<fence_daemon fence_loop_limit="0" fence_check_interval="10s"/>';

test('a changed certificate is shown with its fingerprint, and prevents a fence until it is pinned', async () => {
  const { hosts } = fixture;
  const { lab } = hosts;
  await hosts.configure(1, { fence, fenceDaemon });
  const { n1 } = await bootBoth(hosts);

  const pinned = lab.fingerprint('n2');
  await lab.setRedfish('n2', { tls: await selfSigned() });
  const fingerprint = new RegExp(lab.fingerprint('n2'));
  for (const node of lab.nodes) await hosts.statusShows(node, fingerprint, 60_000);

  await lab.setBootDelay('n2', 'never');
  const killed = await lab.kill('n2');
  await failed(n1, 'n2', 2);
  await nothingTakenOver(hosts, n1, killed);
  expect(await powerOrders(lab, 'n2')).toEqual([]);
  await hosts.statusShows('n1', fingerprint);

  const corrected = `${lab.shared}/corrected.xml`;
  const text = (await readFile(clusterFile(lab), 'utf8')).replace(pinned, lab.fingerprint('n2'));
  await writeFile(corrected, text.replace('config_version="1"', 'config_version="2"'));
  const { code, stdout, stderr } = await hosts.picket('n1', 'config', 'push', corrected);
  expect(code, stdout + stderr).toBe(0);
  await takenOver(hosts, n1, killed, 90_000);
});

test('picket fence --test detects swapped BMCs', async () => {
  const { hosts } = fixture;
  const { lab } = hosts;
  for (const [index, node] of lab.nodes.entries()) {
    await mkdir(dmiDirectory(lab, node), { recursive: true });
    await writeFile(`${dmiDirectory(lab, node)}/product_uuid`, `${bmcUuid(index)}\n`);
  }
  await hosts.configure(1, { fence });
  await bootBoth(hosts);
  const correct = await hosts.picket('n1', 'fence', 'n2', '--test');
  expect(correct).toMatchObject({ code: 0, stdout: expect.stringContaining('belongs to n2 (same GUID)') });

  // Each fingerprint matches its address, as it would if an operator had given `picket init` swapped addresses.
  const methods = (node: string) => {
    const peer = bmcFence(lab, node === 'n1' ? 'n2' : 'n1', fence);
    return [{ name: 'bmc', lines: [{ device: `bmc-${node}`, line: {}, fence: peer }] }];
  };
  await hosts.configure(2, { methods });
  expect(await hosts.picket('n1', 'reload')).toMatchObject({ code: 0 });
  const swapped = await hosts.picket('n1', 'fence', 'n2', '--test');
  expect(swapped.code).toBe(1);
  expect(swapped.stdout + swapped.stderr).toContain('does NOT belong to n2: it belongs to n1 (same GUID)');
  for (const node of lab.nodes) expect(await powerOrders(lab, node)).toEqual([]);
});

test('both nodes show a failed power supply until it is replaced', async () => {
  const { hosts } = fixture;
  const { lab } = hosts;
  const causes = async (node: string): Promise<readonly string[]> => {
    const { conditions = [] } = await hosts.status(node);
    return conditions.filter(({ area }) => area === 'hardware').map((one) => `${one.node}: ${one.cause}`);
  };
  const both = () => Promise.all(lab.nodes.map(causes));
  const slowly = { timeout: 180_000, interval: 1_000 };
  await hosts.configure(1, { fence, fenceDaemon });
  await bootBoth(hosts);
  expect(await both()).toEqual([[], []]);

  await lab.setRedfish('n2', { layout: { sensors: 'failed-supply' } });
  const fault = [expect.stringMatching(/^n2: sensor "PSU 2" reports /)];
  await expect.poll(both, slowly).toEqual([fault, fault]);
  await hosts.statusShows('n1', /PSU 2/);

  await lab.setRedfish('n2', { layout: {} });
  await expect.poll(both, slowly).toEqual([[], []]);
});
