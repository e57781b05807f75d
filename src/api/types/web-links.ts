/** The links to the web page that the ledger stores, so that every node accepts them. */
import * as v from 'valibot';
import { result } from './commands.ts';
import {
  count,
  described,
  type Fields,
  flag,
  type Infer,
  list,
  object,
  oneOf,
  optional,
  shortText,
  text,
  time,
} from './schema.ts';

const hexDigits = (length: number, description: string) =>
  described(
    v.message(
      v.pipe(v.string(), v.regex(new RegExp(`^[0-9a-f]{${length}}$`))),
      `must be ${length} hex digits`,
    ),
    description,
  );

export type WebLink = Fields<typeof linkFields>;
export const linkFields = {
  id: hexDigits(8, 'Public ID of the link'),
  who: shortText('The person whose name is recorded with the commands'),
  right: oneOf(['look', 'command'], '`look` is read-only access'),
  by: shortText('The operator who issued the link'),
  expires: count('When the link expires, in ms since 1970'),
};

/** `picket report` masks this field because of its name, also in released versions. */
const tokenHash = hexDigits(64, 'SHA-256 of the token');

export const issueFields = { ...linkFields, tokenHash };

export type ClusterLink = Infer<typeof ClusterLink>;
export const ClusterLink = object({
  ...issueFields,
  node: text('The node that issued the link'),
  issued: time('When the link was issued'),
});

export type ClusterLinks = Infer<typeof ClusterLinks>;
export const ClusterLinks = object({
  cluster: text('Name of the cluster'),
  node: text('Name of this node'),
  quorum: oneOf(
    ['present', 'recent', 'absent'],
    'Without quorum, this node may have missed a revocation. `recent` permits reading, and `absent` no access',
  ),
  links: list(ClusterLink, 'The links that are neither expired nor revoked, oldest first'),
  suspended: list(text(), 'The IDs of the links that a missing node may have revoked. They permit no access'),
});

export type RevokeLinks = Fields<typeof revokeFields>;
export const revokeFields = {
  match: optional(
    shortText('The ID of a link or the name of its holder; by default, the links of this node'),
  ),
  all: optional(flag('Revoke the links of all nodes')),
  by: shortText('The operator who revokes the links'),
};

export type RevokeResult = Infer<typeof RevokeResult>;
export const RevokeResult = object({
  ...result,
  revoked: optional(list(text(), 'The IDs of the links')),
  warning: optional(text('Names the nodes that may be running without the revocation')),
});

export type LinkActivity = Fields<typeof activityFields>;
export const activityFields = {
  ...linkFields,
  kind: oneOf(
    ['command', 'issued', 'revoked'],
    'The ledger reports `issued` and `revoked` for its own links',
  ),
  detail: optional(shortText('The command line, or the operator who revoked the link')),
};
