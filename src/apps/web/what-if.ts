/**
 * `picket simulate --all` for the web page: simulates every single failure with the active cluster.xml. The simulation
 * runs in a separate process so that the page stays responsive.
 */
import type { ControlClient } from '#src/api/client.ts';
import { refuse } from '#src/api/problem.ts';
import { configText } from '#src/apps/cli/shared/active-config.ts';
import {
  type AllFailuresResult,
  everyFailureRows,
  everyFailureTitle,
} from '#src/apps/cli/simulate/every-failure-text.ts';
import type { Commands, Millis } from '#src/base/ports.ts';
import { mapTexts, oneLine } from '#src/base/safe-text.ts';
import { withoutOutput } from '#src/base/secrets/quoted-output.ts';
import type { WhatIfView } from '#src/views/web/model.ts';
import { TONES, tableOf } from '#src/views/web/tones.ts';
import { once } from './doctor.ts';

export interface WhatIfOptions {
  readonly client: ControlClient;
  readonly commands: Commands;
  /** Path of `picket`. */
  readonly program: string;
  readonly socket: string;
  /** Search path for programs. */
  readonly path: string;
}

/** Simulating many services on many nodes takes minutes. */
const TIMEOUT: Millis = 10 * 60_000;

/** Rejects with ProblemError if the simulation fails, and with ControlError if picketd does not respond. */
export function createWhatIf(options: WhatIfOptions): () => Promise<WhatIfView> {
  return once(() => simulate(options));
}

async function simulate({ client, commands, program, socket, path }: WhatIfOptions): Promise<WhatIfView> {
  const text = await configText(client);
  const outcome = await commands.run({
    file: program,
    args: ['--socket', socket, 'simulate', '/dev/stdin', '--all', '--json'],
    env: { PATH: path },
    input: text,
    timeout: TIMEOUT,
  });
  if (outcome.kind === 'exited' && outcome.code === 0) {
    const results = JSON.parse(outcome.stdout) as AllFailuresResult;
    const table = tableOf(everyFailureRows(results, TONES));
    return mapTexts({ title: everyFailureTitle(results), table }, (text) => oneLine(withoutOutput(text)));
  }
  const reason = outcome.kind === 'not-started' ? outcome.reason : outcome.stderr.trim().split('\n').at(-1);
  refuse(409, reason || `the simulation failed: ${outcome.kind}`);
}
