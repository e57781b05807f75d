/** The reporting part behind the inspections of the host, `picket doctor`, `picket report` and `picket notify test`. */
import { type Millis, waitAtMost } from '#src/base/ports.ts';
import type { Part, PartContext } from '../part.ts';
import { createNodeDoctor } from './doctor.ts';
import { createHostWatch } from './host-watch.ts';
import { createNotifyTest } from './notify-test.ts';
import { createReportExchange } from './report-exchange.ts';

/** A slower host check raises its conditions after `picket doctor GUEST` has returned. */
const REFRESH_MS: Millis = 3_000;

export function createDiagnostics(context: PartContext): Part<'diagnostics'> {
  const watch = createHostWatch(context);
  return {
    ...watch.part,
    methods: {
      ...createNodeDoctor(context, watch),
      'host-summary': watch.summary,
      refreshStrays: async () => void (await watch.strays.run(true)),
      async refreshChecks(hasFault) {
        if (hasFault || watch.checks.conditions().length > 0)
          await waitAtMost(context.clock, REFRESH_MS, watch.checks.run(true));
      },
      ...createReportExchange(context),
      ...createNotifyTest(context),
    },
  };
}
