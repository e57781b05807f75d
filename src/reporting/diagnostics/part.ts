/** The reporting part behind `picket doctor`, `picket report` and `picket notify test`. */
import type { Part, PartContext } from '../part.ts';
import { createNodeDoctor } from './doctor.ts';
import { createNotifyTest } from './notify-test.ts';
import { createReportExchange } from './report-exchange.ts';

export function createDiagnostics(context: PartContext): Part<'diagnostics'> {
  const { run: notifyTest, answer: answerTest } = createNotifyTest(context);
  const { ask, answer: report } = createReportExchange({ ...context, node: context });
  return { methods: { ...createNodeDoctor(context), ask, report, notifyTest, 'notify-test': answerTest } };
}
