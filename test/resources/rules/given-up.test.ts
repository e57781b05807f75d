/** After an agent times out, nothing is reported as stopped until the agent has actually finished. */
import { expect, it } from 'vitest';
import { createRegistry } from '#src/agents/registry.ts';
import type { Agent } from '#src/config/agent.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { ports } from '#test/agents/fixture.ts';
import { until } from '#test/host/until.ts';
import { makeLocalFixture, reasonOf, web } from '#test/resources/node/local-fixture.ts';
import { NOW } from '#test/resources/service-samples.ts';
import { simAgent } from '#test/simulator/agents.ts';

const WEB = 'service:web';
const guest = { ...RESOURCE_DEFAULTS, type: 'guest', name: 'guest', id: 'guest:guest' };

it('a stop begins when the timed-out start has finished, and fails while that start is still running', async () => {
  const calls: string[] = [];
  const { promise: end, resolve: let_ } = Promise.withResolvers<void>();
  const agent: Agent = {
    ...simAgent,
    type: 'guest',
    async start({ cancel }) {
      calls.push('start');
      cancel.addEventListener('abort', () => calls.push('abort requested'));
      await end;
      calls.push('start has ended');
      return { ok: true };
    },
    async stop() {
      calls.push('stop');
      return { ok: true };
    },
  };
  const timeline = createTimeline();
  const clock = createClock(timeline, NOW, { over: false });
  const fixture = makeLocalFixture();
  // A real disk would be too slow for this clock.
  const files = { ...ports.files, writeDurably: async () => {} };
  const registry = createRegistry([agent]);
  const local = fixture.daemon([web(guest)], { registry, ports: { ...ports, clock, files } });
  async function come<T>(result: Promise<T>): Promise<T> {
    let isThere = false;
    void result.then(() => (isThere = true));
    await until('it has its result', () => {
      void timeline.run(1_000, () => {});
      return isThere;
    });
    return result;
  }
  expect(reasonOf(await come(local.start(WEB)))).toContain('the agent timed out');
  expect(calls).toEqual(['start', 'abort requested']);
  expect(reasonOf(await come(local.stop(WEB)))).toContain('an operation that timed out is still running');
  expect(local.localState(WEB)).toBe('may-run');
  const stopped = local.stop(WEB);
  let_();
  expect(await come(stopped)).toEqual({ ok: true });
  expect(calls).toEqual(['start', 'abort requested', 'start has ended', 'stop']);
  await come(fixture.clearAll());
});
