/**
 * What `picket doctor` receives from the daemons. Fields are only added, because members may run different versions.
 */
import type { DrbdProblem } from '#src/base/ports.ts';
import { configProblem } from './commands.ts';
import { hostFacts } from './host-facts.ts';
import { TestDelivery } from './notify.ts';
import {
  duration,
  flag,
  type Infer,
  integer,
  list,
  nullable,
  object,
  onlyTrue,
  optional,
  schemaOf,
  text,
  time,
  union,
} from './schema.ts';
import { drbdResource, PortTest } from './shared-status.ts';
import { nodeReport, StatusDocument } from './status.ts';
import { steps } from './step.ts';

export type ReplicationResult = Infer<typeof ReplicationResult>;
export const ReplicationResult = object({
  nodes: list(
    object({
      ...nodeReport('Why the state is unknown; otherwise empty'),
      resources: list(drbdResource),
    }),
    'Every node in cluster.xml',
  ),
});

const drbdProblem = schemaOf<DrbdProblem>()(
  object({ problem: text(), missing: optional(onlyTrue()), silent: optional(onlyTrue()) }),
);

export type StrayCopy = Infer<typeof StrayCopy>;
export const StrayCopy = object({
  service: text(),
  resources: list(text(), 'Active resources, as `type:name`'),
});

export type KeyFacts = Infer<typeof KeyFacts>;
export const KeyFacts = object({
  path: text(),
  problem: text('Why the key file is unusable; empty if it is usable'),
  summary: optional(text('The problem without its remedy')),
  steps: optional(steps),
  foreign: list(text(), 'Nodes that a daemon started with this file could not authenticate'),
});

export const UnencryptedMigration = object({
  services: list(text()),
  from: text(),
  to: text(),
  network: text('The network, and why it is considered shared'),
  remedy: text(),
});

/** A member's report about itself. */
export type MemberLook = Infer<typeof MemberLook>;
export const MemberLook = object({
  came: time("When the request arrived, by the member's clock"),
  left: time('When the response was sent'),
  started: time('When the daemon started'),
  status: StatusDocument,
  host: hostFacts,
  key: KeyFacts,
  noPeriodicVerify: optional(flag('No longer reported')),
  drbd: optional(union(list(drbdResource), drbdProblem)),
  spareDrbd: optional(list(text(), 'DRBD resources that are neither in cluster.xml nor Primary')),
  problems: list(configProblem, 'Requirements of the active cluster.xml that the host does not meet'),
  strays: optional(list(StrayCopy, 'Services that are active on this member but not owned by it')),
  unencrypted: optional(list(UnencryptedMigration, 'Reported only by release 0.3.0 and earlier')),
});

export type ClockDifference = Infer<typeof ClockDifference>;
export const ClockDifference = object({
  ahead: duration('Offset from the clock of the queried node'),
  unsure: duration('Maximum error of the offset'),
});

export type DoctorNode = Infer<typeof DoctorNode>;
export const DoctorNode = object({
  ...nodeReport('Why `look` is null; otherwise empty'),
  look: nullable(MemberLook),
  clock: nullable(ClockDifference),
});

export type PortReport = Infer<typeof PortReport>;
export const PortReport = object({
  tests: list(PortTest, 'The TCP ports that the configuration needs between the members'),
  tooOld: list(text(), 'Always empty'),
  silent: optional(list(text(), 'Members that did not list their ports in time')),
});

export type DoctorResult = Infer<typeof DoctorResult>;
export const DoctorResult = object({
  nodes: list(DoctorNode, 'Every node in cluster.xml'),
  guests: integer('Number of guests in cluster.xml'),
  alerts: optional(integer('Number of targets that receive alerts')),
  ports: optional(PortReport),
});

export type NotifyTestResult = Infer<typeof notifyTestResult>;
export const notifyTestResult = object({
  nodes: list(
    object({
      ...nodeReport('Why the node sent nothing; otherwise empty'),
      deliveries: list(TestDelivery),
    }),
    'Every node in cluster.xml',
  ),
});
