/** Reports the use of links to picketd's event log. */
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { LinkActivity } from '#src/api/types/web-links.ts';
import type { Log } from '#src/base/ports.ts';
import { shortened } from '#src/base/safe-text.ts';
import type { Pass } from './access.ts';

/** A stopped picketd must not prevent access, so the activity is also written to picket-web's log. */
export function recordActivity(
  client: Pick<ControlClient, 'webLinks'>,
  log: Log,
  { id, who, right, by, expires }: Pass,
  kind: LinkActivity['kind'],
  detail?: string,
): void {
  const activity = { id, who, right, by, expires, kind, ...(detail && { detail: shortened(detail, 256) }) };
  log.info(activity, kind === 'command' ? 'command started' : `local link ${kind}`);
  client.webLinks.record(activity).catch((error: unknown) => {
    if (!(error instanceof ControlError)) throw error;
  });
}
