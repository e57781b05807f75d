/** Implements the Taps port. The devices are not persistent, so the kernel removes them when this process exits. */
import * as fs from 'node:fs';
import { getSystemErrorName } from 'node:util';
import {
  type Commands,
  GUEST_PORT,
  type Millis,
  type PortActivity,
  type Tap,
  type Taps,
} from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';

type Ioctl = (fd: number, request: number, argument: Buffer) => void;

const NET = '/sys/class/net';
/** A bridge adopts the lowest address and the lowest MTU of its ports, so the port has the highest possible ones. */
const PORT_ADDRESS = 'fe:ff:ff:ff:ff:ff';
const PORT_MTU = '65521';
/** The numbers and layouts are those of x86-64 and arm64. */
const [TUNSETIFF, TUNSETTXFILTER, SIOCSIFHWADDR] = [0x400454ca, 0x400454d1, 0x8924];
const [IFF_TAP, IFF_NO_PI, ARPHRD_ETHER, IFNAMSIZ, IFREQ_BYTES] = [0x2, 0x1000, 1, 16, 40];
const [BR_STATE_DISABLED, BR_STATE_FORWARDING] = ['0', '3'];
const TICK_MS: Millis = 10;
const SHORTEST_AGING_MS: Millis = 10_000;
const FDB_ENTRY_BYTES = 16;
const QUEUE_FRAMES = 1_000;
const FRAME_BYTES = 128;
const TIMEOUT_MS: Millis = 10_000;

export function createTaps(commands: Pick<Commands, 'run'>): Taps {
  let ioctl: Ioctl | undefined;

  async function setLink(name: string, ...settings: readonly string[]): Promise<void> {
    const args = ['link', 'set', 'dev', name, ...settings];
    const env = { PATH: USUAL_PATH, LC_ALL: 'C' };
    const outcome = await commands.run({ file: 'ip', args, env, timeout: TIMEOUT_MS, childless: true });
    if (outcome.kind === 'exited' && outcome.code === 0) return;
    throw new Error(
      outcome.kind === 'not-started' ? outcome.reason : outcome.stderr.trim() || 'ip did not finish',
    );
  }

  async function attach(name: string, bridge: string): Promise<void> {
    // The port would otherwise get a link-local address. The file is missing on a host without IPv6.
    attempt(() => fs.writeFileSync(`/proc/sys/net/ipv6/conf/${name}/disable_ipv6`, '1'));
    // The address is set again in case udev has replaced it. The kernel applies `master` last.
    await setLink(name, 'address', PORT_ADDRESS, 'mtu', PORT_MTU, 'master', bridge);
    await setLink(name, 'type', 'bridge_slave', 'hairpin', 'on', 'flood', 'off', 'mcast_flood', 'off');
    // Older versions of ip lack this setting. Without it, the filter counts every broadcast as a dropped frame.
    attempt(() => fs.writeFileSync(`${NET}/${name}/brport/broadcast_flood`, '0'));
    await setLink(name, 'up');
  }

  return {
    async open(bridge, mac) {
      const obstacle = obstacleOf(bridge);
      if (obstacle !== undefined) return obstacle;
      let fd: number | undefined;
      try {
        ioctl ??= loadIoctl();
        fd = fs.openSync('/dev/net/tun', fs.constants.O_RDWR | fs.constants.O_NONBLOCK);
        const name = createDevice(ioctl, fd, mac);
        await attach(name, bridge);
        return tapOf(fd, name, bridge);
      } catch (error) {
        if (fd !== undefined) fs.closeSync(fd);
        return `cannot add a port: ${error instanceof Error ? error.message : error}`;
      }
    },
  };
}

function obstacleOf(bridge: string): string | undefined {
  if (!fs.existsSync(`${NET}/${bridge}/brif`)) return 'it is not a Linux bridge';
  // The port would be in the default VLAN, which proves nothing about the VLANs of the guests.
  if (read(`${bridge}/bridge/vlan_filtering`) === '1') return 'it filters VLANs';
  // The only port of a bridge would determine its address and MTU.
  return portsOf(bridge).some(isUplink) ? undefined : 'it has no uplink';
}

function loadIoctl(): Ioctl {
  if (!['x64', 'arm64'].includes(process.arch)) throw new Error(`it is not supported on ${process.arch}`);
  const { dlopen, getInt32 } = process.getBuiltinModule('node:ffi');
  const libc = dlopen(null, {
    ioctl: { arguments: ['i32', 'u64', 'pointer'], return: 'i32' },
    __errno_location: { return: 'pointer' },
  }).functions;
  const errno = libc.__errno_location();
  return (fd, request, argument) => {
    if (libc.ioctl(fd, BigInt(request), argument) < 0)
      throw new Error(`/dev/net/tun returned ${getSystemErrorName(-getInt32(errno))}`);
  };
}

