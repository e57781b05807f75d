/** Intercepts the datagrams of the built-in agent, so that a test can drop, delay or modify them. */
import { setTimeout } from 'node:timers/promises';
import type { Datagrams } from '#src/base/ports.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import { NO_PROGRAMS, realPorts } from './world.ts';

/** Forwards a datagram by calling `pass`, which a filter may skip, delay, repeat or call with other data. */
export type Filter = (packet: Buffer, pass: (packet: Buffer) => void) => void;

export interface Tap {
  /** No programs are available, including ipmitool. */
  readonly ports: AgentPorts;
  toBmc: Filter;
  fromBmc: Filter;
  /** The number of open sockets. */
  sockets: number;
}

export const PASS: Filter = (packet, pass) => pass(packet);

export function createTap(): Tap {
  const real = realPorts();
  const datagrams: Datagrams = {
    async open(local, receive, failed) {
      const socket = await real.datagrams.open(
        local,
        (packet, from) => tap.fromBmc(Buffer.from(packet), (passed) => receive(passed, from)),
        failed,
      );
      let isOpen = true;
      tap.sockets += 1;
      return {
        send: (packet, to) => tap.toBmc(Buffer.from(packet), (passed) => socket.send(passed, to)),
        close() {
          if (isOpen) tap.sockets -= 1;
          isOpen = false;
          socket.close();
        },
      };
    },
  };
  const tap: Tap = {
    ports: { ...real, datagrams, commands: NO_PROGRAMS },
    toBmc: PASS,
    fromBmc: PASS,
    sockets: 0,
  };
  return tap;
}

/** Applies `filter` to the datagram with this number (starting at 1), and forwards all others. */
export function only(number: number, filter: Filter): Filter {
  let seen = 0;
  return (packet, pass) => (++seen === number ? filter : PASS)(packet, pass);
}

export const LOSE: Filter = () => {};

export const DUPLICATE: Filter = (packet, pass) => {
  pass(packet);
  pass(packet);
};

/** The payload types of the IPMI 2.0 handshake. The type of each response is one higher. */
export const [OPEN_SESSION, RAKP_1, RAKP_3] = [0x10, 0x12, 0x14];

export function hasType(packet: Buffer, type: number): boolean {
  return packet[4] === 6 && packet[5] === type;
}

/** Simulates a BMC that handles one datagram at a time, and needs `ms` for each one, or for each one of `type`. */
export function slow(ms: number, type?: number): Filter {
  let queue: Promise<unknown> = Promise.resolve();
  return (packet, pass) => {
    const isSlow = type === undefined || hasType(packet, type);
    queue = queue.then(() => (isSlow ? setTimeout(ms) : undefined)).then(() => pass(packet));
  };
}
