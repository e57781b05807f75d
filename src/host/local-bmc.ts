/**
 * The real LocalBmc: the watchdog timer commands of IPMI 2.0 (chapter 27), sent to the host's own BMC. In labs, a Unix
 * socket outside /dev can take the place of the device. It receives one request per connection, and returns the response.
 */
import { connect } from 'node:net';
import { type Commands, HostError, type LocalBmc, type Millis } from '#src/base/ports.ts';
import { errorCode, hostError } from '#src/host/host-error.ts';
import { createIpmiThread } from '#src/host/ipmi-thread.ts';
import { requestRealTime } from '#src/host/real-time.ts';

const APP = 0x06;
const COMMANDS = { 'Reset Watchdog Timer': 0x22, 'Set Watchdog Timer': 0x24, 'Get Watchdog Timer': 0x25 };

const DONT_LOG = 0x80;
const RUNNING = 0x40;
const USE_MASK = 0x07;
/** The timer use "SMS/OS". A peer ignores the timers of the firmware and the boot loader. */
const BY_THE_SYSTEM = 4;
/** The timeout action and the pre-timeout interrupt. */
const ACTION_MASK = 0x77;
const COUNT: Millis = 100;

/** The kernel reports its own timeouts and interface errors as completion codes too. */
const REASONS: Readonly<Record<number, string>> = {
  192: 'it is busy',
  193: 'it does not support this command',
  195: 'it does not respond',
  209: 'its firmware is being updated',
  210: 'it is starting',
  212: 'the host is not permitted to send this command',
};
/** The kernel normally reports a timeout much earlier. */
const RESPONSE_WITHIN: Millis = 30_000;

export function createLocalBmc(commands: Pick<Commands, 'run'>, within = RESPONSE_WITHIN): LocalBmc {
  // A thread of its own keeps a hung BMC from delaying the watchdog of the chipset.
  const thread = createIpmiThread((id) => void requestRealTime(commands, id));

  /** Resolves with the data after the completion code. */
  async function send(
    device: string,
    name: keyof typeof COMMANDS,
    data: readonly number[] = [],
  ): Promise<Buffer> {
    const exchange = device.startsWith('/dev/') ? thread.exchange : throughSocket;
    const request = Uint8Array.of(APP, COMMANDS[name], ...data);
    const response = await exchange(device, request, within).catch((error: unknown) => {
      throw errorCode(error) === 'ETIMEDOUT'
        ? new HostError('ETIMEDOUT', 'the BMC does not respond')
        : hostError(error, `use ${device}`);
    });
    const [code = 0xff] = response;
    if (code === 0) return Buffer.from(response.subarray(1));
    const reason = REASONS[code] === undefined ? '' : `${REASONS[code]}, `;
    throw new HostError('EIO', `the BMC did not execute ${name} (${reason}code 0x${code.toString(16)})`);
  }

  return {
    async readTimer(device) {
      const data = await send(device, 'Get Watchdog Timer');
      if (data.length < 8)
        throw new HostError('EIO', 'the response of the BMC to Get Watchdog Timer is too short');
      return {
        isRunning: (data.readUInt8(0) & RUNNING) !== 0,
        isBySystem: (data.readUInt8(0) & USE_MASK) === BY_THE_SYSTEM,
        hasAction: (data.readUInt8(1) & ACTION_MASK) !== 0,
        initialMs: data.readUInt16LE(4) * COUNT,
        remainingMs: data.readUInt16LE(6) * COUNT,
      };
    },
    async setTimer(device, timeout) {
      const counts = timeout / COUNT;
      // The fourth byte clears the flag of an earlier expiry, which some firmware reports at boot.
      const settings = [DONT_LOG | BY_THE_SYSTEM, 0, 0, 1 << BY_THE_SYSTEM, counts & 0xff, counts >> 8];
      await send(device, 'Set Watchdog Timer', settings);
    },
    async startTimer(device) {
      await send(device, 'Reset Watchdog Timer');
    },
  };
}

function throughSocket(device: string, request: Uint8Array, within: Millis): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    const socket = connect(device).unref();
    socket.setTimeout(within, () => socket.destroy(new HostError('ETIMEDOUT', 'timed out')));
    socket.on('data', (chunk: Buffer) => chunks.push(chunk));
    socket.on('error', reject).on('end', () => resolve(Buffer.concat(chunks)));
    socket.write(request);
  });
}
