/** The combined state of a resource that consists of several parts. */
import { expect, it } from 'vitest';
import { createSequence } from '#src/agents/sequence.ts';
import type { Agent, MonitorResult, Operation } from '#src/config/agent.ts';

const part = (status: MonitorResult['status']): Agent =>
  ({ monitor: async () => ({ status, reason: status }) }) as unknown as Agent;

it.each([
  ['not-running', { periodic: true }, 'failed'],
  ['running', { periodic: true }, 'unknown'],
  ['not-running', { probe: true }, 'unknown'],
] as const)(
  'one part is unknown and another is %s: with %j, the result is %s',
  async (other, kind, status) => {
    const agent = createSequence([part('unknown'), part(other)]);
    expect(await agent.monitor(kind as Operation, 0)).toMatchObject({ status });
  },
);
