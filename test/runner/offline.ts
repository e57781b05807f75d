/** Keeps the tests off the machine's network. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** A wrapper that runs a command in a network namespace with only a loopback interface. */
export const OFFLINE: string = `${import.meta.dirname}/offline.sh`;

/** The wrapper requires root and iproute2. */
export function canRunOffline(): boolean {
  return spawnSync(OFFLINE, ['true']).status === 0;
}

/** The number of IPv4 packets and connections in this network namespace that have had no route, including DNS queries. */
export function unroutedPackets(): number {
  const [names = [], values = []] = readFileSync('/proc/net/snmp', 'utf8')
    .split('\n')
    .map((line) => line.split(' '));
  return Number(values[names.indexOf('OutNoRoutes')]);
}
