/** Runs a command as the cluster's operation in progress. */

import type { ControlClient } from '#src/api/client.ts';
import type { ClientOperation } from '#src/api/types/in-progress.ts';
import type { Millis } from '#src/base/ports.ts';
import { readProcess } from '#src/host/process-table.ts';
import { whenInterrupted } from '../shared/progress.ts';
import type { ChangeOptions } from '../shared/subcommand.ts';
import { user } from '../shared/user.ts';
import { accepted, runSteps } from './steps.ts';

export interface Operation {
  /** The fields with which a step takes or keeps the record. */
  readonly fields: { readonly operation?: ClientOperation };
  /** Takes or keeps the record, or with `dryRun` only checks. Throws CliError if another operation prevents that. */
  enter(dryRun?: boolean): Promise<void>;
}

const END_MS: Millis = 5_000;

/** `command` is visible to all users, so it must not include any options. */
export async function withOperation<T>(
  client: ControlClient,
  { kind, command }: Pick<ClientOperation, 'kind' | 'command'>,
  options: ChangeOptions,
  work: (operation: Operation) => Promise<T>,
): Promise<T> {
  const { pid } = process;
  const startTicks = readProcess(pid)?.startTicks ?? 0;
  const operation = { kind, command: `picket ${command}`.slice(0, 200), who: user(), pid, startTicks };
  async function enter(dryRun = false): Promise<void> {
    accepted(await runSteps(client, options, () => client.operations.begin({ ...operation, dryRun })));
  }
  try {
    return await whenInterrupted('To finish the change, run the same command again', () =>
      work({ fields: { operation }, enter }),
    );
  } finally {
    // If this fails, the daemons detect the exit of this process.
    await client
      .withTimeout(END_MS)
      .operations.end({ pid })
      .catch(() => {});
  }
}
