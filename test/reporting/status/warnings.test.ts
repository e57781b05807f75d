/** Warnings reach the other members through the ledger. */
import { expect, test } from 'vitest';
import { publishedByPeers } from '#src/cluster/health/published-warnings.ts';
import { OWN_WARNINGS, type StoredWarning } from '#src/cluster/ledger/warning-records.ts';
import { condition, outline } from '#src/conditions/full-catalog.ts';
import { relayed } from '#src/reporting/status/relayed-warning.ts';

const OWN = [
  condition('daemon.restarting', { node: 'n2', count: 4, since: 5 }),
  condition('ledger.damaged', { cause: 'the ledger is corrupt' }),
];
const warningsRecord = (warnings: readonly StoredWarning[]) => OWN_WARNINGS.normalize({ warnings });
const CURRENT = warningsRecord(OWN);

function seenByPeer(record: object) {
  const nodes = [1, 2].map((id) => ({ id, name: `n${id}` }));
  const ledger = new Map([[OWN_WARNINGS.key(2), { value: JSON.parse(JSON.stringify(record)) }]]);
  const input = { config: { nodes }, self: 1, view: { members: nodes }, ledger };
  return publishedByPeers(input as unknown as Parameters<typeof publishedByPeers>[0]).map(relayed);
}

test('a peer reads the warnings, and names their node', () => {
  expect(seenByPeer(CURRENT)).toMatchObject([
    { code: 'daemon.restarting', node: 'n2', reportedBy: 'n2', text: OWN[0]?.text, since: 5 },
    {
      code: 'ledger.damaged',
      node: 'n2',
      text: 'n2: the ledger is corrupt',
      summary: 'the ledger is corrupt',
    },
  ]);
});

test('a warning that only a newer peer defines is reported as an error, with its commands', () => {
  const steps = [{ command: ['picket', 'doctor'] }];
  expect(seenByPeer({ warnings: [{ code: 'future.fault', text: 'a new fault', steps }] })).toMatchObject([
    { code: 'legacy.warning', severity: 'error', text: 'n2: a new fault', steps: [{ on: 'n2' }] },
  ]);
});

test('a coordinator stores the record as it was sent', () => {
  const sent = JSON.stringify(CURRENT);
  expect(JSON.stringify(warningsRecord(JSON.parse(sent).warnings))).toBe(sent);
});

test("a peer's warning keeps its cause, impact and remedies", () => {
  const [disk, journal] = seenByPeer(
    warningsRecord([
      condition('ledger.write-failed', { node: 'n2', cause: 'disk full' }),
      condition('journal.write-failed', { cause: 'read-only' }),
    ]),
  );
  expect(disk).toMatchObject({ cause: 'disk full', ends: [{ manual: true, steps: [{ on: 'n2' }] }] });
  expect(journal && outline(journal)).toMatchObject({
    cause: 'read-only',
    impact: 'no services start on n2',
  });
});
