/** Simulates faults in the hosts' network interfaces, and the resulting errors from bind, connect and send. */

/** With `no-carrier`, the cable is unplugged but no system call fails. */
export type InterfaceMode = 'up' | 'down' | 'no-address' | 'no-route' | 'no-carrier';

export type SocketCall = 'bind' | 'connect' | 'send';

/** The errors that Linux returns in each state. A socket stays bound if its interface or address goes away. */
const ERRORS: Readonly<Record<InterfaceMode, Partial<Record<SocketCall, string>>>> = {
  up: {},
  down: { connect: 'ENETUNREACH', send: 'ENETUNREACH' },
  'no-address': { bind: 'EADDRNOTAVAIL', connect: 'EADDRNOTAVAIL', send: 'EINVAL' },
  'no-route': { connect: 'ENETUNREACH', send: 'ENETUNREACH' },
  'no-carrier': {},
};

export class Interfaces {
  protected readonly modes = new Map<string, InterfaceMode>();

  /** True if there are no faults anywhere, so that packets need no further checks. */
  get fine(): boolean {
    return this.modes.size === 0;
  }

  /** Sets the state of an interface. True if that changed anything. */
  become(node: number, link: number, mode: InterfaceMode): boolean {
    const before = this.modeOf(node, link);
    if (mode === 'up') this.modes.delete(`${node} ${link}`);
    else this.modes.set(`${node} ${link}`, mode);
    return before !== mode;
  }

  modeOf(node: number, link: number): InterfaceMode {
    return this.modes.get(`${node} ${link}`) ?? 'up';
  }

  /** Error with which a call fails now. */
  errorOf(node: number, link: number, call: SocketCall): string | undefined {
    return ERRORS[this.modeOf(node, link)][call];
  }

  /** Whether a packet can leave `from` and enter `to`. A host without a route can still receive packets. */
  lets(from: number, to: number, link: number): boolean {
    const sends = this.modeOf(from, link) !== 'no-carrier' && this.errorOf(from, link, 'send') === undefined;
    return sends && ['up', 'no-route'].includes(this.modeOf(to, link));
  }
}
