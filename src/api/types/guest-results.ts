/** The results of the commands for guests. */
import { result } from './commands.ts';
import { ConfigNodeCheck } from './config-results.ts';
import { finding, guestDevices } from './guest-commands.ts';
import { ResultCode } from './result-code.ts';
import { described, flag, type Infer, list, nullable, object, oneOf, optional, text } from './schema.ts';
import { nodeReport } from './status.ts';
import { steps } from './step.ts';

export type GuestNode = GuestReport['nodes'][number];
export type GuestReport = Infer<typeof GuestReport>;
export const GuestReport = object({
  name: text(),
  uuid: text('Empty if the guest is not defined on any node'),
  service: nullable(text('Service in cluster.xml; null if Picket does not manage the guest')),
  on: list(
    object({ node: text(), state: oneOf(['running', 'paused', 'off', 'other']), autostart: flag() }),
    'Nodes on which the guest is defined or running',
  ),
  nodes: list(
    object({
      node: text(),
      starts: flag('Nothing prevents a start on this node'),
      migrates: flag('No known problem prevents a live migration to this node'),
      trial: optional(text('The result of the trial start on this node, unless it is among the findings')),
      omitted: optional(list(text(), 'The parts of the guest that no check on this node covers')),
      findings: list(finding),
    }),
  ),
  findings: list(finding, 'Findings that apply to every node'),
  unwatched: optional(flag('The guest is managed, and has neither a liveness check nor a watchdog device')),
  staysWithoutUplink: optional(flag('No longer reported')),
  waitsForLease: optional(flag('A disk is on NFSv4, so a failover waits for the lease of the failed host')),
  noPeriodicTrial: optional(flag('No longer reported')),
});

export type GuestsResult = Infer<typeof GuestsResult>;
export const GuestsResult = object({
  nodes: list(
    object({
      ...nodeReport('Why the node did not respond; empty if it did'),
      findings: list(finding, 'Faults of the host that endanger its guests'),
    }),
    'Every node in cluster.xml',
  ),
  guests: list(GuestReport, 'Sorted by name'),
});

export type GuestDevicesResult = Infer<typeof GuestDevicesResult>;
export const GuestDevicesResult = object({
  nodes: list(
    object({
      ...nodeReport('Why the node or its libvirt did not respond; otherwise empty'),
      ...guestDevices,
    }),
    'Every node in cluster.xml',
  ),
});

export type GuestAddResult = Infer<typeof GuestAddResult>;
export const GuestAddResult = object({
  ok: flag('The guest was added, or would be without `dryRun`'),
  code: ResultCode,
  message: text(),
  problems: list(text(), 'Problems with the guest or the push, one line each'),
  report: nullable(described(GuestReport, 'Null if the nodes were not queried')),
  diff: list(text(), 'The change to cluster.xml, without passwords'),
  digest: text('Digest of the new cluster.xml; empty if there is none'),
  hosts: optional(list(ConfigNodeCheck, 'With `dryRun`, the host checks of the new resources')),
});

export type SeveralGuestsResult = Infer<typeof SeveralGuestsResult>;
export const SeveralGuestsResult = object({
  ok: flag('Every guest was added, or would be without `dryRun`'),
  message: text(),
  problems: list(text(), 'Problems with the push, one line each'),
  digest: text('Digest of the cluster.xml to which the guests are added'),
  results: list(object({ name: text(), result: GuestAddResult }), 'Empty if the whole request was refused'),
  skipped: optional(list(text(), 'Without `names`, the guests that were left out because they are shut off')),
  hosts: optional(list(ConfigNodeCheck, 'With `dryRun`, the host checks of the new resources')),
});

export type GuestDefinition = Infer<typeof GuestDefinition>;
export const GuestDefinition = object({
  ok: flag(),
  code: ResultCode,
  message: text('The origin of the definition, or why there is none'),
  definition: text('The libvirt XML, without console passwords; empty unless `ok`'),
  digest: text('SHA-256 of `definition`, in hex; empty unless `ok`'),
  obstacle: optional(text('Why the definition cannot be edited')),
});

export type StoredState = Infer<typeof StoredState>;
export const StoredState = object({
  ok: flag(),
  message: text('Why the state is unavailable or outdated; empty if `ok`'),
  definition: text('The domain XML'),
  firmware: text('One line per file: its path, a tab, and its gzip data in base64'),
  otherData: optional(
    list(
      object({ node: text(), cause: text() }),
      'The members on which the paths of the disks must not be read, because they lead to other disks than the guest last used',
    ),
  ),
});

export type GuestEditResult = Infer<typeof GuestEditResult>;
export const GuestEditResult = object({
  ok: flag('Every member has stored the definition, or would without `dryRun`'),
  code: ResultCode,
  message: text(),
  problems: list(text(), 'The reasons for a refusal, or warnings if `ok`; one line each'),
  definition: text('The XML as libvirt has completed it; empty unless `ok`'),
  changed: flag('The stored definition was replaced'),
  cannotStart: optional(flag('With this definition, a node can no longer start the guest; see `problems`')),
});

export const AcceptDevicesResult = object({
  ...result,
  differences: optional(list(text(), 'One line for each device that differs')),
});

export type GuestVerdict = Infer<typeof GuestVerdict>;
export const GuestVerdict = object({
  allowed: flag(),
  message: text('One line for the user who tried to start the guest'),
  steps: optional(steps),
});
