/** `picket service remove`: takes a service out of cluster.xml, and says before what happens to what runs. */

import type { ControlClient } from '#src/api/client.ts';
import { diffLines } from '#src/apps/cli/config-diff-text.ts';
import { CliError } from '#src/apps/cli/run.ts';
import { print } from '#src/apps/cli/terminal.ts';
import type { Problem } from '#src/apps/setup/answers.ts';
import { nameOf } from '#src/apps/setup/edit-nodes.ts';
import { oneLine } from '#src/config/harmless.ts';
import { noSuchService } from '#src/config/no-service.ts';
import { type EditedText, editCluster, removal } from '#src/config/xml/edit.ts';
import { type ChangeOptions, good, isAgreed, putInForce, standingConfig } from './change.ts';
import { withShells } from './hosts.ts';
import { createSetupPorts } from './ports.ts';

/** Exit code 0 when it is out of cluster.xml on all nodes. */
export async function serviceRemoveCommand(
  client: ControlClient,
  name: string,
  options: ChangeOptions,
): Promise<number> {
  const standing = await standingConfig(client);
  const { services } = standing.config;
  const ids = name.includes(':') ? [name] : [`service:${name}`, `vm:${name}`];
  const id = ids.find((one) => services.some((service) => (service.instanceOf ?? service.id) === one));
  if (id === undefined) throw new CliError(noSuchService(ids[0] ?? name, services));
  const edited = removeService(standing.text, id);
  if ('problem' in edited) throw new CliError(`cluster.xml can't be changed: ${edited.problem}`);
  good(edited.text);
  if (standing.client !== undefined && options.json !== true) {
    const diff = await standing.client.config.diff(edited.text, 'cluster.xml');
    print(diffLines(diff).slice(1).map(oneLine).join('\n'));
  }
  return withShells(createSetupPorts(options.json !== true), async (ports) =>
    (await isAgreed(edited, options, ports))
      ? putInForce(standing, edited, `${id} was removed`, options, ports)
      : 0,
  );
}

/** Takes a service or guest out of a cluster.xml. `id`: `service:web` or `vm:web0`. */
export function removeService(text: string, id: string): EditedText | Problem {
  const [type = '', ...rest] = id.split(':');
  const name = rest.join(':');
  return editCluster(text, (body, places) => {
    const found = places.find(
      (place) => place.name === type && place.path.at(-2) === 'rm' && nameOf(body, place) === name,
    );
    return found === undefined ? { problem: `it has no ${id} of its own` } : [removal(body, found)];
  });
}
