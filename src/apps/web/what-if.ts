/**
 * `picket simulate --all` for the page: plays every single failure on the cluster.xml in force. A program of its own computes it,
 * so that the page goes on meanwhile.
 */

import type { ControlClient } from '#src/api/client.ts';
import { ProblemError, problem } from '#src/api/problem.ts';
import {
  type AllPlayed,
  everyFailureRows,
  everyFailureTitle,
} from '#src/apps/cli/simulate/every-failure-text.ts';
import { mapTexts, oneLine } from '#src/config/harmless.ts';
import { MASK } from '#src/config/secrets/secrets.ts';
import type { Commands, Millis } from '#src/host/ports.ts';
import type { WhatIfView } from '#src/views/web/model.ts';
import { TONES, tableOf } from '#src/views/web/tones.ts';
import { once } from './exam.ts';

export interface WhatIfOptions {
  readonly client: ControlClient;
  readonly commands: Commands;
  /** Path of `picket`. */
  readonly program: string;
  readonly socket: string;
  /** Where programs are looked for. */
  readonly path: string;
}

/** Many services on many nodes take minutes. */
const WITHIN: Millis = 10 * 60_000;

/** Rejects with ProblemError when nothing can be played, and with ControlError when picketd does not answer. */
export function createWhatIf(options: WhatIfOptions): () => Promise<WhatIfView> {
  return once(() => play(options));
}

async function play({ client, commands, program, socket, path }: WhatIfOptions): Promise<WhatIfView> {
  // Passwords come masked, which no file may have. A play has no use for them: any other word does.
  const text = (await client.config.show()).text.replaceAll(MASK, 'hidden');
  const outcome = await commands.run({
    file: program,
    args: ['--socket', socket, 'simulate', '/dev/stdin', '--all', '--json'],
    env: { PATH: path },
    input: text,
    timeout: WITHIN,
  });
  if (outcome.kind === 'exited' && outcome.code === 0) {
    const played = JSON.parse(outcome.stdout) as AllPlayed;
    const table = tableOf(everyFailureRows(played, TONES));
    return mapTexts({ title: everyFailureTitle(played), table }, oneLine);
  }
  const words = outcome.kind === 'not-started' ? outcome.reason : outcome.stderr.trim().split('\n').at(-1);
  throw new ProblemError(problem(409, words || `the play has ended: ${outcome.kind}`));
}
