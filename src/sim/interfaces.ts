/**
 * Simulates faults in the hosts' network interfaces: an interface that is down, a missing address or route, and other
 * errors from bind, connect and send. The cables between the hosts are in network.ts.
 */

/** With `no-carrier`, the cable is unplugged but no system call fails. */
export type InterfaceMode = 'up' | 'down' | 'no-address' | 'no-route' | 'no-carrier';

export type SocketCall = 'bind' | 'connect' | 'send';

export interface Interfaces {
  /** True if there are no faults anywhere, so that packets need no further checks. */
  readonly fine: boolean;
  /** Sets the state of an interface. True if that changed anything. */
  become(node: number, link: number, mode: InterfaceMode): boolean;
  /** Makes a call fail with the error code, or work again with `ok`. Returns true if that changed anything. */
  answer(node: number, link: number, call: SocketCall, error: string): boolean;
  /** Error with which a call fails now. */
  errorOf(node: number, link: number, call: SocketCall): string | undefined;
  /** Whether a packet can leave `from` and enter `to`. */
  lets(from: number, to: number, link: number): boolean;
  modeOf(node: number, link: number): InterfaceMode;
  repair(): void;
}

/** The errors that Linux returns in each state. A socket stays bound if its interface or address goes away. */
const ERRORS: Readonly<Record<InterfaceMode, Partial<Record<SocketCall, string>>>> = {
  up: {},
  down: { connect: 'ENETUNREACH', send: 'ENETUNREACH' },
  'no-address': { bind: 'EADDRNOTAVAIL', connect: 'EADDRNOTAVAIL', send: 'EINVAL' },
  'no-route': { connect: 'ENETUNREACH', send: 'ENETUNREACH' },
  'no-carrier': {},
};

export function createInterfaces(): Interfaces {
  const modes = new Map<string, InterfaceMode>();
  const errors = new Map<string, string>();
  const modeOf = (node: number, link: number): InterfaceMode => modes.get(`${node} ${link}`) ?? 'up';
  const errorOf: Interfaces['errorOf'] = (node, link, call) =>
    ERRORS[modeOf(node, link)][call] ?? errors.get(`${node} ${link} ${call}`);

  return {
    get fine() {
      return modes.size === 0 && errors.size === 0;
    },
    become(node, link, mode) {
      const before = modeOf(node, link);
      if (mode === 'up') modes.delete(`${node} ${link}`);
      else modes.set(`${node} ${link}`, mode);
      return before !== mode;
    },
    answer(node, link, call, error) {
      const key = `${node} ${link} ${call}`;
      const before = errors.get(key) ?? 'ok';
      if (error === 'ok') errors.delete(key);
      else errors.set(key, error);
      return before !== error;
    },
    errorOf,
    modeOf,
    lets(from, to, link) {
      // A host without a route can still receive packets.
      const receives = modeOf(to, link) === 'up' || modeOf(to, link) === 'no-route';
      return receives && modeOf(from, link) !== 'no-carrier' && errorOf(from, link, 'send') === undefined;
    },
    repair() {
      modes.clear();
      errors.clear();
    },
  };
}
