/** The parts of the status and of doctor that picketd also validates, in calls and ledger records. */
import * as v from 'valibot';
import { BLOCKED, type DrbdResource } from '#src/base/ports.ts';
import { PORT_PURPOSES } from '#src/conditions/firewall.ts';
import {
  described,
  duration,
  type Fields,
  flag,
  type Infer,
  integer,
  list,
  nullable,
  number,
  object,
  oneOf,
  onlyTrue,
  optional,
  schemaOf,
  text,
  time,
} from './schema.ts';
import { steps } from './step.ts';

export type MigrationEstimate = Infer<typeof MigrationEstimate>;
export const MigrationEstimate = object({
  duration: duration('Expected time to transfer the memory once'),
  memoryMiB: number('Configured memory that has yet to be transferred'),
  bandwidthMiBps: number('Average usable bandwidth in MiB/s'),
  assumedLinkMbps: optional(number('Assumed speed of the link in Mbit/s; absent if the speed is known')),
});

const sizes = (description: string) => described(v.record(v.string(), number()), description);
export const nodeMemory = object({
  capacityMiB: optional(number('Memory for managed guests, without huge pages; absent if unknown')),
  hugePagesMiB: optional(number('Huge pages for managed guests')),
  needs: sizes('MiB that each service with guests needs, by service ID; 0 if unknown'),
  hugePageNeeds: optional(sizes('The part of `needs` that is backed by huge pages')),
  migrationMiBps: optional(number('Bandwidth for all migrations off the node in MiB/s; absent if unknown')),
});

export const progressFields = {
  percent: nullable(number('0 to 100; null while unknown')),
  words: text('Remaining data and speed; empty while unknown'),
  until: optional(
    number('When the migration will be canceled, in ms since 1970; absent without a time limit'),
  ),
};
export type MigrationProgressStatus = Fields<typeof progressFields>;

/** Where a service could run and why, as the coordinator sees it. */
export type Explanation = Infer<typeof Explanation>;
export const Explanation = object({
  service: text(),
  state: text(),
  owner: nullable(text()),
  why: text(),
  steps: optional(steps),
  waits: nullable(text('Why the service has not started or stopped yet')),
  failover: optional(text('Why the service would stay down if a node failed now; absent if it would not')),
  rules: list(text(), 'Placement rules from cluster.xml, one line each'),
  nodes: list(
    object({
      node: text(),
      eligible: flag(),
      owner: flag(),
      reasons: list(text()),
      summaries: optional(list(text(), 'The reasons in their short form, without commands')),
      storageReady: optional(
        flag(
          "Whether the service's storage allows a start on the node; absent unless the node is a member and has reported since it booted",
        ),
      ),
    }),
    'The best node comes first, and ineligible nodes come last',
  ),
});

/** The result of the trial starts of a guest on a node that could take it over. */
export const trialFields = {
  guest: text(),
  state: oneOf(
    ['proven', 'failed', 'pending', 'unknown', 'unsupported'],
    '`unknown`: the checks get no answer. `unsupported`: only the direct checks apply to this guest.',
  ),
  at: optional(time('With `proven`: a successful trial, at most 30 minutes older than the last one')),
  why: optional(text('Why the guest is not proven')),
  omitted: optional(
    list(text(), 'With `proven` or `unsupported`: the parts of the guest that no check covers'),
  ),
};

export const diskFields = {
  volumes: optional(
    list(
      object({
        /** `lvm`: a logical volume. `gfs2`: any other device with a GFS2 file system. */
        kind: oneOf(['lvm', 'gfs2']),
        /** `GROUP/VOLUME`, or the lock table of the file system. Unlike a device name, it is the same on all nodes. */
        name: text(),
        /** According to this host's kernel. */
        size: number('Bytes'),
        refresh: list(list(text())),
      }),
      'Shared volumes in use, each with the commands that make the host detect a new size',
    ),
  ),
  backingDisks: optional(
    list(
      object({
        resource: text(),
        /** The position among the volumes of the DRBD resource. */
        index: integer(),
        path: text(),
        sectorSize: integer("Bytes, or DRBD's block-size if that is larger"),
        longPeerTimeout: optional(flag('Whether a hung disk on the peer would block writes for over 15 s')),
        defaultActivityLog: optional(flag('Whether al-extents is not configured')),
        resync: optional(
          object({
            limit: number("The resync rate that DRBD's settings allow, in MiB/s"),
            linkSpeed: number('The speed of the replication link, in Mbit/s'),
          }),
        ),
      }),
      'The backing disk of each DRBD volume',
    ),
  ),
};

const drbdConnection = object({
  name: text(),
  peerId: optional(integer()),
  state: text(),
  peerRole: text(),
  peerDisks: list(text()),
  isClient: optional(onlyTrue('The peer is configured without a disk')),
  isVerifying: optional(onlyTrue('An online verification is in progress')),
  resyncs: optional(list(object({ state: text(), done: optional(number('Percent')) }))),
});

export const drbdResource = schemaOf<DrbdResource>()(
  object({
    name: text(),
    role: text(),
    suspended: list(text()),
    disks: list(text()),
    isClient: optional(onlyTrue('The node is configured without a disk')),
    connections: list(drbdConnection),
  }),
);

export type PortTest = Infer<typeof PortTest>;
export const PortTest = object({
  from: text('The node that connects'),
  to: text(),
  purpose: oneOf(PORT_PURPOSES),
  resource: optional(text('The DRBD resource')),
  address: text(),
  port: integer(),
  result: oneOf([...BLOCKED, 'open', 'unconnected', 'untested']),
  source: optional(text('The address from which `from` connects, if it is known')),
  firewall: optional(text('The firewall that was detected on `to`')),
});
