/** The setting for metrics over TCP: `[ADDRESS:]PORT`. */
import { isIP } from 'node:net';
import type { Address } from '#src/host/ports.ts';

const LOOPBACK = '127.0.0.1';

/** Returns the reason when the text is no such setting; undefined when there is none. */
export function readMetricsAddress(text: string | undefined): Address | string | undefined {
  if (text === undefined || text === '') return undefined;
  const [, address = LOOPBACK, digits = ''] = /^(?:(.*):)?(\d+)$/s.exec(text) ?? [];
  const host = address.replace(/^\[(.*)\]$/, '$1');
  const port = Number(digits);
  const isAddress = isIP(host) === (host === address ? 4 : 6);
  if (isAddress && port >= 1 && port <= 65_535) return { host, port };
  return (
    `metrics are not served at ${JSON.stringify(text.slice(0, 60))}: --metrics and PICKET_METRICS take a port ` +
    '(for this host alone), or an IP address and a port: 9750, 10.0.0.1:9750, [fd00::1]:9750'
  );
}
