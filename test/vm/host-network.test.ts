/**
 * Applies the examples of docs/hosts.md with Debian's ifupdown on two virtual hosts, and checks the result from the switch.
 * Only the interface names and the addresses of the second host differ from the page.
 */
import { cp, readFile, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ipmitool } from '#test/lab/bmc.ts';
import { nodeAddress } from '#test/lab/network.ts';
import { ipBatch } from '#test/lab/pair/wiring.ts';
import { must, run } from '#test/lab/run.ts';
import { until } from '#test/lab/until.ts';
import { boot, lastConsoles, PASSWORD, WAIT_MS } from './cluster.ts';
import { cached } from './image/cache.ts';
import { moduleFiles, obtainKernel, packageSource } from './image/debian.ts';
import { SUITE } from './image/packages.ts';
import { createVmLab, type VmLab } from './lab.ts';
import { cable } from './network.ts';

const PAGE = await readFile(new URL('../../docs/hosts.md', import.meta.url), 'utf8');
const PACKAGES = ['ifupdown', ...(/apt install (bridge-utils.*)/.exec(PAGE)?.[1] ?? '').split(' ')];
const ROUTER = '10.20.0.254';

/** The root file system is lost at each reboot, so this script restores what a real host keeps on its disk. */
const AT_BOOT = `exec >/dev/console 2>&1
for module in /shared/modules/*; do insmod $module || true; done
for package in /shared/packages/*.deb; do dpkg-deb --fsys-tarfile $package | tar -x --keep-directory-symlink -C /; done
cp /disk/network-interfaces /etc/network/interfaces; udevadm control --reload
systemctl start networking || journalctl -u networking
`;

let lab: VmLab;
let bootIds: Readonly<Record<string, string>>;

