/**
 * Two virtual hosts, each with its own kernel, systemd, disks, watchdog, and a BMC that controls its power. QEMU runs without
 * KVM so that it works anywhere, which makes everything about ten times slower than on a real host. The BMCs, bridges and
 * faults come from test/lab. Requires root. A guard process removes the lab even if its creator dies.
 */
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { chmod, cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { type BmcPlace, ipmitool, startBmc, stopBmc } from '#test/lab/bmc.ts';
import { applyFaults, type Fault } from '#test/lab/faults.ts';
import { installPicket } from '#test/lab/install.ts';
import { WITNESS } from '#test/lab/lab.ts';
import { bmcAddress, type NetworkName, nodeAddress } from '#test/lab/network.ts';
import { must, type RunOptions, type RunResult } from '#test/lab/run.ts';
import { until } from '#test/lab/until.ts';
import { obtainImage } from './image/image.ts';
import { bmcSocket, type Hardware, makeMachine, reachesBmc } from './machine.ts';
import { buildVmNetwork, cable } from './network.ts';
import { executeQmp, followQmp, type QmpEvents } from './qmp.ts';
import { connect, disconnect, remote, type SshPlace, shellOf } from './ssh.ts';
import { obtainStockImage } from './stock/image.ts';

export interface VmLab {
  readonly directory: string;
  /** The prefix of its network namespaces. */
  readonly prefix: string;
  /** The two hosts, without the witness. */
  readonly nodes: readonly string[];
  /** A directory shared with the hosts, which see it as /shared. It survives a host crash. */
  readonly shared: string;
  address(node: string, network: NetworkName): string;
  bmcAddress(node: string): string;
  /** Powers the host on; resolves as soon as it runs its firmware. */
  powerOn(node: string): Promise<void>;
  /** Cuts the host's power, so its BMC reports off. */
  powerOff(node: string): Promise<void>;
  /** Resolves with the boot id when this boot, or a later one than `after`, can be reached by ssh. */
  reach(node: string, after?: string): Promise<string>;
  /** Kills the host's QEMU, while its BMC still reports on. Resolves with the time in ms. */
  kill(node: string): Promise<number>;
  /** Resets the host, as its reset button would. */
  reset(node: string): Promise<void>;
  /** Runs a command on a host after `reach`. The code is 255 if it is unreachable. Default timeout 300 s. */
  exec(node: string, command: readonly string[], options?: RunOptions): Promise<RunResult>;
  /** As `exec`, but rejects unless the code is 0; resolves with standard output. */
  must(node: string, command: readonly string[], options?: RunOptions): Promise<string>;
  /** A command line for an interactive shell on the host, valid for the current boot. */
  shell(node: string): string;
  /** The control socket of the host's daemon, as the test reaches it; valid for the boot that was reached. */
  socket(node: string): string;
  /** QEMU's events from now on, until it exits. */
  machineEvents(node: string): Promise<QmpEvents>;
  /** Limits the bytes or requests per second of the first data disk, until the host loses power. */
  throttleDisk(node: string, limits: { readonly bps?: number; readonly iops?: number }): Promise<void>;
  /** All that the host's kernel, systemd and daemons printed, over all boots. */
  console(node: string): Promise<string>;
  /** The power state that the host's BMC reports. */
  power(node: string): Promise<'on' | 'off'>;
  /** The power commands that the host's BMC has received (`set power 0`), oldest first, with times in ms. */
  orders(node: string): Promise<readonly { readonly at: number; readonly order: string }[]>;
  /** A stuck BMC acknowledges commands and does nothing. */
  setStuck(node: string, stuck: boolean): Promise<void>;
  /** The host's BMC stops responding, even to its own host. */
  stopBmc(node: string): Promise<void>;
  /** Disables one port of the switch. The host keeps its carrier. */
  cut(node: string, network: NetworkName): Promise<void>;
  /** Enables it again. */
  heal(node: string, network: NetworkName): Promise<void>;
  /** Sets the carrier of a running host's network card, until the host loses power. */
  setCarrier(node: string, network: NetworkName, up: boolean): Promise<void>;
  /** With `none`, the watchdog chip expires without any effect, until the host loses power. */
  setWatchdogAction(node: string, action: 'reset' | 'none'): Promise<void>;
  /** Replaces the faults at the switch. Cables stay plugged in. */
  setFaults(faults: readonly Fault[]): Promise<number>;
  destroy(): Promise<void>;
}

export interface VmLabOptions extends Hardware {
  /** The BMC password. */
  readonly password: string;
  /** Adds the small host WITNESS, which has no BMC. */
  readonly witness?: boolean;
  /** Adds the host SPARE, which has the hardware of a node. */
  readonly spare?: boolean;
  /** Files of each host's own disk, by path below /disk: `picket.conf/...` is its /etc/picket, `drbd.d/...` its /etc/drbd.d. */
  readonly files: (node: string) => Readonly<Record<string, string>>;
}

const NODES = ['n1', 'n2'];
export const SPARE = 'n3';
const CONTROL_SOCKET = '/run/picket/control.sock';
/** A boot takes 15 s on an idle machine, and minutes on a loaded one. */
const BOOT_MS = 900_000;

/** Builds the network, disks and BMCs, without powering on any host. Cleans up on failure. */
export async function createVmLab({
  password,
  files,
  witness,
  spare,
  ...hardware
}: VmLabOptions): Promise<VmLab> {
  const machines = [...NODES, ...(witness ? [WITNESS] : []), ...(spare ? [SPARE] : [])];
  const { slowdown = 1 } = hardware;
  const image = await obtainImage(console.log);
  const nodeImage = hardware.stock ? await obtainStockImage(console.log) : image;
  const directory = await mkdtemp(join(tmpdir(), 'picket-vm-'));
  await chmod(directory, 0o755);
  const prefix = `pv${basename(directory).slice(-6)}`;
  await mkdir(`${directory}/bin`);
  await mkdir(`${directory}/shared`);
  // The scripts from test/lab delegate to power.sh, which has its own version here.
  for (const name of ['chassis.sh', 'guard.sh']) {
    await cp(join(import.meta.dirname, '../lab', name), `${directory}/bin/${name}`);
  }
  await cp(join(import.meta.dirname, 'power.sh'), `${directory}/bin/power.sh`);
  await writeFile(`${directory}/prefix`, prefix);
  for (const node of machines) {
    await mkdir(`${directory}/nodes/${node}`, { recursive: true });
    await writeFile(`${directory}/nodes/${node}/power`, '0\n');
  }
  const guard = spawn(`${directory}/bin/guard.sh`, [directory, ...machines], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  const gone = new Promise<void>((resolve) => guard.once('exit', () => resolve()));
  const destroy = async (): Promise<void> => {
    guard.stdin.end();
    await gone;
    await rm(directory, { recursive: true, force: true });
  };
  const places = placesOf(directory, prefix, machines);
  const names = machines.map((node, index) => `${nodeAddress('lan0', index)} ${node}\n`);
  try {
    await buildVmNetwork(prefix, machines);
    await installPicket(`${directory}/picket`);
    for (const key of ['user', 'host']) {
      await must(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-C', key, '-f', `${directory}/${key}`]);
    }
    const keys = {
      'ssh/host': await readFile(`${directory}/host`, 'utf8'),
      'ssh/authorized': await readFile(`${directory}/user.pub`, 'utf8'),
      hosts: `127.0.0.1 localhost\n${names.join('')}`,
    };
    for (const place of places.values()) {
      const own = { ...keys, ...files(place.node) };
      const isNode = place.node !== WITNESS;
      const program = `${directory}/picket`;
      await makeMachine(place, {
        image: isNode ? nodeImage : image,
        program,
        files: own,
        // The root is in memory, and must have room for a package and its upgrade.
        hardware: isNode ? hardware : { slowdown, memory: 1_024 },
      });
      const small = reachesBmc(hardware) ? { hostSocket: bmcSocket(place), slowdown } : undefined;
      if (isNode) await startBmc({ ...place, small }, password);
    }
  } catch (error) {
    await destroy();
    throw error;
  }
  return assemble({ directory, prefix, password, places, destroy });
}

/** Opens a lab that another process has created. `destroy` closes only the connections to its hosts. */
export async function attachVmLab(directory: string, password: string): Promise<VmLab> {
  const prefix = await readFile(`${directory}/prefix`, 'utf8').catch(() => undefined);
  if (prefix === undefined) throw new Error(`${directory} is not the directory of a running lab`);
  const machines = [...NODES, WITNESS, SPARE].filter((name) => existsSync(`${directory}/nodes/${name}`));
  return assemble({
    directory,
    prefix,
    password,
    places: placesOf(directory, prefix, machines),
    destroy: async () => {},
  });
}

function placesOf(
  directory: string,
  prefix: string,
  machines: readonly string[],
): ReadonlyMap<string, BmcPlace> {
  return new Map(machines.map((node, index) => [node, { lab: directory, prefix, node, index }]));
}

interface Parts {
  readonly directory: string;
  readonly prefix: string;
  readonly password: string;
  readonly places: ReadonlyMap<string, BmcPlace>;
  readonly destroy: () => Promise<void>;
}

function assemble({ directory, prefix, password, places, destroy }: Parts): VmLab {
  const place = (node: string): BmcPlace => {
    const found = places.get(node);
    if (found === undefined) throw new Error(`the lab has no host ${node}`);
    return found;
  };
  const own = (node: string, name: string): string => `${directory}/nodes/${place(node).node}/${name}`;
  const mains = (node: string, word: string): Promise<string> =>
    must([`${directory}/bin/power.sh`, directory, node, word], { timeout: 60_000 });
  const way = (node: string): SshPlace => ({
    directory: own(node, '.'),
    namespace: `${prefix}sw`,
    address: nodeAddress('bmc', place(node).index),
    identity: `${directory}/user`,
  });
  const link = async (node: string, network: NetworkName, state: 'up' | 'down'): Promise<void> => {
    await must(['ip', '-n', `${prefix}sw`, 'link', 'set', cable(network, place(node).node), state]);
  };
  const lab: VmLab = {
    directory,
    prefix,
    nodes: NODES,
    shared: `${directory}/shared`,
    address: (node, network) => nodeAddress(network, place(node).index),
    bmcAddress: (node) => bmcAddress(place(node).index),
    async powerOn(node) {
      await mains(node, 'on');
    },
    async powerOff(node) {
      await mains(node, 'off');
    },
    async reach(node, after) {
      const forward = { from: CONTROL_SOCKET, to: own(node, 'control.sock') };
      return until(
        `boot of ${node}`,
        async () => {
          if (!(await connect(way(node), forward))) return undefined;
          const { code, stdout } = await remote(way(node), ['cat', '/proc/sys/kernel/random/boot_id']);
          const id = stdout.trim();
          return code === 0 && id !== after ? id : undefined;
        },
        BOOT_MS,
        async () => (await lab.console(node)).slice(-4_000),
        500,
      );
    },
    kill: async (node) => Number(await mains(node, 'crash')),
    async reset(node) {
      await mains(node, 'reset');
    },
    exec: (node, command, options) => remote(way(node), command, options),
    async must(node, command, options) {
      const { code, stdout, stderr } = await remote(way(node), command, options);
      if (code !== 0) throw new Error(`${node}: ${command.join(' ')}: exit code ${code}\n${stdout}${stderr}`);
      return stdout;
    },
    shell: (node) => shellOf(way(node)),
    socket: (node) => own(node, 'control.sock'),
    machineEvents: (node) => followQmp(own(node, 'qmp')),
    console: (node) => readFile(own(node, 'console'), 'utf8').catch(() => ''),
    async power(node) {
      const { code, stdout, stderr } = await ipmitool(place(node), password, ['chassis', 'power', 'status']);
      if (code !== 0) throw new Error(`BMC of ${node}: ${stderr}`);
      return stdout.includes('is on') ? 'on' : 'off';
    },
    async orders(node) {
      const text = await readFile(own(node, 'bmc.log'), 'utf8').catch(() => '');
      const lines = text.split('\n').map((line) => /^(\d+) (set .*)$/.exec(line));
      return lines.filter((line) => line !== null).map(([, at, order = '']) => ({ at: Number(at), order }));
    },
    setStuck: (node, stuck) =>
      stuck ? writeFile(own(node, 'stuck'), '') : rm(own(node, 'stuck'), { force: true }),
    stopBmc: (node) => stopBmc(place(node)),
    cut: (node, network) => link(node, network, 'down'),
    heal: (node, network) => link(node, network, 'up'),
    throttleDisk(node, limits) {
      const none = { bps: 0, bps_rd: 0, bps_wr: 0, iops: 0, iops_rd: 0, iops_wr: 0 };
      return executeQmp(own(node, 'qmp-commands'), 'block_set_io_throttle', {
        device: 'drbd0',
        ...none,
        ...limits,
      });
    },
    setCarrier: (node, name, up) => executeQmp(own(node, 'qmp-commands'), 'set_link', { name, up }),
    setWatchdogAction: (node, action) =>
      executeQmp(own(node, 'qmp-commands'), 'watchdog-set-action', { action }),
    setFaults: (faults) => applyFaults(prefix, faults),
    async destroy() {
      for (const node of places.keys()) await disconnect(way(node));
      await destroy();
    },
  };
  return lab;
}
