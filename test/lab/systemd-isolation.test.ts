/** The lab's systemd hosts are separate machines that can run the programs of this checkout. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ROOT } from './install.ts';
import { bootSystemd, type SystemdHosts, systemdMissing } from './systemd-hosts.ts';

const missing = await systemdMissing();

let hosts: SystemdHosts;
beforeAll(async () => {
  if (missing === undefined) hosts = await bootSystemd(['n1', 'n2']);
});
afterAll(async () => hosts?.lab.destroy());

test.skipIf(missing)('a unit contains only the processes of its own host', async () => {
  for (const node of hosts.lab.nodes) await hosts.shell(node, 'systemd-run --unit=shop sleep infinity');
  for (const node of hosts.lab.nodes) {
    const { MainPID } = await hosts.unit(node, 'shop', 'MainPID');
    expect(await hosts.shell(node, 'cat /sys/fs/cgroup/system.slice/shop.service/cgroup.procs')).toBe(
      MainPID,
    );
  }
});

test.skipIf(missing)('the checkout is mounted read-only, so it is also visible below /tmp', async () => {
  expect(await hosts.shell('n1', `findmnt --noheadings --output OPTIONS ${ROOT}`)).toMatch(/^ro,/);
});

test.skipIf(missing)('the control groups of a host are removed when it is powered off', async () => {
  const group = `${await readFile(`${hosts.lab.directory}/cgroup`, 'utf8')}n2`;
  expect(existsSync(`${group}/system.slice`)).toBe(true);
  await hosts.lab.powerOff('n2');
  expect(existsSync(group)).toBe(false);
});
