/** The reporter validates the replies that the core passes on unchecked. */
import { expect, test } from 'vitest';
import { createContext } from '#src/reporting/context.ts';

test.each([
  ['doctor', { came: 1, left: 2, started: 0, status: {} }, '.status.version'],
  ['doctor-publish', {}, '.status'],
])('an incomplete reply to %s is an error', async (call, reply, detail) => {
  const core = { state: { self: { id: 1, incarnation: {} } } };
  const actions = { ask: () => Promise.resolve({ reply }) };
  const { rpc } = createContext(
    { ports: {} } as never,
    core as never,
    actions as never,
    {} as never,
    new Map(),
  );
  expect(await rpc().ask(2, call as 'doctor', {})).toMatchObject({ kind: 'invalid-reply', detail });
});
