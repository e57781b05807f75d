/** `clusvcadm -n NAME` resolves abbreviated node names, and rejects ambiguous ones. */
import { expect, test } from 'vitest';
import { matchNode } from '#src/apps/cli/rgmanager/clusvcadm-request.ts';

const MEMBERS = [
  'node1',
  'node2',
  'node10',
  'db1.example.com',
  'db10.example.com',
  'Store-a.example.com',
  'west.a.example.com',
  'west.b.example.com',
];

test.each([
  ['node1', 'node1'],
  ['NODE2', 'node2'],
  ['store-A.example.com', 'Store-a.example.com'],
])('%s matches %s exactly', (wanted, node) => {
  expect(matchNode(wanted, MEMBERS)).toEqual({ kind: 'found', node, lines: [] });
});

test.each([
  ['node1.example.com', 'node1'],
  ['Node10.example.com', 'node10'],
  ['db1', 'db1.example.com'],
  ['store', 'Store-a.example.com'],
  ['west.b', 'west.b.example.com'],
])('%s is reported as the closest match for %s', (wanted, node) => {
  const lines = [`'${wanted}' not in membership list`, `Closest match: '${node}'`];
  expect(matchNode(wanted, MEMBERS)).toEqual({ kind: 'found', node, lines });
});

test.each([
  ['db', 'More than one possible match'],
  ['node', 'More than one possible match'],
  ['west', 'More than one possible match'],
  ['node3', 'No matches'],
  ['node20', 'No matches'],
  ['west.c.example.com', 'No matches'],
  ['node1-old.example.com', 'No matches'],
])('%s matches no single node', (wanted, output) => {
  const lines = [`'${wanted}' not in membership list`, `${output} for '${wanted}' found`];
  expect(matchNode(wanted, MEMBERS)).toEqual({ kind: 'none', lines });
});
