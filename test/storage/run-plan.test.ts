/** A storage command yields to another operation between two steps. */
import { expect, test } from 'vitest';
import { execute, success } from '#src/apps/storage/plan.ts';

test('a refusal stops the plan before its next step, without a rollback', async () => {
  const done: string[] = [];
  const steps = ['first', 'second'].map((text) => ({
    text,
    run: async () => done.push(text),
    undo: async () => done.push(`undo ${text}`),
  }));
  async function beforeStep(): Promise<void> {
    if (done.length > 0) throw new Error('the cluster is shutting down');
  }
  await expect(execute({ steps, result: success('') }, () => {}, beforeStep)).rejects.toThrow(
    'shutting down',
  );
  expect(done).toEqual(['first']);
});
