/** The setting for metrics over TCP: `[ADDRESS:]PORT`. */
import { isIP } from 'node:net';
import type { Address } from '#src/base/ports.ts';

const LOOPBACK = '127.0.0.1';

/** Returns an error message if the text is invalid, and undefined if it is empty. */
export function readMetricsAddress(text: string | undefined): Address | string | undefined {
  if (text === undefined || text === '') return undefined;
  const [, address = LOOPBACK, digits = ''] = /^(?:(.*):)?(\d+)$/s.exec(text) ?? [];
  const host = address.replace(/^\[(.*)\]$/, '$1');
  const port = Number(digits);
  const isAddress = isIP(host) === (host === address ? 4 : 6);
  if (isAddress && port >= 1 && port <= 65_535) return { host, port };
  return (
    `cannot serve metrics at ${JSON.stringify(text.slice(0, 60))}. --metrics and PICKET_METRICS require a port ` +
    '(for loopback only), or an IP address and a port, such as 9750, 10.0.0.1:9750 or [fd00::1]:9750'
  );
}
