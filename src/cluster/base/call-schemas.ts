/** The arguments and replies of the calls in calls.ts. Members may run different versions, so new fields are optional. */
import * as v from 'valibot';
import { finding } from '#src/api/types/guest-commands.ts';
import { clientOperationFields } from '#src/api/types/in-progress.ts';
import {
  flag,
  type Infer,
  list,
  nullable,
  number,
  object,
  oneOf,
  onlyTrue,
  optional,
  record,
  type Schema,
  text,
  union,
} from '#src/api/types/schema.ts';
import { diskFields } from '#src/api/types/shared-status.ts';
import { steps } from '#src/api/types/step.ts';
import { BLOCKED } from '#src/base/ports.ts';
import { PORT_PURPOSES } from '#src/conditions/firewall.ts';
import { strict } from './validation.ts';

const texts = list(text());
const numbers = list(number());
const incarnation = object({ boot: text(), count: number() });

export type RebootStep = Infer<typeof RebootStep>;
export const RebootStep = union(
  object({
    step: v.literal('begin'),
    node: text(),
    target: incarnation,
    who: text(),
    stop: flag(),
    patience: number(),
    /** See Reboot. */
    isFixed: optional(flag()),
    reset: optional(text()),
    stay: optional(flag()),
    drill: optional(onlyTrue()),
    watchdog: optional(onlyTrue()),
  }),
  object({ step: v.literal('failed'), node: text(), target: incarnation, why: text() }),
);

const configName = object({ version: number(), digest: text(), meaning: text() });

export type ConfigVersions = Infer<typeof ConfigVersions>;
/** `file` is cluster.xml as read at daemon startup or at the last reload. */
export const ConfigVersions = object({ inUse: configName, file: nullable(configName) });

const digests = {
  /** The digest of the version in use. */
  active: text(),
  /** The digest of the node's cluster.xml, if that is newer than the version in use. */
  pending: v.undefinedable(text()),
};

export type ConfigState = Infer<typeof ConfigState>;
export const ConfigState = object({
  ...digests,
  /** Whether the daemon runs with other startup settings than those of the new text. */
  needsRestart: flag(),
  /** What a daemon restart on any node must wait for. */
  busy: v.undefinedable(text()),
  /** Absent if the node runs a release that refuses to restart with another node list. */
  canChangeNodes: optional(flag()),
  /** Only 0.3.0 reads this and `canChangeNodes`. */
  ignoresSpareWitness: optional(flag()),
  /** The host's DRBD resources, if the text removes a node. */
  copyHolders: optional(list(object({ name: text(), nodes: list(text()) }))),
});

export type ConfigRequest = Infer<typeof ConfigRequest>;
export const ConfigRequest = object({
  text: text(),
  /** The state on which the request is based. */
  seen: object(digests),
  action: strict(oneOf(['check', 'store', 'restart'])),
  changesNodes: optional(flag()),
});

export type OperationRecord = Infer<typeof OperationRecord>;
export const OperationRecord = object({
  ...clientOperationFields,
  kind: strict(clientOperationFields.kind),
  node: number(),
  boot: text(),
  /** Wall-clock ms. */
  since: number(),
});

/** Keys are identified by their fingerprints. */
export type KeyState = Infer<typeof KeyState>;
export const KeyState = object({
  /** The first key is used for sending. */
  accepted: numbers,
  ids: numbers,
  marked: v.undefinedable(number()),
  witness: v.undefinedable(number()),
  /** Whether a session that was opened with a removed key is still in use. */
  hasOldSession: flag(),
});

export type KeyRequest = Infer<typeof KeyRequest>;
export const KeyRequest = union(
  object({ action: v.literal('add'), id: number(), hex: text() }),
  object({ action: strict(oneOf(['switch', 'retire'])), fingerprint: number() }),
);

const identity = object({ guids: texts, serials: texts });

export type OwnIdentity = Infer<typeof OwnIdentity>;
/** `fromItsBmc` is true if the BMC was queried in-band. */
export const OwnIdentity = object({ identity, fromItsBmc: flag() });

export const deviceTest = object({
  device: text(),
  method: text(),
  ok: flag(),
  why: text(),
  notPassword: optional(onlyTrue()),
  power: v.undefinedable(oneOf(['on', 'off'])),
  ms: number(),
  right: oneOf(['yes', 'no', 'unseen']),
  privilege: v.undefinedable(text()),
  identity: v.undefinedable(identity),
});

