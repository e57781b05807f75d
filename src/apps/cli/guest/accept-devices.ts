/** `picket guest accept-devices`: allows a guest to use disks or devices that differ from those of its last run. */

import type { ControlClient } from '#src/api/client.ts';
import { terminalAsker } from '#src/apps/cli/shared/ask.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { reportResult } from '../rolling/steps.ts';
import { confirmChange } from '../setup/change.ts';
import type { ChangeOptions } from '../shared/subcommand.ts';
import { print } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';

export async function acceptDevicesCommand(
  client: ControlClient,
  name: string,
  node: string,
  options: ChangeOptions & { readonly interchangeable?: boolean },
): Promise<number> {
  const { json = false, dryRun = false, interchangeable = false } = options;
  const request = { name, node, interchangeable, who: `${user()} on ${(await client.status()).node}` };
  let result = await client.guests.acceptDevices({ ...request, dryRun: true });
  const { differences = [] } = result;
  if (!json) for (const line of differences) print(oneLine(`${node}: ${line}`));
  if (differences.length > 0 && !dryRun) {
    if (!json) print(oneLine(result.message));
    await confirmChange(options, json ? undefined : terminalAsker());
    result = await client.guests.acceptDevices({ ...request, dryRun: false, expect: differences });
  }
  const state = result.code === 'SUCCESS' ? 'done' : 'refused';
  return reportResult({ state, message: result.message, problems: [] }, options, { differences });
}
