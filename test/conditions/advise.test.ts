/** Texts that propose commands, and the commands as data. */
import { expect, test } from 'vitest';
import { advise, joined } from '#src/conditions/advise.ts';
import { confirmDown, picket } from '#src/conditions/picket.ts';

test('the text prints each command as it is typed, and the data hold it', () => {
  const said = advise`${2} nodes are away: ${confirmDown('n 2')}, or ${advise`wait; ${picket('status')}`}.`;
  expect(said.text).toBe("2 nodes are away: picket confirm-down 'n 2', or wait; picket status.");
  expect(said.steps).toEqual([
    { command: ['picket', 'confirm-down', 'n 2'], condition: { kind: 'node-is-off', node: 'n 2' } },
    { command: ['picket', 'status'] },
  ]);
});

test('what says nothing is left out', () => {
  expect(joined([advise`a`, advise``, advise`b`], '; ')).toEqual({ text: 'a; b', steps: [] });
});
