/** `picket status --timing` does not promise a failover that a broken fence device prevents. */
import { expect, test } from 'vitest';
import { palette } from '#src/apps/cli/shared/terminal.ts';
import { timingText } from '#src/views/status/timing.ts';
import { healthy } from '#test/api/sample-status.ts';

test.each([
  [{ armed: 'no' }, true],
  [{ armed: 'no', alone: true }, false],
  [{ armed: 'yes' }, false],
] as const)('fencing state %j has a warning: %s', (state, hasWarning) => {
  const time = { detect: 1_000, wait: 0, fence: 1_000, total: 2_000 };
  const status = healthy({
    nodes: healthy().nodes.map((one) => ({ ...one, fencing: { ...state, why: '', proven: null } })),
    timing: {
      keepalive: 500,
      warntime: 3_000,
      deadtime: 10_000,
      longestPause: 0,
      failedSends: 0,
      links: [],
      proposal: null,
      failover: [{ node: 'node2', bmcWatchdog: 'no', failures: [{ kind: 'power-off', time }] }],
    },
  });
  const text = timingText(status, { palette: palette(), width: 200 });
  expect(text.includes('node2 cannot be fenced now')).toBe(hasWarning);
});
