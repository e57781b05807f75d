/**
 * Sends requests to the host's BMC through the kernel's ipmi_devintf (include/uapi/linux/ipmi.h), from a dedicated
 * thread. That driver has only ioctls, which Node.js lacks, so they are called through koffi.
 */
import type { Millis } from '#src/base/ports.ts';
import { createCallThread } from '#src/host/device-thread.ts';
import { koffiFile } from '#src/host/installation.ts';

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
const [SEND_COMMAND, RECEIVE_MSG_TRUNC] = [0x8028690d, 0xc030690b];
const [SYSTEM_INTERFACE, BMC_CHANNEL, RESPONSE, POLLIN, EINTR, EAGAIN] = [0x0c, 0x0f, 1, 1, 4, 11];
const memory = Buffer.alloc(1024);
let libc;
let fd;
let msgid = 0n;

function failure(code, message) {
  return Object.assign(new Error(message), { code });
}

function loadLibc(file) {
  if (!['x64', 'arm64'].includes(process.arch) || !fs.existsSync(file))
    throw failure('ENOSYS', 'this installation of Picket lacks the addon koffi.node for ' + process.arch);
  const addon = { exports: {} };
  process.dlopen(addon, file);
  const library = addon.exports.load('libc.so.6');
  return {
    ioctl: library.func('int ioctl(int, unsigned long, uintptr_t)'),
    poll: library.func('int poll(uintptr_t, unsigned long, int)'),
    errno: addon.exports.errno,
    base: addon.exports.address(memory),
  };
}

function check(result) {
  if (result >= 0) return true;
  const errno = libc.errno();
  if (errno === EINTR || errno === EAGAIN) return false;
  throw Object.assign(failure(require('node:util').getSystemErrorName(-errno), ''), { errno: -errno });
}

function isIpmi({ rdev }) {
  const link = '/sys/dev/char/' + ((rdev >> 8) & 0xfff) + ':' + (rdev & 0xff) + '/subsystem';
  return fs.existsSync(link) && fs.readlinkSync(link).endsWith('/ipmi');
}

function send([netfn, command, ...data]) {
  memory.fill(0);
  memory.writeBigUInt64LE(libc.base + 128n, 0);
  memory.writeUInt32LE(8, 8);
  memory.writeBigInt64LE(++msgid, 16);
  memory.set([netfn, command, data.length], 24);
  memory.writeBigUInt64LE(libc.base + 256n, 32);
  memory.writeInt32LE(SYSTEM_INTERFACE, 128);
  memory.writeInt16LE(BMC_CHANNEL, 132);
  memory.set(data, 256);
  if (!check(libc.ioctl(fd, SEND_COMMAND, libc.base))) throw failure('EAGAIN', 'the driver is busy');
}

function receive() {
  memory.writeInt32LE(fd, 192);
  memory.writeInt16LE(POLLIN, 196);
  check(libc.poll(libc.base + 192n, 1, 100));
  memory.writeBigUInt64LE(libc.base + 128n, 72);
  memory.writeUInt32LE(64, 80);
  memory.writeUInt16LE(512, 98);
  memory.writeBigUInt64LE(libc.base + 256n, 104);
  if (!check(libc.ioctl(fd, RECEIVE_MSG_TRUNC, libc.base + 64n))) return undefined;
  if (memory.readInt32LE(64) !== RESPONSE || memory.readBigInt64LE(88) !== msgid) return undefined;
  return Uint8Array.from(memory.subarray(256, 256 + memory.readUInt16LE(98)));
}

calls.exchange = (addon, device, request, within) => {
  if (fd === undefined) {
    const stats = fs.statSync(device);
    if (!stats.isCharacterDevice() || !isIpmi(stats)) throw failure('ENOTTY', 'it is not an IPMI device');
    libc ??= loadLibc(addon);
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
  return { exchange: (device, request, within) => call('exchange', koffiFile(), device, request, within) };
}
