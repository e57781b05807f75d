/** Two virtual hosts that are wired as in examples/guest-per-drbd and have an empty disk, but no cluster or storage yet. */

import { cp, readFile, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { BMC_USER } from '#test/lab/bmc.ts';
import { type ConsoleLine, readConsole } from '#test/lab/guest/guest.ts';
import { WITNESS } from '#test/lab/lab.ts';
import { nodeAddress, ROUTER } from '#test/lab/network.ts';
import { HOSTS } from '#test/lab/pair/pair.ts';
import { bridgeLines, hostLines, ipBatch, wireSwitch } from '#test/lab/pair/wiring.ts';
import { recordDrill } from '#test/lab/passed-drill.ts';
import { until } from '#test/lab/until.ts';
import { boot, lastConsoles, PASSWORD, together, WAIT_MS } from './cluster.ts';
import { GUEST_KINDS } from './guest-kinds.ts';
import { moduleFiles, obtainKernel } from './image/debian.ts';
import { createVmLab, SPARE, type VmLab } from './lab.ts';

export const DEVICE = '/dev/vdc';
/** The counting guest of test/lab. */
export const IMAGE = '/shared/tick.qcow2';

const DISK_MIB = 320;

const FILES = {
  'lvmlocal.conf': '',
  // The emulated hosts would miss DRBD's default timeouts.
  'drbd.d/global_common.conf':
    'global { usage-count no; }\ncommon { net { timeout 100; ping-timeout 50; connect-int 5; } }\n',
};

/** The test reaches each host through its third network card. Picket ignores that card, because it has only a host address. */
const TEST_ADDRESS = '10.77.2.254';

function interfaces(machine: string): string {
  const index = HOSTS.includes(machine) ? HOSTS.indexOf(machine) : HOSTS.length;
  const access = [
    `addr add ${nodeAddress('bmc', index)}/32 dev eth2`,
    'link set eth2 up',
    `route add ${TEST_ADDRESS} dev eth2`,
  ];
  const cables = machine === WITNESS ? bridgeLines(index) : hostLines(index);
  return `${[...cables, ...access].join('\n')}\n`;
}

/** The same network as in docs/hosts.md, and the /etc/hosts of Debian's installer, which does not list the peer. */
function stockFiles(node: string): Readonly<Record<string, string>> {
  const index = HOSTS.indexOf(node);
  const stanza = (name: string, address: string, ...more: readonly string[]): string =>
    `auto ${name}\niface ${name} inet static\n  ${[`address ${address}`, ...more].join('\n  ')}\n`;
  const bridge = [`gateway ${ROUTER}`, 'bridge_ports eth0', 'bridge_stp off', 'bridge_fd 0'];
  return {
    hosts: `127.0.0.1 localhost\n127.0.1.1 ${node}.lab.test ${node}\n`,
    interfaces: [
      stanza('br0', `${nodeAddress('lan0', index)}/24`, ...bridge, 'up ip route add 10.77.2.0/24 dev br0'),
      stanza('eth1', `${nodeAddress('lan1', index)}/24`),
      stanza('eth2', `${nodeAddress('bmc', index)}/32`, `up ip route add ${TEST_ADDRESS} dev eth2`),
    ].join('\n'),
  };
}

/** The emulated CPU has AMD's virtualization extensions. With them, a Linux guest boots in about 10 s. */
async function provideKvm(lab: VmLab): Promise<void> {
  const files = await moduleFiles(await obtainKernel(), ['kvm-amd']);
  for (const [index, file] of files.entries()) await cp(file, `${lab.shared}/kvm/${index}-${basename(file)}`);
}

/** Boots the third host, with Picket's package installed but not configured. */
async function bootWitness(lab: VmLab): Promise<void> {
  await lab.powerOn(WITNESS);
  await lab.reach(WITNESS);
  await shell(lab, WITNESS, 'cp /usr/lib/picket/packaging/picket-witness.service /etc/systemd/system');
}

type BareHosts = Partial<Record<'kvm' | 'spare' | 'recommended' | 'thirdHost' | 'stock', boolean>> & {
  readonly diskMiB?: number;
  readonly slowdown?: number;
};

/** `recommended` adds the hardware of the recommended setup: a host for the witness, and /dev/ipmi0 on both nodes. Alternatively, `thirdHost` adds only that host, and `spare` adds a third node, which stays off. */
export async function createBareHosts({
  kvm = false,
  spare = false,
  recommended = false,
  thirdHost = recommended,
  stock = false,
  diskMiB = DISK_MIB,
  // With AppArmor and PAM, a trial start or a login would exceed Picket's fixed timeouts.
  slowdown = stock ? 4 : 1,
}: BareHosts = {}): Promise<VmLab> {
  const lab = await createVmLab({
    password: PASSWORD,
    ...GUEST_KINDS.qemu.hardware,
    memory: 2_048,
    disks: [diskMiB],
    localBmc: recommended,
    witness: thirdHost,
    spare,
    stock,
    slowdown,
    files: (node) =>
      stock && node !== WITNESS ? stockFiles(node) : { ...FILES, interfaces: interfaces(node) },
  });
  const nodes = spare ? [...HOSTS, SPARE] : HOSTS;
  const machines = thirdHost ? [...HOSTS, WITNESS] : nodes;
  await wireSwitch(lab.prefix, nodes);
  await ipBatch(`${lab.prefix}sw`, [
    `addr add ${TEST_ADDRESS}/32 dev bmc`,
    ...machines.map((node) => `route add ${lab.address(node, 'bmc')} dev bmc`),
  ]);
  if (kvm) await provideKvm(lab);
  await writeFile(`${lab.shared}/tick.raw`, await GUEST_KINDS.qemu.disk(lab.shared));
  await writeFile(`${lab.shared}/bmc-password`, PASSWORD);
  await cp(`${lab.directory}/user`, `${lab.shared}/operator`);
  await Promise.all([boot(lab), thirdHost && bootWitness(lab)]);
  // On the first query, libvirt starts QEMU to probe its capabilities, which would exceed Picket's timeout here.
  await Promise.all(lab.nodes.map((node) => shell(lab, node, 'virsh domcapabilities')));
  const peer = stock ? lab.address('n2', 'lan0') : 'n2';
  const others = recommended ? `${peer} ${lab.address(WITNESS, 'lan0')}` : peer;
  await shell(
    lab,
    'n1',
    `qemu-img convert -O qcow2 /shared/tick.raw ${IMAGE}; ssh-keyscan -T 60 ${others} >/root/.ssh/known_hosts`,
  );
  return lab;
}

/** Repeats the command, as Picket advises, if libvirt or picketd missed a timeout. That happens on a busy emulated host. */
function patiently(
  lab: VmLab,
  node: string,
  argv: readonly string[],
  timeout = WAIT_MS,
  attempts = 3,
): Promise<string> {
  return lab.must(node, argv, { timeout }).catch((error: Error) => {
    if (attempts === 1 || !/(libvirt.*|picketd) (does|did) not (respond|answer)/.test(error.message))
      throw error;
    console.log(error.message);
    return patiently(lab, node, argv, timeout, attempts - 1);
  });
}

export function shell(lab: VmLab, node: string, script: string): Promise<string> {
  return patiently(lab, node, ['bash', '-ec', script]);
}

/** Runs a single command on n1 as an operator who can log in to n2, which root on n1 cannot do yet. */
export function asOperator(lab: VmLab, command: string, timeout = WAIT_MS): Promise<string> {
  return patiently(
    lab,
    'n1',
    ['ssh-agent', 'bash', '-ec', `ssh-add -q /shared/operator; ${command}`],
    timeout,
  );
}

/** An emulated host also meets this deadtime on a busy machine. */
const SLOW_TIMING = 'keepalive="2s" warntime="15s" deadtime="45s" initdead="600s"';

/** Runs `picket init` without starting the cluster. */
export async function runInit(lab: VmLab, options: string, peer = 'n2'): Promise<void> {
  const bmcs = lab.nodes.map((node) => `${node}=${lab.bmcAddress(node)}`).join(' ');
  await asOperator(
    lab,
    `picket init --node ${peer} --bmc ${bmcs} --bmc-user ${BMC_USER} --bmc-password-file /shared/bmc-password ${options} --no-start --yes`,
  );
}

/** Runs `picket init`, and starts the cluster with the given attributes of `<heartbeat>` and longer watchdog times. */
export async function initCluster(
  lab: VmLab,
  timing = SLOW_TIMING,
  options = '',
  peer = 'n2',
): Promise<void> {
  await runInit(lab, options, peer);
  const script = `sed -Ei '/<heartbeat/ { s/ (fast_failover|keepalive|warntime|deadtime|initdead)="[^"]*"//g; s/<heartbeat/& fast_failover="yes" ${timing}/ }
      /<watchdog/ { s/ (timeout|lease)="[^"]*"//g; s/<watchdog/& timeout="15s" lease="20s"/ }' /etc/picket/cluster.xml
    ${recordDrill('i6300ESB timer')}
    systemctl enable --now picket`;
  await Promise.all(lab.nodes.map((node) => shell(lab, node, script)));
  await together(lab);
}

/** Resets a host to a new installation whose data disk contains garbage, and powers it off. */
async function wipe(lab: VmLab, node: string): Promise<void> {
  await shell(
    lab,
    node,
    `systemctl stop picket; drbdadm down all; cd /disk; : >lvmlocal.conf; echo 'global { usage-count no; }' >drbd.d/global_common.conf
     rm -rf picket/* picket.conf/* drbd/* drbd.d/*.res .ssh/* /etc/libvirt/qemu/*.xml /var/lib/libvirt/images/*; sync`,
  );
  await lab.powerOff(node);
  await writeFile(`${lab.directory}/nodes/${node}/drbd0`, Buffer.alloc(DISK_MIB << 20, 0x5a));
}

async function bootAgain(lab: VmLab, node: string, bootId: string): Promise<void> {
  await lab.powerOn(node);
  await lab.reach(node, bootId);
  await shell(lab, node, 'virsh domcapabilities');
}

/** Wipes n2, and lets it join the cluster again. */
export async function reinstall(lab: VmLab): Promise<void> {
  const bootId = await lab.reach('n2');
  await wipe(lab, 'n2');
  await bootAgain(lab, 'n2', bootId);
  // The command reports the missing DRBD resources as errors.
  await asOperator(lab, 'picket init --start --yes || true');
  await together(lab);
}

/** Returns both hosts to the state after `createBareHosts`. Only the shared directory remains. */
export async function wipeHosts(lab: VmLab): Promise<void> {
  const bootIds = await Promise.all(lab.nodes.map((node) => lab.reach(node)));
  for (const node of lab.nodes) await wipe(lab, node);
  await Promise.all(lab.nodes.map((node, index) => bootAgain(lab, node, bootIds[index] ?? '')));
  const settings = `printf %s '${FILES['drbd.d/global_common.conf']}' >/disk/drbd.d/global_common.conf`;
  await Promise.all(lab.nodes.map((node) => shell(lab, node, settings)));
  await shell(lab, 'n1', 'ssh-keyscan -T 60 n2 >/root/.ssh/known_hosts');
}

/** The guest's power button requires the i440FX chipset, and its console is written to the shared directory. */
export function guestCreate(name: string, options = `--disk 32M --image ${IMAGE}`): string {
  return `picket guest create ${name} --memory 32M --vcpus 1 ${options} --yes -- --machine pc --serial file,path=/shared/${name}.console --xml ./devices/serial/source/@append=on`;
}

export async function consoleOf(lab: VmLab, name: string): Promise<readonly ConsoleLine[]> {
  return readConsole(await readFile(`${lab.shared}/${name}.console`, 'utf8').catch(() => ''));
}

/** Resolves with the count of a tick that began after the call. */
export async function nextTick(lab: VmLab, name: string): Promise<number> {
  const { length } = await consoleOf(lab, name);
  const tick = async () =>
    (await consoleOf(lab, name)).slice(length).find(({ word }) => word === 'TICK')?.count;
  return until(`a tick of ${name}`, tick, WAIT_MS, () => lastConsoles(lab), 500);
}
