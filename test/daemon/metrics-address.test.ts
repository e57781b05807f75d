/** Where metrics are served over TCP: what may be set, and what is said of anything else. */
import { expect, test } from 'vitest';
import { readMetricsAddress } from '#src/apps/daemon/metrics-address.ts';

test('a port alone is for this host; others need an address', () => {
  expect(readMetricsAddress('')).toBeUndefined();
  expect(readMetricsAddress('9750')).toEqual({ host: '127.0.0.1', port: 9750 });
  expect(readMetricsAddress('10.0.0.1:9750')).toEqual({ host: '10.0.0.1', port: 9750 });
  expect(readMetricsAddress('[fd00::1]:9750')).toEqual({ host: 'fd00::1', port: 9750 });
  expect(readMetricsAddress('0.0.0.0:9750')).toEqual({ host: '0.0.0.0', port: 9750 });
});

test.each([
  'yes',
  ':9750',
  '0',
  '65536',
  'node1:9750',
  'fd00::1:9750',
  '[10.0.0.1]:9750',
  '10.0.0.1:',
  '10.0.0.1',
  '1\n2',
])('%j is refused with an example', (text) => {
  const problem = readMetricsAddress(text);
  expect(problem).toContain(`metrics are not served at ${JSON.stringify(text)}: `);
  expect(problem).toContain('9750, 10.0.0.1:9750, [fd00::1]:9750');
});
