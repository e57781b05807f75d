/** `picket status`: queries the daemon once, or every second, and prints the result. */
import type { ControlClient } from '#src/api/client.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Clock } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { check, checkLine, unknown } from '#src/views/status/check.ts';
import { statusText } from '#src/views/status/text.ts';
import { timingText } from '#src/views/status/timing.ts';
import { CliError, explain } from '../shared/run.ts';
import { palette, print, width } from '../shared/terminal.ts';
import { withCoordinatorsWaits } from './coordinator-waits.ts';
import { type Render, watchText } from './watch.ts';

export interface StatusOptions {
  readonly json?: boolean;
  readonly watch?: boolean;
  readonly timing?: boolean;
  readonly all?: boolean;
  readonly check?: boolean;
}

/** With `watch`, this never returns, and an unreachable daemon is reported on the screen instead of being fatal. */
export async function statusCommand(client: ControlClient, options: StatusOptions): Promise<number> {
  const { json = false, watch = false, timing = false } = options;
  const clock = createClock();
  if (options.check === true) {
    if (watch || timing) throw new CliError('--check cannot be combined with --watch or --timing', 2);
    return await checkCommand(client, json, clock);
  }
  const text = (status: StatusDocument): string => {
    const style = { width: width(), palette: palette(), all: options.all === true };
    return timing ? timingText(status, style) : statusText(status, style);
  };
  const query = async (): Promise<StatusDocument> => {
    const status = await client.status();
    return json || timing ? status : await withCoordinatorsWaits(status, client, clock);
  };
  if (!watch) {
    const status = await query();
    print(json ? JSON.stringify(status, null, 2) : text(status));
    return 0;
  }
  return await watchText(
    () =>
      query().then(
        (status): Render => (json ? () => JSON.stringify(status) : () => text(status)),
        (error: unknown): Render => {
          const message = explain(error);
          return () => (json ? JSON.stringify({ ok: false, error: message }) : message);
        },
      ),
    clock,
    json,
  );
}

async function checkCommand(client: ControlClient, json: boolean, clock: Clock): Promise<number> {
  const verdict = await client.status().then(
    async (status) => check(await withCoordinatorsWaits(status, client, clock)),
    (error: unknown) => unknown(explain(error)),
  );
  print(json ? JSON.stringify(verdict) : checkLine(verdict));
  return verdict.code;
}
