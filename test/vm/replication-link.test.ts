/** `picket drbd set-link` on kernel DRBD, while a guest writes. Each test continues from the state that the previous one left. */
import { cp, readFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { asOperator, shell } from './bare-hosts.ts';
import { statusWhen } from './cluster.ts';
import { drbdFiles } from './drbd.ts';
import { createDrbdGuest, type DrbdGuest } from './drbd-guest.ts';

const SECRET = '5d1c0b7e9a3f48e2b6c4d0a19f7e3b52';
const NETWORKS = ['lan0', 'lan1'] as const;

let guest: DrbdGuest;
/** The names of the links in cluster.xml, in the order of NETWORKS. */
let links: readonly string[];

const run = (node: string, script: string): Promise<string> => shell(guest.lab, node, script);

beforeAll(async () => {
  const files = await drbdFiles({ fenceTimeout: 85 });
  const authenticated = `net { cram-hmac-alg sha256; shared-secret "${SECRET}";`;
  guest = await createDrbdGuest('drbd', undefined, {
    files: {
      ...files,
      'lvmlocal.conf': '',
      'drbd.d/r0.res': files['drbd.d/r0.res']?.replace('net {', authenticated) ?? '',
    },
  });
  const { lab } = guest;
  await cp(`${lab.directory}/user`, `${lab.shared}/operator`);
  // The operator knows the peer's host key only under its name.
  const key = (await readFile(`${lab.directory}/host.pub`, 'utf8')).trim();
  await run('n1', `mkdir -p /root/.ssh; echo 'n2 ${key}' >/root/.ssh/known_hosts`);
  const { nodes } = await statusWhen(lab, 'n1', 'the links', () => true);
  links = nodes[0]?.links.map(({ name }) => name) ?? [];
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await guest.findings());
  await guest.ticks();
  expect({ starts: await guest.starts(), doubles: await guest.doubles() }).toEqual({
    starts: 1,
    doubles: [],
  });
  for (const node of guest.lab.nodes) {
    expect(await guest.lab.orders(node)).toEqual([]);
    expect(await run(node, 'dmesg')).not.toMatch(/helper command: \S+ fence-peer|Split-Brain/);
  }
});
afterAll(() => guest?.lab.destroy());

async function moveTo(network: (typeof NETWORKS)[number]): Promise<void> {
  const { lab } = guest;
  const output = await asOperator(lab, `picket drbd set-link ${links[NETWORKS.indexOf(network)]} --yes 2>&1`);
  expect(output).not.toContain(SECRET);
  for (const node of lab.nodes) {
    const state = await run(node, 'drbdsetup show r0 | grep address; cat /proc/drbd');
    expect(state).toContain(`${lab.address(node, network)}:7789`);
    expect(state).toMatch(/cs:Connected \S+ ds:UpToDate\/UpToDate C r/);
  }
}

test('replication moves to another link without a call of the fence-peer handler', async () => {
  await moveTo('lan0');
  expect(await run('n2', 'cat /etc/picket/cluster.xml')).toContain(`name="${links[0]}" role="replication"`);
});

test('a move that was interrupted between the nodes is completed', async () => {
  const { lab } = guest;
  const edits = lab.nodes.map((node) => `s/${lab.address(node, 'lan0')}:/${lab.address(node, 'lan1')}:/`);
  for (const node of lab.nodes) await run(node, `sed -i '${edits.join(';')}' /etc/drbd.d/r0.res`);
  await guest.drbd.drbdadm('n2', 'adjust', 'r0');
  await guest.ticks();
  expect(await guest.drbd.state('n1')).toContain('ds:UpToDate/Outdated C r');
  await moveTo('lan1');
});

test('the guest then migrates off a host whose LAN cable is pulled', async () => {
  await guest.lab.cut('n1', 'lan0');
  await guest.migrate('n2');
  await guest.settled('n2');
  await guest.lab.heal('n1', 'lan0');
});

test('the shared secret appears in no log or report', async () => {
  for (const node of guest.lab.nodes) expect(await guest.lab.console(node)).not.toContain(SECRET);
  const report = await run(
    'n1',
    'picket report --local -o /run/report.tar.gz >/dev/null; tar -xzOf /run/report.tar.gz',
  );
  expect(report).toContain('shared-secret');
  expect(report).not.toContain(SECRET);
});
