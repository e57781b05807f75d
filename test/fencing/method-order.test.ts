/** The fence of a lost node does not begin with a device that is known to be silent. */
import { expect, test } from 'vitest';
import type { Clock } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { outagesOf } from '#src/fencing/agents/outages.ts';
import type { AgentAnswer } from '#src/fencing/drivers/driver.ts';
import { responsiveFirst } from '#src/fencing/method-order.ts';

const ANSWERS = {
  on: { kind: 'power', on: true, ms: 1 },
  silent: { kind: 'failed', failure: 'silent', reason: '', ms: 1 },
  login: { kind: 'failed', failure: 'login', reason: '', ms: 1 },
} as const satisfies Record<string, AgentAnswer>;

/** A number is the age of a call that has not returned, in ms. */
test.each<[readonly (keyof typeof ANSWERS | number)[], string]>([
  [['on', 'on'], '0 1'],
  [['silent', 'on'], '1 0'],
  [['silent', 'silent', 'on'], '2 0 1'],
  [['silent', 'login', 'on'], '2 0 1'],
  [['silent', 'login'], '0 1'],
  [['login', 'on'], '0 1'],
  [[4_000, 'on'], '0 1'],
  [[6_000, 'on'], '1 0'],
])('after the checks %j, the order is %s', (checks, order) => {
  let now = 0;
  const clock = { now: () => now } as Clock;
  const methods = checks.map((check, index) => {
    const device: FenceDevice = {
      name: 'd',
      agent: `fence_${index}`,
      action: 'reboot',
      attributes: {},
      timeout: 60_000,
    };
    const outages = outagesOf(clock, device, 'n2');
    now = typeof check === 'number' ? -check : 0;
    outages.begin();
    if (typeof check === 'string') outages.record('status', ANSWERS[check]);
    return { name: String(index), devices: [device] };
  });
  expect(
    responsiveFirst(clock, methods, 'n2')
      .map(({ name }) => name)
      .join(' '),
  ).toBe(order);
});
