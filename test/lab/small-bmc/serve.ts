/**
 * A small BMC with features that ipmi_sim lacks: cipher suite 17, a working watchdog, and a session limit. Like a real BMC, it
 * handles one request at a time and ignores unknown sessions. small-bmc.programs.test.ts verifies it with ipmitool.
 */
import { createSocket } from 'node:dgram';
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Chassis } from './chassis.ts';
import { answer, answerHost, capabilities, commandOf, control, type Parts, response } from './commands.ts';
import { type Access, createSessions } from './sessions.ts';
import { type HostRequest, serveIpmiDevice, serveSystemInterface } from './system-interface.ts';
import { createWatchdogTimer, drive, followDevice } from './watchdog.ts';

export interface SmallBmcOptions extends Pick<Access, 'users'>, Partial<Omit<Access, 'users'>> {
  readonly chassis: Chassis;
  /** Default 127.0.0.1, and a port that is free. */
  readonly host?: string;
  readonly port?: number;
  /** The host's /dev/watchdog, a plain file. */
  readonly watchdogFile?: string;
  /** The timeout with which a write arms the watchdog, because a plain file has no ioctl to set it. Default one minute. */
  readonly watchdogMs?: number;
  /** The Unix socket through which a QEMU machine uses this as its own BMC. */
  readonly hostSocket?: string;
  /** The factor by which the watchdog timer is slower than real time. */
  readonly slowdown?: number;
  /** The Unix socket that takes the place of the host's /dev/ipmi0. */
  readonly ipmiDevice?: string;
  /** The BMC does not respond to its host while this file exists. It still responds on the network. */
  readonly hangFile?: string;
  /** Called for each Open Session request. */
  readonly onLogin?: () => void;
}

export interface SmallBmc {
  readonly port: number;
  /** Commands of all sessions (`0 0x01`: network function and command), each with the id of its session. */
  readonly heard: readonly { readonly session: string; readonly command: string }[];
  /** Sessions that are open, or being opened. */
  sessions(): number;
  /** Loses all sessions, as by a restart. */
  forget(): void;
  /** Feeds the watchdog as its host would. */
  feed(): void;
  close(): Promise<void>;
}

/** Chassis Control for each action of the watchdog. */
const ON_EXPIRY = [undefined, 3, 0, 2];

export async function serveSmallBmc(options: SmallBmcOptions): Promise<SmallBmc> {
  const { chassis, host = '127.0.0.1', port = 0, watchdogFile, watchdogMs = 60_000, hostSocket } = options;
  const { ipmiDevice, hangFile } = options;
  const guid = Buffer.from('a123456789abcdefa123456789000002', 'hex');
  const access: Access = { suites: [3, 17], kg: undefined, slots: 4, guid, ...options };
  const sessions = createSessions(access);
  const heard: { session: string; command: string }[] = [];
  const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4');
  let work: Promise<unknown> = Promise.resolve();
  let open = true;
  /** A truncated datagram makes its task fail, which drops it. */
  const inTurn = (task: () => Promise<unknown>): void => {
    work = work.then(task).catch((error: unknown) => process.stderr.write(`small BMC: ${String(error)}\n`));
  };
  const watchdog = createWatchdogTimer(
    (action) =>
      inTurn(async () => {
        const what = ON_EXPIRY[action];
        if (what !== undefined && (await chassis.isOn())) await control(parts, what);
      }),
    options.slowdown,
  );
  const parts: Parts = { access, sessions, chassis, watchdog };

  async function replyTo(packet: Buffer): Promise<Buffer | undefined> {
    if (packet[3] !== 7) return undefined;
    if (packet[4] === 0) {
      const request = packet.subarray(14, 14 + packet.readUInt8(13));
      if (commandOf(request) !== '6 0x38') return undefined;
      const message = response(request, capabilities(request.subarray(6), access));
      return Buffer.concat([packet.subarray(0, 13), Buffer.of(message.length), message]);
    }
    if (packet[5] === 0x10) options.onLogin?.();
    if (packet[5] !== 0xc0) return sessions.handshake(packet);
    const { session, message } = sessions.unseal(packet) ?? {};
    if (session === undefined || message === undefined) return undefined;
    heard.push({ session: session.id.toString('hex'), command: commandOf(message) });
    return sessions.seal(session, response(message, await answer(parts, message, session)));
  }

  socket.on('message', (packet, from) =>
    inTurn(async () => {
      const reply = await replyTo(packet);
      if (reply !== undefined && open) socket.send(reply, from.port, from.address, () => {});
    }),
  );
  const unfollow =
    watchdogFile === undefined
      ? undefined
      : followDevice(watchdogFile, (what) => drive(watchdog, watchdogMs, what));
  const fromHost: HostRequest = async (...request) => {
    while (open && hangFile !== undefined && existsSync(hangFile)) await sleep(50);
    return answerHost(parts, ...request);
  };
  const inBand = [
    hostSocket === undefined ? undefined : serveSystemInterface(hostSocket, fromHost),
    ipmiDevice === undefined ? undefined : serveIpmiDevice(ipmiDevice, fromHost),
  ];
  await new Promise<void>((bound) => socket.bind(port, host, bound));
  return {
    port: socket.address().port,
    heard,
    sessions: () => sessions.all.size,
    forget: () => sessions.all.clear(),
    feed: () => drive(watchdog, watchdogMs, 'feed'),
    close() {
      open = false;
      unfollow?.();
      for (const server of inBand) server?.close();
      watchdog.stop();
      return new Promise((closed) => socket.close(closed));
    },
  };
}
