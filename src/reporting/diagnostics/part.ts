/** The reporting part behind the inspections of the host, `picket doctor`, `picket report` and `picket notify test`. */

import { type Millis, pause, waitAtMost } from '#src/host/ports.ts';
import { sizeOf } from '#src/preflight/guests/disk-check.ts';
import type { Part, PartContext } from '../part.ts';
import { createNodeDoctor } from './doctor.ts';
import { createHostWatch } from './host-watch.ts';
import { createNotifyTest } from './notify-test.ts';
import { createReportExchange } from './report-exchange.ts';

/** A slower host check raises its conditions after `picket doctor GUEST` has returned. */
const REFRESH_MS: Millis = 3_000;

export function createDiagnostics(context: PartContext): Part<'diagnostics'> {
  const { run: notifyTest, answer: answerTest } = createNotifyTest(context);
  const { ask, answer: report } = createReportExchange({ ...context, node: context });
  const watch = createHostWatch(context);
  const { start, stop, reloaded, warnings, localWarnings } = watch;
  return {
    start,
    stop,
    reloaded,
    warnings,
    localWarnings,
    methods: {
      ...createNodeDoctor(context, watch),
      'host-summary': watch.summary,
      refreshStrays: async () => void (await watch.strays.run(true)),
      async 'host-measure'({ disk }) {
        const size = disk === undefined ? undefined : await sizeOf(context.ports, disk);
        return { wall: Math.round(context.clock.wall()), ...(size !== undefined && { size }) };
      },
      async refreshChecks(hasFault) {
        if (hasFault || watch.checks.conditions().length > 0)
          await waitAtMost(context.clock, REFRESH_MS, watch.checks.run(true));
      },
      async raiseSizes(guests, found) {
        const { sizes } = watch.followUps;
        if (found.length + sizes.conditions().length === 0) return;
        await sizes.raise(found, ({ guest }) => !guests.includes(guest));
        // The core receives the warnings of the parts after a timer.
        await pause(context.clock, 1);
        await context.core.publishWarnings();
      },
      ask,
      report,
      notifyTest,
      'notify-test': answerTest,
    },
  };
}
