/** The DRBD settings for which doctor suggests a shorter wait for a hung peer. */
import { expect, test } from 'vitest';
import { hasLongPeerTimeout } from '#src/drbd/peer-timeout.ts';

test.each<[Record<string, string>, boolean]>([
  [{}, true],
  [{ 'net/ko-count': '0' }, true],
  [{ 'net/timeout': '45', 'net/ko-count': '2' }, false],
  [{ 'net/allow-two-primaries': 'yes' }, false],
])('%j needs the suggestion: %s', (options, expected) => {
  const connections = [new Map(Object.entries(options))];
  const definition = { name: 'r0', file: '', version: 8, hosts: [], own: new Set<string>() } as const;
  expect(hasLongPeerTimeout({ ...definition, connections })).toBe(expected);
});
