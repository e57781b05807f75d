/** The events about links to the web page. They name a link by its public ID, and never contain its hash. */
import { ClusterLink, type LinkActivity } from '#src/api/types/web-links.ts';
import { oneLine } from '#src/base/safe-text.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import type { Ledger } from '#src/membership/types.ts';
import { RevokedLink, revokedKey } from './records.ts';

/** `node` is the node whose web server reported the activity; undefined for a change of the ledger. */
export function webEvent(activity: LinkActivity, node?: string): EventFields {
  const { kind, id, who, right, by, expires, detail = '' } = activity;
  const fields = (message: string) => ({
    message: oneLine(message),
    data: { id, who, by, role: right, until: expires },
  });
  const link = `${right === 'look' ? 'read-only ' : ''}web link ${id}${node === undefined ? '' : ` (only for ${node})`}`;
  if (kind === 'issued') return { name: 'web.issued', ...fields(`${by} issued the ${link} to ${who}`) };
  if (kind === 'revoked')
    return { name: 'web.revoked', ...fields(`the ${link} of ${who} was revoked by ${detail}`) };
  return {
    name: 'web.command',
    ...fields(`${who} ran ${detail} from the web page of ${node} (link ${id}, issued by ${by})`),
  };
}

export function webRecordEvents(key: string, before: Ledger, after: Ledger): readonly EventFields[] {
  if (before.has(key)) return [];
  const value = after.get(key)?.value;
  if (conforms(RevokedLink, value)) return [webEvent({ ...value, kind: 'revoked', detail: value.revokedBy })];
  // A returning node brings back the records of the links that were revoked in its absence.
  const isNew = conforms(ClusterLink, value) && !after.has(revokedKey(value.id));
  return isNew ? [webEvent({ ...value, kind: 'issued' })] : [];
}
