/** The single faults that the reference pair must survive without an operator. */
import { setTimeout as sleep } from 'node:timers/promises';
import { silence } from '../faults.ts';
import { bmcAddress } from '../network.ts';
import { HOSTS, type Pair, peerOf } from './pair.ts';
import { bridgeLines, ipBatch } from './wiring.ts';

export interface Row<Hosts extends Pair = Pair> {
  readonly number: number;
  readonly fault: string;
  /** What happens to the guest of the affected host. The peer's guest always stays. */
  readonly guest: 'stays' | 'migrates' | 'stays or migrates' | 'restarts';
  inject(pair: Hosts, host: string): Promise<unknown>;
  /** Restarts the peer, and thus both guests, after they have served their clients during the fault. */
  restartPeer?(pair: Hosts, peer: string): Promise<unknown>;
  /** Omitted if the fault ends within `inject`. */
  undo?(pair: Hosts, host: string): Promise<unknown>;
}

const setCable = (pair: Pair, state: 'up' | 'down'): Promise<unknown> =>
  Promise.all(HOSTS.map((host) => pair.setLink(host, 'lan1', state)));

const setRouter = (pair: Pair, state: 'up' | 'down'): Promise<unknown> =>
  ipBatch(`${pair.prefix}sw`, [`link set lan0router ${state}`]);

const signal = (unit: string, name: string): string => `systemctl kill --kill-who=main -s ${name} ${unit}`;

const daemonRows = (program: string, unit: string): readonly Row[] => [
  {
    number: 11,
    fault: `${program} is killed`,
    guest: 'stays',
    inject: (pair, host) => pair.shell(host, signal(unit, 'KILL')),
  },
  {
    number: 11,
    fault: `${program} stalls for 8 s`,
    guest: 'stays',
    inject: (pair, host) => pair.shell(host, `${signal(unit, 'STOP')}; sleep 8; ${signal(unit, 'CONT')}`),
  },
];

export const rowsNumbered = (...numbers: readonly number[]): readonly Row[] =>
  ROWS.filter(({ number }) => numbers.includes(number));

export const ROWS: readonly Row[] = [
  {
    number: 1,
    fault: 'a host is powered off',
    guest: 'restarts',
    inject: (pair, host) => pair.powerOff(host),
    undo: (pair, host) => pair.powerOn(host),
  },
  {
    number: 4,
    fault: 'the replication cable fails',
    guest: 'stays',
    inject: (pair) => setCable(pair, 'down'),
    undo: (pair) => setCable(pair, 'up'),
  },
  {
    number: 5,
    fault: "a host's LAN cable fails",
    guest: 'migrates',
    inject: (pair, host) => pair.setLink(host, 'lan0', 'down'),
    undo: (pair, host) => pair.setLink(host, 'lan0', 'up'),
  },
  {
    number: 6,
    fault: 'the switch is down for 100 s, and its ports return 30 s apart',
    // The guest of the host whose port returns last may migrate in the meantime.
    guest: 'stays or migrates',
    async inject(pair, host) {
      await Promise.all(HOSTS.map((one) => pair.setLink(one, 'lan0', 'down')));
      await sleep(100_000);
      await pair.setLink(peerOf(host), 'lan0', 'up');
      await sleep(30_000);
      await pair.setLink(host, 'lan0', 'up');
    },
  },
  {
    number: 10,
    fault: "a host's networking is restarted",
    guest: 'stays',
    inject(pair, host) {
      const lines = bridgeLines(HOSTS.indexOf(host)).map((line) => `ip ${line}`);
      return pair.shell(host, ['ip link set eth0 down', 'ip link del br0', ...lines].join('\n'));
    },
  },
  ...daemonRows('picketd', 'picket'),
  ...daemonRows('libvirtd', 'libvirtd'),
  {
    number: 12,
    fault: 'Picket is stopped on a host, which is then unplugged',
    guest: 'migrates',
    async inject(pair, host) {
      await pair.shell(host, 'systemctl stop picket');
      await silence(pair.prefix, [bmcAddress(HOSTS.indexOf(host))]);
      await pair.powerOff(host);
      await pair.setLink(peerOf(host), 'lan1', 'down');
    },
    async undo(pair, host) {
      await silence(pair.prefix, []);
      await pair.setLink(peerOf(host), 'lan1', 'up');
      await pair.powerOn(host);
    },
  },
  {
    number: 15,
    fault: 'the router fails',
    guest: 'stays',
    inject: (pair) => setRouter(pair, 'down'),
    undo: (pair) => setRouter(pair, 'up'),
  },
];
