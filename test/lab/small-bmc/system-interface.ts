/**
 * The small BMC's interface to a QEMU host (`ipmi-bmc-extern`), whose kernel uses it like an onboard chip. A message consists
 * of a number, the request or response, and a checksum. Framing bytes are escaped.
 */
import { createServer, type Server } from 'node:net';

const END_OF_MESSAGE = 0xa0;
/** Terminates QEMU's own notifications, which need no response. */
const END_OF_COMMAND = 0xa1;
const ESCAPE = 0xaa;
const ESCAPED = 0x10;
const FRAMING = [END_OF_MESSAGE, END_OF_COMMAND, ESCAPE];

/** Gives the completion code and the data of the response. */
export type HostRequest = (netFn: number, command: number, data: Buffer) => Promise<readonly number[]>;

/** Listens on that unix socket, for each boot of the host. */
export function serveSystemInterface(path: string, answer: HostRequest): Server {
  return createServer((socket) => {
    let message: number[] = [];
    let isEscaped = false;

    async function reply([number = 0, target = 0, command = 0, ...data]: readonly number[]): Promise<void> {
      const body = await answer(target >> 2, command, Buffer.from(data.slice(0, -1)));
      socket.write(framed([number, target | 4, command, ...body]));
    }

    // The host may lose its power at any time.
    socket.on('error', () => {});
    socket.on('data', (bytes: Buffer) => {
      for (const byte of bytes) {
        if (byte === END_OF_MESSAGE) void reply(message);
        if (byte === END_OF_MESSAGE || byte === END_OF_COMMAND) message = [];
        else if (byte !== ESCAPE) message.push(isEscaped ? byte & ~ESCAPED : byte);
        isEscaped = byte === ESCAPE;
      }
    });
  }).listen(path);
}

/** Takes the place of /dev/ipmi0 on a host without a kernel of its own, as src/host/local-bmc.ts expects. */
export function serveIpmiDevice(path: string, answer: HostRequest): Server {
  return createServer((socket) => {
    socket.on('error', () => {});
    socket.once('data', (request: Buffer) => {
      const [netFn = 0, command = 0] = request;
      void answer(netFn, command, request.subarray(2)).then((body) => socket.end(Buffer.from(body)));
    });
  }).listen(path);
}

function framed(bytes: readonly number[]): Buffer {
  const whole = [...bytes, -bytes.reduce((a, b) => a + b, 0) & 0xff];
  const escaped = whole.flatMap((byte) => (FRAMING.includes(byte) ? [ESCAPE, byte | ESCAPED] : [byte]));
  return Buffer.from([...escaped, END_OF_MESSAGE]);
}
