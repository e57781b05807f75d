/** When a node that has just booted may form a view, and when it must wait. */
import { expect, test } from 'vitest';
import { decideStartUp, type StartUpInput } from '#src/membership/start-up.ts';
import { incarnation, ledgerOf, member, nodeEntry, record } from './support/samples.ts';

const ALONE: StartUpInput = {
  self: 1,
  configured: [1, 2],
  joining: [],
  arriving: [],
  confirmedDown: [],
  waited: 60_000,
  initdead: 20_000,
  ledger: ledgerOf(),
  known: [],
  quorateByVotes: false,
  startupFencing: true,
};
const fenced = (...ids: readonly number[]) =>
  ledgerOf(...ids.map((id) => record(`node:${id}`, nodeEntry('fenced'))));

const RESUMES = { isTwoNode: true, keepalive: 1_000, deadtime: 10_000, restartHold: 30_000, refusing: [] };
const WITNESSED = { resumes: { ...RESUMES, isTwoNode: false }, quorateWithWitness: true };

const cases: readonly (readonly [string, Partial<StartUpInput>, object])[] = [
  ['all nodes present: form immediately', { joining: [2], waited: 0 }, { kind: 'form' }],
  ['one missing, early: wait for initdead', { waited: 19_999 }, { kind: 'wait-initdead', missing: [2] }],
  ['one missing, later: wait for it', {}, { kind: 'wait-for-all', missing: [2] }],
  [
    'a node is still probing its services: wait for another initdead',
    { configured: [1, 2, 3], joining: [2], arriving: [2, 3], quorateByVotes: true, waited: 39_999 },
    { kind: 'wait-initdead', missing: [3], timeout: 40_000 },
  ],
  [
    'a node sends heartbeats but can never join: the wait is limited',
    { configured: [1, 2, 3], joining: [2], arriving: [2, 3], quorateByVotes: true, waited: 40_000 },
    { kind: 'form' },
  ],
  [
    'a node reports a state from a later version: it is not fenced for that',
    {
      configured: [1, 2, 3],
      joining: [2],
      arriving: [2, 3],
      foreign: [3],
      quorateByVotes: true,
      waited: 90_000,
    },
    { kind: 'wait-for-all', missing: [3] },
  ],
  ['an operator confirms the missing node: form', { confirmedDown: [2], waited: 0 }, { kind: 'form' }],
  [
    'an operator confirms the wrong one',
    { configured: [1, 2, 3], confirmedDown: [2] },
    { kind: 'wait-for-all', missing: [3] },
  ],
  [
    'the last survivor of three has no quorum, and waits for one',
    { configured: [1, 2, 3], ledger: fenced(2, 3), quorate: false },
    { kind: 'wait-for-all', missing: [2, 3] },
  ],
  ['the last survivor continues', { ledger: fenced(2), known: [member(1)] }, { kind: 'form' }],
  [
    'the last survivor sees its peer with another key: the peer may also have continued',
    { ledger: fenced(2), known: [member(1)], unread: [2] },
    { kind: 'wait-for-all', missing: [2] },
  ],
  [
    'the last survivor waits for initdead, too',
    { ledger: fenced(2), waited: 5 },
    { kind: 'wait-initdead', missing: [2] },
  ],
  [
    'recently alone with the witness: the vote is requested immediately',
    { ledger: fenced(2), known: [member(1)], ...WITNESSED, quorate: false, waited: 5 },
    { kind: 'wait-for-all', missing: [2], keepsProofs: true },
  ],
  [
    'recently alone with the witness, and the vote is granted: the proof is kept',
    { ledger: fenced(2), ...WITNESSED, quorate: true, waited: 2_000 },
    { kind: 'form', keepsProofs: true },
  ],
  [
    'recently with the witness and the peer: the two-node shortcut does not apply',
    { ...WITNESSED, quorate: true, startupFencing: false },
    { kind: 'wait-for-all', missing: [2] },
  ],
  [
    'recently with the witness, but not alone',
    { known: [member(1), member(2)], ...WITNESSED, quorate: false, waited: 5 },
    { kind: 'wait-initdead', missing: [2], needsVote: true },
  ],
  [
    'recently alone with the witness, but the peer now sends heartbeats',
    { ledger: fenced(2), known: [member(1)], ...WITNESSED, arriving: [2], waited: 5 },
    { kind: 'wait-initdead', missing: [2] },
  ],
  [
    'fenced, but promised a view since: the peer may have continued alone',
    { ledger: fenced(2), known: [member(1), member(2)] },
    { kind: 'wait-for-all', missing: [2] },
  ],
  [
    'a peer that left is not fenced, and may be running all services',
    { ledger: ledgerOf(record('node:2', nodeEntry('left'))) },
    { kind: 'wait-for-all', missing: [2] },
  ],
  [
    'lost is not fenced',
    { ledger: ledgerOf(record('node:2', nodeEntry('lost'))) },
    { kind: 'wait-for-all', missing: [2] },
  ],
  [
    'survivor over one of two missing only',
    { configured: [1, 2, 3], ledger: fenced(2) },
    { kind: 'wait-for-all', missing: [2, 3] },
  ],
  [
    'the previous daemon recently shared a view with the peer: a deadtime is enough',
    { resumes: { ...RESUMES }, waited: 10_000 },
    { kind: 'form' },
  ],
  [
    'the same, but the deadtime has not expired',
    { resumes: { ...RESUMES }, waited: 9_999 },
    { kind: 'wait-initdead', missing: [2], timeout: 10_000 },
  ],
  [
    'the same, but its host is up, and its daemon may restart as well',
    { resumes: { ...RESUMES, refusing: [2] }, waited: 29_999 },
    { kind: 'wait-initdead', missing: [2], timeout: 30_000 },
  ],
  [
    'the same, but the peer is still probing its services',
    { resumes: { ...RESUMES }, arriving: [2], waited: 10_000 },
    { kind: 'wait-initdead', missing: [2], timeout: 40_000 },
  ],
  [
    'the same, but no node could have continued without quorum',
    { resumes: { ...RESUMES }, quorate: false },
    { kind: 'wait-for-all', missing: [2] },
  ],
  [
    'the previous daemon ran alone: listen for two keepalives',
    { resumes: RESUMES, ledger: fenced(2), waited: 1_999 },
    { kind: 'wait-initdead', missing: [2], timeout: 2_000 },
  ],
  [
    'the previous daemon ran alone: its proof is kept',
    { resumes: RESUMES, ledger: fenced(2), waited: 2_000 },
    { kind: 'form', keepsProofs: true },
  ],
  [
    'the previous daemon ran alone, but promised a view with a new incarnation of the peer',
    { resumes: RESUMES, ledger: fenced(2), known: [member(2, incarnation(9))], waited: 2_000 },
    { kind: 'wait-initdead', missing: [2], timeout: 10_000 },
  ],
  [
    'the previous daemon ran alone, but the peer now sends heartbeats',
    { resumes: RESUMES, ledger: fenced(2), arriving: [2], waited: 2_000 },
    { kind: 'wait-initdead', missing: [2], timeout: 40_000 },
  ],
  [
    'two of three after initdead: form',
    { configured: [1, 2, 3], joining: [2], quorateByVotes: true },
    { kind: 'form' },
  ],
  [
    'two of three, but startup fencing is off',
    { configured: [1, 2, 3], joining: [2], quorateByVotes: true, startupFencing: false },
    { kind: 'wait-for-all', missing: [3] },
  ],
];

test.each(cases)('%s', (_, input, decision) => {
  expect(decideStartUp({ ...ALONE, ...input })).toMatchObject(decision);
});
