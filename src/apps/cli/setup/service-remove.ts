/** `picket service remove`: removes a service from cluster.xml, after showing the effect on its resources. */

import { removeService } from '#src/admin/setup/remove-service.ts';
import type { ControlClient } from '#src/api/client.ts';
import { diffLines } from '#src/apps/cli/config/diff-text.ts';
import { CliError } from '#src/apps/cli/shared/run.ts';
import { print } from '#src/apps/cli/shared/terminal.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { candidateIds, noSuchService } from '#src/config/services/no-service.ts';
import { unchanged } from '../shared/if-needed.ts';
import type { ChangeOptions } from '../shared/subcommand.ts';
import { confirmAndApply, currentConfig, validEdit } from './change.ts';

/** Returns exit code 0 once the service is removed on all nodes. */
export async function serviceRemoveCommand(
  client: ControlClient,
  name: string,
  options: ChangeOptions,
): Promise<number> {
  const standing = await currentConfig(client);
  const { services } = standing.config;
  const ids = candidateIds(name);
  const id = ids.find((one) => services.some((service) => (service.instanceOf ?? service.id) === one));
  if (id === undefined && options.ifNeeded === true) return unchanged(`There is no service ${name}`, options);
  if (id === undefined) throw new CliError(noSuchService(ids[0] ?? name, services));
  const edited = validEdit(removeService(standing.text, id));
  if (standing.client !== undefined && options.json !== true) {
    const diff = await standing.client.config.diff(edited.text, 'cluster.xml');
    print(diffLines(diff).slice(1).map(oneLine).join('\n'));
  }
  return confirmAndApply(standing, edited, `${id} was removed`, options);
}