export type MemberPreview = Infer<typeof MemberPreview>;
export const MemberPreview = object({
  /** The member's fitness record, which is validated like any other in the ledger. */
  fitness: v.unknown(),
  /** The tests of the changed fence devices, by the node that they fence. */
  devices: list(object({ node: text(), tests: list(deviceTest) })),
  /** Whether the witness responds. Absent unless it has changed. */
  witness: optional(flag()),
  /** Why the migrations from the member whose routes have changed would fail. */
  migration: optional(texts),
});

const hostGuest = object({
  name: text(),
  uuid: text(),
  state: oneOf(['running', 'paused', 'off', 'other']),
  autostart: flag(),
  transient: flag(),
  definition: text(),
  runningCpu: text(),
});
export const hostGuests = object({ problem: text(), guests: list(hostGuest), host: optional(list(finding)) });

export const guestToFit = object({
  definition: text(),
  runningCpu: text(),
  ignoredFeatures: optional(texts),
  drbd: texts,
  volumes: optional(texts),
  planned: optional(
    union(v.literal('anything'), object({ volumes: texts, directories: texts, addresses: optional(texts) })),
  ),
  peers: list(object({ node: text(), uri: text(), fallbacks: optional(texts), streams: optional(texts) })),
});

export const guestFit = object({
  name: text(),
  findings: list(finding),
  disks: list(
    object({
      target: text(),
      source: text(),
      identity: text(),
      size: number(),
      hasNfs3Locks: optional(flag()),
      version: optional(text()),
      isJudged: optional(flag()),
    }),
  ),
  isPublished: optional(flag()),
  cpu: text(),
  features: optional(object({ host: text(), guest: text() })),
  trial: optional(text()),
  omitted: optional(list(text())),
  peers: list(
    object({
      node: text(),
      uri: text(),
      why: text(),
      timedOut: optional(flag()),
      changedKey: optional(text()),
      isSameHost: optional(flag()),
      blocked: optional(object({ cause: text(), fix: text() })),
    }),
  ),
});

export const diskUser = object({
  id: text(),
  service: v.optional(text()),
  node: v.optional(text()),
  stage: oneOf(['configured', 'claiming', 'assumed', 'running']),
  disks: list(
    object({
      source: text(),
      access: oneOf(['exclusive', 'host', 'shared']),
      identity: v.optional(object({ keys: texts, underlying: texts })),
    }),
  ),
});

/**
 * A request to fence a peer, from a member that has up-to-date data and suspended I/O. The member repeats the request
 * for as long as both are true.
 */
export type DrbdClaim = Infer<typeof DrbdClaim>;
export const DrbdClaim = object({
  asker: number(),
  target: number(),
  /** Whether the grace period for the link to recover has passed. */
  ready: flag(),
  /**
   * Set if the target is already fenced and DRBD needs a newer proof: the `since` of the target's node record. Such a
   * claim is never `ready`, so that older coordinators do not act on it.
   */
  outdatedProof: optional(number()),
  /** The asker no longer needs the fence. Such a claim is never `ready` either. */
  isWithdrawn: optional(onlyTrue()),
});

export type OutdateResult = Infer<typeof OutdateResult>;
export const OutdateResult = object({
  /**
   * `detached`: the copy has no usable disk at the moment, so DRBD cannot store the mark. `connected`: DRBD has not
   * detected the loss on this node yet, and ignores the command until it does.
   */
  state: oneOf(['outdated', 'detached', 'connected', 'refused']),
  /** A phrase that follows the name of the node. */
  why: text(),
  /** Set if a refusal may end when the node's disk recovers. */
  isStalled: optional(flag()),
});

const epoch = object({ number: number(), proposer: number(), incarnation });
const round: Schema<readonly [view: number, count: number]> = v.tuple([number(), number()]);

export type Lockspace = Infer<typeof Lockspace>;
const Lockspace = object({
  name: text(),
  /**
   * `joining` and `leaving` mean that a mount or an unmount is waiting. `withdrawn` means that the node has left with a
   * dirty journal. An older coordinator rejects that phase, treats the node as unreachable, and waits for its fence.
   */
  phase: strict(oneOf(['joining', 'in', 'leaving', 'withdrawn'])),
  /** The last start on that node. Undefined before the first. */
  round: v.undefinedable(round),
  /** The member list of that start. */
  members: numbers,
  /** Whether the lockspace has been stopped since. */
  stopped: flag(),
  /** Whether the node can replay the journal of a withdrawn node that is still up. */
  replays: optional(flag()),
  /** Whether the node is leaving after a normal unmount rather than a withdrawal. */
  clean: optional(flag()),
});

