/** Texts that suggest commands, and the same commands as data. */
import { expect, test } from 'vitest';
import { advise, joined } from '#src/conditions/advise.ts';
import { confirmDown, picket } from '#src/conditions/picket.ts';

test('each command appears verbatim in the text and in the steps', () => {
  const advice = advise`${2} nodes are away: ${confirmDown('n 2')}, or ${advise`wait; ${picket('status')}`}.`;
  expect(advice.text).toBe("2 nodes are away: picket confirm-down 'n 2', or wait; picket status.");
  expect(advice.steps).toEqual([
    { command: ['picket', 'confirm-down', 'n 2'], condition: { kind: 'node-is-off', node: 'n 2' } },
    { command: ['picket', 'status'] },
  ]);
});

test('empty parts are omitted', () => {
  expect(joined([advise`a`, advise``, advise`b`], '; ')).toEqual({ text: 'a; b', steps: [] });
});
