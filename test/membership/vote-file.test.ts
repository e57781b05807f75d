import { expect, test } from 'vitest';
import { readVote } from '#src/membership/witness/vote-file.ts';
import { writeStored } from '#src/wire/stored.ts';

const epoch = { number: 1, proposer: 1, incarnation: { boot: 'a', count: 1 } };

test.each<[object, boolean]>([
  [{}, true],
  [{ former: [{ node: 2, epoch }], boots: { 1: [{ boot: 'a', view: 1 }] } }, true],
  [{ color: 'red' }, true],
  [{ epoch: undefined }, false],
  [{ lease: null }, false],
  [{ members: '12' }, false],
  [{ former: [{ node: 2 }] }, false],
  [{ boots: { 1: [null] } }, false],
])('a vote with %j is accepted: %s', async (fields, ok) => {
  const vote = { epoch, members: [1], lease: 200, ...fields };
  const read = async () => writeStored('picket-witness', 1, JSON.stringify(vote));
  expect(await readVote({ read }, 'vote')).toEqual(
    ok ? { ok, vote } : { ok, problem: expect.stringContaining('is corrupt') },
  );
});
