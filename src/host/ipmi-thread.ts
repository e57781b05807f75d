/**
 * Sends requests to the host's BMC through the kernel's ipmi_devintf (include/uapi/linux/ipmi.h), from a dedicated
 * thread. That driver has only ioctls, which are called through node:ffi.
 */
import type { Millis } from '#src/base/ports.ts';
import { createCallThread } from '#src/host/device-thread.ts';

export interface IpmiThread {
  /**
   * `request` is the network function, the command and the data. Resolves with the completion code and the data.
   * Rejects with the system error.
   */
  exchange(device: string, request: Uint8Array, within: Millis): Promise<Uint8Array>;
}

/**
 * The layouts and the ioctl numbers are those of x86-64 and arm64. One buffer holds all structures:
 *
 * | offset | structure                                                                    |
 * | ------ | ---------------------------------------------------------------------------- |
 * | 0      | ipmi_req: addr, addr_len, msgid, netfn, cmd, data_len, data                  |
 * | 64     | ipmi_recv: recv_type, addr, addr_len, msgid, netfn, cmd, data_len, data      |
 * | 128    | ipmi_system_interface_addr: addr_type, channel, lun; then the sender address |
 * | 192    | pollfd                                                                       |
 * | 256    | the data of the request, then that of the response                           |
 *
 * The device is checked before it is opened, because opening a watchdog by mistake would reset the host. It is closed
 * after every failure, so that an operator can reload the driver. The wait is sliced, because the process cannot exit
 * while the thread is in a system call.
 */
const CALLS = `
const [SEND_COMMAND, RECEIVE_MSG_TRUNC] = [0x8028690dn, 0xc030690bn];
const [SYSTEM_INTERFACE, BMC_CHANNEL, RESPONSE, POLLIN] = [0x0c, 0x0f, 1, 1];
const ffi = require('node:ffi');
const libc = ffi.dlopen(null, {
  ioctl: { arguments: ['i32', 'u64', 'pointer'], return: 'i32' },
  poll: { arguments: ['pointer', 'u64', 'i32'], return: 'i32' },
  __errno_location: { return: 'pointer' },
}).functions;
const ERRNO = libc.__errno_location();
const memory = Buffer.alloc(1024);
const base = ffi.getRawPointer(memory);
let fd;
let msgid = 0n;

function failure(code, message) {
  return Object.assign(new Error(message), { code });
}

function ioctl(request, argument) {
  if (libc.ioctl(fd, request, argument) >= 0) return;
  const errno = -ffi.getInt32(ERRNO);
  throw Object.assign(failure(require('node:util').getSystemErrorName(errno), ''), { errno });
}

function isIpmi({ rdev }) {
  const link = '/sys/dev/char/' + ((rdev >> 8) & 0xfff) + ':' + (rdev & 0xff) + '/subsystem';
  return fs.existsSync(link) && fs.readlinkSync(link).endsWith('/ipmi');
}

function send([netfn, command, ...data]) {
  memory.fill(0);
  memory.writeBigUInt64LE(base + 128n, 0);
  memory.writeUInt32LE(8, 8);
  memory.writeBigInt64LE(++msgid, 16);
  memory.set([netfn, command, data.length], 24);
  memory.writeBigUInt64LE(base + 256n, 32);
  memory.writeInt32LE(SYSTEM_INTERFACE, 128);
  memory.writeInt16LE(BMC_CHANNEL, 132);
  memory.set(data, 256);
  ioctl(SEND_COMMAND, base);
}

function receive() {
  memory.writeInt32LE(fd, 192);
  memory.writeInt16LE(POLLIN, 196);
  if (libc.poll(base + 192n, 1n, 100) < 1) return undefined;
  memory.writeBigUInt64LE(base + 128n, 72);
  memory.writeUInt32LE(64, 80);
  memory.writeUInt16LE(512, 98);
  memory.writeBigUInt64LE(base + 256n, 104);
  ioctl(RECEIVE_MSG_TRUNC, base + 64n);
  if (memory.readInt32LE(64) !== RESPONSE || memory.readBigInt64LE(88) !== msgid) return undefined;
  return Uint8Array.from(memory.subarray(256, 256 + memory.readUInt16LE(98)));
}

calls.exchange = (device, request, within) => {
  if (fd === undefined) {
    const stats = fs.statSync(device);
    if (!stats.isCharacterDevice() || !isIpmi(stats)) throw failure('ENOTTY', 'it is not an IPMI device');
    if (!['x64', 'arm64'].includes(process.arch)) throw failure('ENOSYS', 'it is not supported on ' + process.arch);
    fd = fs.openSync(device, fs.constants.O_RDWR);
  }
  let response;
  try {
    send(request);
    for (const end = performance.now() + within; response === undefined; response = receive())
      if (performance.now() > end) throw failure('ETIMEDOUT', 'timed out');
    return response;
  } finally {
    if (response?.[0] !== 0) fd = void fs.closeSync(fd);
  }
};`;

/** One thread serves one device. It starts at the first request, and `started` then receives its kernel thread ID. */
export function createIpmiThread(started: (thread: number) => void): IpmiThread {
  const { call } = createCallThread(CALLS, started);
  return { exchange: (device, request, within) => call('exchange', device, request, within) };
}