export type LockspaceStart = Infer<typeof LockspaceStart>;
const LockspaceStart = object({
  name: text(),
  members: numbers,
  fresh: numbers,
  left: numbers,
  /** See LockspacePlan. */
  clean: optional(numbers),
});

export type LockspaceBoots = Infer<typeof LockspaceBoots>;
const LockspaceBoots = list<readonly [node: number, boot: string]>(v.tuple([number(), text()]));

/** Every version treats a step that it does not know as `look`. */
const look = v.custom<'look'>((step) => typeof step === 'string' && !['stop', 'start'].includes(step));

export type LockspaceOrder = Infer<typeof LockspaceOrder>;
export const LockspaceOrder = union(
  object({ epoch, step: look }),
  // The status is validated separately, because a newer format must not fail the call. See lockspaces/shown.ts.
  object({ epoch, step: v.literal('show'), shown: v.unknown() }),
  // `boots` has the boot IDs of the members and of nodes that have left. No state survives into a later boot.
  object({ epoch, step: v.literal('stop'), lockspaces: texts, boots: LockspaceBoots }),
  // `off` lists the nodes that are confirmed off.
  object({ epoch, step: v.literal('start'), round, lockspaces: list(LockspaceStart), off: numbers }),
);

/**
 * Lists the member's lockspaces after the command, or has the reason why it failed. `foreign` means that dlm_controld
 * controls its lock manager, so Picket neither manages its lockspaces nor waits for them when the node leaves.
 */
export type LockspaceAnswer = Infer<typeof LockspaceAnswer>;
export const LockspaceAnswer = union(
  object({ lockspaces: list(Lockspace) }),
  object({ problem: text(), foreign: optional(flag()) }),
);

const at = object({ host: text(), port: number() });

export type PortRequest = Infer<typeof PortRequest>;
export const PortRequest = union(
  object({ step: v.literal('list') }),
  object({ step: strict(oneOf(['listen', 'close'])), at }),
  object({ step: v.literal('connect'), at, from: v.undefinedable(text()) }),
);

const neededPort = object({
  purpose: oneOf(PORT_PURPOSES),
  resource: optional(text()),
  host: text(),
  port: number(),
  test: oneOf(['connect', 'unused', 'reserve', 'waiting', 'skip']),
  sources: list(object({ node: text(), host: v.optional(text()), isConnected: optional(flag()) })),
  routes: optional(text()),
});

export type PortReply = Infer<typeof PortReply>;
export const PortReply = object({
  needed: optional(list(neededPort)),
  firewall: v.optional(text()),
  isListening: optional(flag()),
  /** The local address of a blocked connection. */
  source: v.optional(text()),
  result: optional(oneOf([...BLOCKED, 'open', 'untested'])),
});

/** Guests that a member cannot migrate to the node `to`, because of the connection, the CPU or a device. */
export type MigrationFault = Infer<typeof MigrationFault>;
export const MigrationFault = object({
  to: number(),
  services: list(text()),
  cause: text(),
  fix: object({ text: text(), steps }),
  /** The connection works, so the fault does not affect other guests. */
  isConnected: optional(flag()),
  /** The cause is a device of the target. */
  isDevice: optional(flag()),
  /** The target lacks a medium of the running guest. */
  isMedium: optional(flag()),
  timedOut: optional(flag()),
});

/** See preflight/disks/fingerprint.ts. */
export const fingerprint = object({
  ids: record(text()),
  fileSystem: optional(text()),
  inode: optional(text()),
  export: optional(text()),
  modified: optional(number()),
  size: optional(number()),
});

/** The devices that a guest would get (`to`) in place of those that it had (`from`). `text` describes the difference. */
export const replacementList = object({
  replacements: list(object({ source: text(), from: fingerprint, to: fingerprint, text: text() })),
});

/** A device of a member that differs from the one that the guest has. `start` also prevents a live migration. */
export type DeviceObstacle = Infer<typeof DeviceObstacle>;
export const DeviceObstacle = object({ prevents: oneOf(['start', 'migration']), cause: text(), fix: text() });

/** The results of a member's inspections that the other members need for theirs. */
export type HostSummary = Infer<typeof HostSummary>;
export const HostSummary = object({
  ...diskFields,
  wall: optional(number("The member's time")),
  logins: optional(text('Changes with the settings of sshd and libvirt')),
  hasKey: optional(flag('The key file is usable')),
  error: optional(text("The first error in the member's status")),
});