/** Returns the fenced blocks below a heading of the page. */
function blocks(heading: string): string {
  const section = PAGE.split(/^(?=##+ )/m).find((text) =>
    text.replace(/^#+ /, '').startsWith(`${heading}\n`),
  );
  const found = [...(section ?? '').matchAll(/^```\n(.*?)^```$/gms)].map(([, text]) => text);
  expect(found, heading).not.toEqual([]);
  return found.join('\n');
}

/** The second card is the direct cable (eno2), or the bond's second cable (eno3). */
function adapted(text: string, node: string): string {
  const renamed = text.replaceAll('eno1', 'eth0').replaceAll(/eno[23]/g, 'eth1');
  return renamed.replaceAll(/(address [\d.]+\.)1\//g, `$1${node.slice(1)}/`);
}

const sh = (node: string, script: string): Promise<string> => lab.must(node, ['bash', '-ec', script]);
const ping = (address: string): readonly string[] => ['ping', '-c', '1', '-W', '3', address];
const fromRouter = async (address: string): Promise<boolean> =>
  (await run(['ip', 'netns', 'exec', `${lab.prefix}router`, ...ping(address)])).code === 0;
const acrossVlan = async (): Promise<boolean> =>
  (await lab.exec('n1', ['ip', 'netns', 'exec', 'br30', ...ping('10.40.0.2')])).code === 0;
const eventually = (what: string, check: () => Promise<boolean>): Promise<true> =>
  until(what, async () => (await check()) || undefined, 60_000);

function obtainPackages(): Promise<string> {
  return cached('ifupdown', [SUITE, ...PACKAGES], async (work) => {
    await writeFile(`${work}/sources.list`, `${await packageSource(SUITE)}\n`);
    await must(['mkdir', '-p', `${work}/apt/partial`, `${work}/packages`]);
    const apt = [
      ...[`Dir::Etc::SourceList=${work}/sources.list`, 'Dir::Etc::SourceParts=-'],
      ...[`Dir::State::Lists=${work}/apt`, 'Dir::State::status=/dev/null', `Dir::Cache=${work}/apt`],
    ].flatMap((option) => ['-o', option]);
    await must(['apt-get', ...apt, 'update'], { timeout: WAIT_MS });
    await must(['apt-get', ...apt, 'download', ...PACKAGES], { cwd: `${work}/packages`, timeout: WAIT_MS });
  });
}

/** Waits for ifupdown, and then connects a namespace to each bridge, as libvirt would connect a guest. */
async function addGuests(node: string): Promise<void> {
  await until(
    `the network of ${node}`,
    async () => (await lab.exec(node, ['systemctl', 'is-active', 'networking'])).code === 0 || undefined,
    WAIT_MS,
    () => lastConsoles(lab),
    2_000,
  );
  const guests = { br0: `10.20.0.8${node.slice(1)}/16`, br30: `10.40.0.${node.slice(1)}/24` };
  for (const [bridge, address] of Object.entries(guests))
    await sh(
      node,
      `ip netns add ${bridge}; ip link add v${bridge} master ${bridge} up type veth peer name eth0 netns ${bridge}
       ip -n ${bridge} addr add ${address} dev eth0; ip -n ${bridge} link set eth0 up`,
    );
}

async function expectReachable(): Promise<void> {
  for (const address of ['10.20.0.1', '10.20.0.2', '10.20.0.81', '10.20.0.82'])
    await eventually(`a reply from ${address}`, () => fromRouter(address));
  await eventually('a reply within the VLAN', acrossVlan);
}

async function expectTagged(): Promise<void> {
  const nft = (input: string) =>
    must(['ip', 'netns', 'exec', `${lab.prefix}sw`, 'nft', '-f', '-'], { input });
  await nft(
    'table bridge vlan30 { chain forward { type filter hook forward priority 0; vlan id 30 drop; }; }',
  );
  expect([await acrossVlan(), await fromRouter('10.20.0.81')]).toEqual([false, true]);
  await nft('delete table bridge vlan30');
  await eventually('a reply within the VLAN', acrossVlan);
}

beforeAll(async () => {
  const plain = [blocks('Bridge'), blocks('Direct cable'), blocks('VLAN').replace('bond0.', 'eno1.')];
  lab = await createVmLab({
    password: PASSWORD,
    files: (node) => ({
      'network-interfaces': adapted(plain.join('\n'), node),
      'at-boot': AT_BOOT,
      // The image runs only these `ip` commands at boot. They configure the test's own card, and start the script.
      interfaces: `addr add ${nodeAddress('bmc', Number(node.slice(1)) - 1)}/24 dev eth2
link set eth2 up
netns attach host 1
netns exec host systemd-run --no-block -p RequiresMountsFor=/shared bash -e /disk/at-boot
`,
    }),
  });
  await cp(`${await obtainPackages()}/packages`, `${lab.shared}/packages`, { recursive: true });
  for (const [index, file] of (await moduleFiles(await obtainKernel(), ['8021q'])).entries())
    await cp(file, `${lab.shared}/modules/${index}-${basename(file)}`);
  await must(['ip', 'netns', 'add', `${lab.prefix}router`]);
  await ipBatch(`${lab.prefix}sw`, [
    `link add lan0router master lan0 up type veth peer name eth0 netns ${lab.prefix}router`,
  ]);
  await ipBatch(`${lab.prefix}router`, [`addr add ${ROUTER}/16 dev eth0`, 'link set eth0 up']);
  bootIds = await boot(lab);
  await Promise.all(lab.nodes.map(addGuests));
});
afterAll(() => lab?.destroy());

test('the bridge carries the traffic of the hosts and their guests, and the VLAN is tagged', async () => {
  await expectReachable();
  await expectTagged();
  expect(await sh('n1', 'ip route show default')).toContain(`via ${ROUTER} dev br0`);
});

test('the direct cable connects the hosts without the switch', async () => {
  await lab.cut('n1', 'lan0');
  expect((await lab.exec('n1', ping('10.30.0.2'))).code).toBe(0);
  await lab.heal('n1', 'lan0');
});

test('after a reboot with the bond, the hosts and their guests are reachable, and the VLAN is tagged', async () => {
  await ipBatch(
    `${lab.prefix}sw`,
    lab.nodes.map((node) => `link set ${cable('lan1', node)} master lan0`),
  );
  const reboots = lab.nodes.map(async (node) => {
    const input = adapted(`${blocks('Bond')}\n${blocks('VLAN')}`, node);
    await lab.must(node, ['sh', '-c', 'cat >/disk/network-interfaces'], { input });
    await lab.exec(node, ['systemctl', 'reboot']);
    await lab.reach(node, bootIds[node]);
    await addGuests(node);
  });
  await Promise.all(reboots);
  await expectReachable();
  await expectTagged();
});

test.each(['lan0', 'lan1', 'lan0'] as const)(
  'the bond survives the loss of the cable %s',
  async (network) => {
    // Both ends lose their carrier, so the switch forgets the addresses on that port.
    await lab.setCarrier('n1', network, false);
    await lab.cut('n1', network);
    await expectReachable();
    await lab.heal('n1', network);
    await lab.setCarrier('n1', network, true);
    await eventually(
      'both cables',
      async () => !/: down/.test(await sh('n1', 'cat /proc/net/bonding/bond0')),
    );
  },
);

// ipmi_sim does not implement the power restore policy.
test('the ipmitool commands set the address, and create an account that can power the host off', async () => {
  const place = { lab: lab.directory, prefix: lab.prefix, node: 'n2', index: 1 };
  for (const line of blocks('BMC').match(/(?<=^ipmitool ).*/gm) ?? []) {
    const answer = line.includes('set password') ? ['secret'] : [];
    const { code, stderr } = await ipmitool(place, PASSWORD, [...line.split(' '), ...answer]);
    expect(code, `${line}: ${stderr}`).toBe(0);
  }
  expect((await ipmitool(place, PASSWORD, ['lan', 'print', '1'])).stdout).toMatch(
    /IP Address +: 10\.20\.1\.1/,
  );
  await ipmitool(place, 'secret', ['-U', 'picket', '-L', 'OPERATOR', 'chassis', 'power', 'off']);
  await eventually('the power-off', async () => (await lab.power('n2')) === 'off');
});