/** Returns the name that the kernel has assigned. */
function createDevice(ioctl: Ioctl, fd: number, mac: string): string {
  const request = Buffer.alloc(IFREQ_BYTES);
  request.write('picket%d');
  request.writeUInt16LE(IFF_TAP | IFF_NO_PI, IFNAMSIZ);
  ioctl(fd, TUNSETIFF, request);
  // udev replaces a random address, but not one that a program has set.
  request.writeUInt16LE(ARPHRD_ETHER, IFNAMSIZ);
  request.write(PORT_ADDRESS.replaceAll(':', ''), IFNAMSIZ + 2, 'hex');
  ioctl(fd, SIOCSIFHWADDR, request);
  // This is a tun_filter with no flags and one address. Other traffic could fill the queue between two reads.
  ioctl(fd, TUNSETTXFILTER, Buffer.from(`00000100${mac}`, 'hex'));
  return request.toString('latin1', 0, request.indexOf(0));
}

function tapOf(fd: number, name: string, bridge: string): Tap {
  return {
    state() {
      const state = read(`${bridge}/brif/${name}/state`);
      if (state === undefined || obstacleOf(bridge) !== undefined) return 'gone';
      return state === BR_STATE_FORWARDING ? 'forwarding' : 'blocked';
    },
    send: (frame) => void attempt(() => fs.writeSync(fd, frame)),
    receive() {
      const frames: Uint8Array[] = [];
      while (frames.length < QUEUE_FRAMES) {
        const frame = Buffer.alloc(FRAME_BYTES);
        const length = attempt(() => fs.readSync(fd, frame));
        if (!length) break;
        frames.push(frame.subarray(0, length));
      }
      return frames;
    },
    isExternal(mac) {
      const learned = learnedAddresses(bridge).find((one) => one.mac === mac)?.port;
      return portsOf(bridge).some(
        (port) => isUplink(port) && Number(read(`${port}/brport/port_no`)) === learned,
      );
    },
    guestPorts: () => activityOf(bridge, name),
    close: () => fs.closeSync(fd),
  };
}

function activityOf(bridge: string, own: string): readonly PortActivity[] {
  const taps = portsOf(bridge).filter((port) => port !== own && !isUplink(port) && !GUEST_PORT.test(port));
  const learned = taps.length === 0 ? [] : learnedAddresses(bridge);
  const remembers = Number(read(`${bridge}/bridge/ageing_time`)) * TICK_MS >= SHORTEST_AGING_MS;
  return taps.map((name) => {
    const state = read(`${name}/brport/state`);
    const number = Number(read(`${name}/brport/port_no`));
    const learns = remembers && state === BR_STATE_FORWARDING && read(`${name}/brport/learning`) === '1';
    return {
      name,
      isDown: state === BR_STATE_DISABLED,
      frames: Number(read(`${name}/statistics/rx_packets`) ?? 0),
      bytes: Number(read(`${name}/statistics/rx_bytes`) ?? 0),
      idle: learns
        ? learned.reduce((least, { port, age }) => (port === number ? Math.min(least, age) : least), Infinity)
        : 0,
    };
  });
}

/** An entry of brforward has the address at 0, the port number at 6 and 12, the flag `is_local` at 7, and the age at 8. */
function learnedAddresses(bridge: string): readonly { mac: string; port: number; age: Millis }[] {
  const table = attempt(() => fs.readFileSync(`${NET}/${bridge}/brforward`)) ?? Buffer.alloc(0);
  const found = [];
  for (let at = 0; at + FDB_ENTRY_BYTES <= table.length; at += FDB_ENTRY_BYTES) {
    if (table[at + 7] !== 0) continue;
    const port = table.readUInt8(at + 6) + 256 * table.readUInt8(at + 12);
    found.push({ mac: table.toString('hex', at, at + 6), port, age: table.readUInt32LE(at + 8) * TICK_MS });
  }
  return found;
}

function portsOf(bridge: string): readonly string[] {
  return attempt(() => fs.readdirSync(`${NET}/${bridge}/brif`)) ?? [];
}

function isUplink(port: string): boolean {
  return !GUEST_PORT.test(port) && !fs.existsSync(`${NET}/${port}/tun_flags`);
}

function read(path: string): string | undefined {
  return attempt(() => fs.readFileSync(`${NET}/${path}`, 'latin1').trim());
}

/** An interface can disappear at any time, which `state` then reports. */
function attempt<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}
