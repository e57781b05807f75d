/** The requests of the commands for guests. */
import * as v from 'valibot';
import { nodeName } from './commands.ts';
import type { GuestFinding } from './guest-checks.ts';
import {
  described,
  type Fields,
  flag,
  list,
  names,
  number,
  object,
  oneOf,
  optional,
  type Schema,
  schemaOf,
  shortText,
  text,
} from './schema.ts';
import { steps } from './step.ts';

/** A finding from release 0.3.0 has no code, so it matches none. */
export const finding = schemaOf<GuestFinding>()(
  object({
    code: optional(
      text('`guest.check-failed`, `guest.image-deleted` or `check.unavailable`'),
    ) as unknown as Schema<string>,
    severity: oneOf(['error', 'warning']),
    stops: oneOf(['start', 'migration'], 'The operation that is prevented; `start` includes migration'),
    text: text(),
    fix: text(),
    node: optional(text('The host, if the finding is about it and not about the guest')),
    subject: optional(text('The path, network or secret that is missing or unusable')),
    cause: optional(text('The error that libvirt has reported')),
    unsafe: optional(flag('The guest would destroy data, so `force` does not override the finding')),
    unknown: optional(flag('The check gave no result')),
    takeoverOnly: optional(flag('The finding does not affect the host on which the guest runs')),
    steps: optional(steps),
  }),
);

export const guestDevices = {
  running: flag(),
  disks: list(
    object({
      target: text(),
      device: text('`disk` or `cdrom`, for example'),
      source: text(),
      bytes: optional(number('The capacity; absent if it is unknown or the guest is not running')),
    }),
  ),
  addresses: list(text(), "From the guest agent, or otherwise from the host's ARP table"),
};

export const guestName = text('Name of the guest in libvirt');

export const diskUses = list(
  object({
    source: text('A path, `volume:POOL/VOLUME`, or `PROTOCOL:NAME`'),
    access: oneOf(['exclusive', 'host', 'shared'], '`shared` for a read-only or shareable disk'),
  }),
);

// Valibot's record would also accept an array.
const attributes = v.pipe(
  v.custom<Record<string, string>>((value) => !Array.isArray(value)),
  v.record(v.string(), v.pipe(v.string(), v.maxLength(1024))),
);

export type GuestAddCommand = Fields<typeof guestAddFields>;
export const guestAddFields = {
  name: guestName,
  domain: optional(shortText('Failover domain')),
  drbd: optional(names('DRBD resources that hold the disks'), []),
  volumes: optional(names('Logical volumes of a shared volume group that hold the disks, as GROUP/VOLUME')),
  definition: optional(
    text('With `dryRun`: the libvirt XML of a guest that does not exist yet, without its disks'),
  ),
  attributes: optional(
    described(
      v.message(attributes, 'must be an object with string values'),
      'Additional attributes of `<vm>`',
    ),
  ),
  dryRun: optional(flag('Only report what would change'), false),
  force: optional(flag('Add the guest even if a node cannot run it')),
  without: optional(
    names('Nodes that will receive the disks later, and need not be able to run the guest yet'),
  ),
  expect: optional(shortText('`digest` of a dry run; any other cluster.xml is not applied')),
  who: shortText('Name of the operator who adds the guest, for the record'),
};

export type SeveralGuestsCommand = Fields<typeof severalGuestsFields>;
export const severalGuestsFields = {
  names: names('If empty, every guest that is not managed yet', 2_000),
  domain: guestAddFields.domain,
  attributes: guestAddFields.attributes,
  dryRun: guestAddFields.dryRun,
  force: guestAddFields.force,
  expect: optional(shortText('`digest` of a dry run; any other cluster.xml is not changed')),
  who: guestAddFields.who,
};

export type GuestEditCommand = Fields<typeof guestEditFields>;
export const guestEditFields = {
  name: guestName,
  text: text('The new libvirt XML, without console passwords'),
  expect: optional(shortText('`digest` of the definition that was edited; any other one is not replaced')),
  skipValidate: optional(flag("Do not validate the XML against libvirt's schema")),
  dryRun: optional(flag('Only check the definition'), false),
  who: shortText('Name of the operator who edits the guest, for the record'),
};

export const acceptDevicesFields = {
  name: guestName,
  node: nodeName,
  interchangeable: optional(flag('Also allow a return to the previous devices'), false),
  dryRun: optional(flag('Only report the differences'), false),
  expect: optional(list(text(), '`differences` of a dry run; any others are not accepted')),
  who: shortText('Name of the operator who accepts the devices, for the record'),
};
