/** Reads the status for a command that would draw a wrong conclusion from the core's summary. */
import type { ControlClient } from '#src/api/client.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { missingDetails } from '#src/conditions/incomplete.ts';
import { CliError } from './run.ts';

export async function detailedStatus(client: ControlClient): Promise<StatusDocument> {
  const status = await client.status();
  if (missingDetails(status))
    throw new CliError(
      `this command requires the detailed status, which is unavailable on ${status.node}. For the cause, run: picket status`,
    );
  return status;
}
