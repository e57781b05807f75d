/** Marks the volumes of an `lvm` resource for the rules in packaging/udev, which detect only lvmlockd's groups themselves. */
import type { Agent, Operation } from '#src/config/agent.ts';
import { given } from './mapped-type.ts';
import { groupOf } from './volumes.ts';

export function hidingContent(agent: Agent): Agent {
  return {
    ...agent,
    start: (operation) => mark(operation).then(() => agent.start(operation)),
    // The probe covers a volume that an earlier version has activated.
    async monitor(operation, depth) {
      if (operation.probe === true) await mark(operation);
      return agent.monitor(operation, depth);
    },
  };
}

/** Never rejects, because almost every guest works without the mark. */
async function mark({ resource: { attributes, name }, runDirectory, ports, log }: Operation): Promise<void> {
  const path = `${runDirectory}/lvm:${groupOf(attributes, name)}:${given(attributes, 'lv_name') ?? ''}`;
  await ports.files
    .append(path, new Uint8Array(), { sync: false })
    .catch((error: unknown) =>
      log.warn({ error: String(error) }, 'cannot hide the content of a volume from udev'),
    );
}
