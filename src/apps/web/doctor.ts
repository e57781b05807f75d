/** `picket doctor` for the page. The checks put load on every node, so they run only on request. */
import type { ControlClient } from '#src/api/client.ts';
import { examine } from '#src/apps/cli/doctor/command.ts';
import type { Clock } from '#src/base/ports.ts';
import { mapTexts, oneLine } from '#src/base/safe-text.ts';
import { withoutOutput } from '#src/base/secrets/quoted-output.ts';
import { clockTime, since as sinceText } from '#src/conditions/times.ts';
import type { DoctorView } from '#src/views/web/model.ts';
import { commandOf } from '#src/views/web/rich-text.ts';

/** Rejects with ControlError if picketd does not respond. */
export function createDoctor(client: ControlClient, clock: Clock): () => Promise<DoctorView> {
  return once(() => runChecks(client, clock));
}

/** Runs `work` at most once at a time. Concurrent callers share the result. */
export function once<T>(work: () => Promise<T>): () => Promise<T> {
  let running: Promise<T> | undefined;
  return () => {
    running ??= work().finally(() => {
      running = undefined;
    });
    return running;
  };
}

async function runChecks(client: ControlClient, clock: Clock): Promise<DoctorView> {
  const now = clock.wall();
  const { report } = await examine(client, await client.status(), now);
  const doctorView: DoctorView = {
    clock: clockTime(now, now),
    findings: report.findings.map(({ severity, text, since, steps }) => ({
      tone: severity === 'error' ? 'bad' : 'careful',
      text,
      since: since === undefined ? '' : sinceText(since, now),
      commands: steps.flatMap((step) => [
        ...(step.on === undefined ? [] : [`on ${step.on}: `]),
        commandOf(step),
      ]),
    })),
    well: report.well,
  };
  return mapTexts(doctorView, (text) => oneLine(withoutOutput(text)));
}
