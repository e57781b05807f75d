/** The valid TCP addresses for metrics, and the error message for invalid ones. */
import { expect, test } from 'vitest';
import { readMetricsAddress } from '#src/apps/daemon/metrics-address.ts';

test('a port without an address listens on loopback only', () => {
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
])('rejects %j and shows examples', (text) => {
  const problem = readMetricsAddress(text);
  expect(problem).toContain(`cannot serve metrics at ${JSON.stringify(text)}. `);
  expect(problem).toContain('9750, 10.0.0.1:9750 or [fd00::1]:9750');
});
