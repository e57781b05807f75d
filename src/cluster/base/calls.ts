/**
 * The calls between nodes. Their names and fields are part of the wire protocol. Arguments and replies are validated on
 * arrival (calls/exchange.ts), and wiring/call-handlers.ts must have a handler for each call.
 */
import * as v from 'valibot';
import * as commands from '#src/api/types/commands.ts';
import type { MemberLook } from '#src/api/types/doctor.ts';
import { acceptDevicesFields, guestDevices } from '#src/api/types/guest-commands.ts';
import * as moves from '#src/api/types/move-plans.ts';
import { notifyTestFields, TestDelivery } from '#src/api/types/notify.ts';
import * as reboots from '#src/api/types/reboots.ts';
import { ReportAnswer } from '#src/api/types/report.ts';
import { stepResult } from '#src/api/types/rolling.ts';
import {
  count,
  type Fields,
  flag,
  type Infer,
  list,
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
import { drbdResource, Explanation, PortTest } from '#src/api/types/shared-status.ts';
import { shutdownFields } from '#src/api/types/shutdown.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import * as web from '#src/api/types/web-links.ts';
import type { Millis } from '#src/base/ports.ts';
import { LONGEST_MIGRATION_MS } from '#src/config/services/migration-limits.ts';
import type { Epoch, Member } from '#src/membership/types.ts';
import { AlertReport } from './alert-report.ts';
import { BackupRun, BackupUpdate } from './backup-update.ts';
import * as schemas from './call-schemas.ts';
import { ProbeReport } from './probe-report.ts';
import { strict } from './validation.ts';

/** Timeout of a forwarded command, slightly longer than the timeout of the command itself. */
export const FORWARD_MS: Millis = 16 * 60_000;
export const DEADTIME: Millis = 0;

interface Call<Argument, Reply, To extends 'member' | 'coordinator'> {
  readonly to: To;
  readonly argument: Schema<Argument>;
  readonly reply: Schema<Reply>;
  /** A caller can pass another timeout. `DEADTIME` stands for the configured deadtime. */
  readonly timeout: Millis;
  /** The call is sent as a `configure` request, which has the sender's epoch, instead of as a `forward` request. */
  readonly isConfigure?: true;
}

/** Any member answers this call. */
function member<A, R>(argument: Schema<A>, reply: Schema<R>, timeout = DEADTIME): Call<A, R, 'member'> {
  return { to: 'member', argument, reply, timeout };
}

function configure<A, R>(argument: Schema<A>, reply: Schema<R>, timeout = DEADTIME): Call<A, R, 'member'> {
  return { ...member(argument, reply, timeout), isConfigure: true };
}

const optionals = <E extends v.ObjectEntries>(entries: E) => v.partial(v.object(entries)).entries;

/** Only the coordinator answers this call. Its reply is a CommandResult, which may have the `extra` fields. */
function command<A, E extends v.ObjectEntries = Record<never, never>>(argument: Schema<A>, extra = {} as E) {
  const reply = object({ ...commands.result, ...optionals(extra) });
  return { to: 'coordinator', argument, reply, timeout: FORWARD_MS } as Call<
    A,
    commands.CommandResult & Partial<Fields<E>>,
    'coordinator'
  >;
}

/** A command that may wait for migrations. The coordinator limits it, and the call fails if the coordinator is lost. */
function migrating<C>(call: C): C {
  return { ...call, timeout: LONGEST_MIGRATION_MS };
}

const none = object({});
/** Only the reporter sends the call, and it validates the reply (reporting/context.ts). */
const forReporter = <Reply>() => none as Schema<Reply>;
const texts = list(text());
const guest = object({ guest: text() });
const digest = object({ digest: text() });
const storedText = object({ text: v.optional(text()) });
const index = strict(count('A time or an index'));
const plan = { nodes: list(reboots.NodePlan), warnings: texts };
const rolling = <Request, State>(request: Schema<Request>, state: Schema<State>) =>
  configure(
    union(object({ subject: text() }), object({ request })),
    object({ state: optional(state), obstacle: optional(stepResult) }),
    30_000,
  );

export const CALLS = {
  // The operations of the API that a member forwards to the coordinator.
  service: migrating(
    command(object({ ...commands.serviceFields, verb: strict(commands.serviceFields.verb) }), {
      pauseMs: commands.pauseMs,
    }),
  ),
  'migration-cancel': command(object(commands.cancelMigrationFields)),
  'move-plan': command(object(moves.movePlanFields), moves.movePlanParts),
  'standby-plan': command(object(moves.standbyPlanFields), moves.movePlanParts),
  'rebalance-plan': command(none, moves.movePlanParts),
  rebalance: migrating(command(object(moves.rebalanceFields))),
  'rebalance-cancel': command(object({ who: optional(text()) })),
  explain: command(object({ service: text() }), { explanations: list(Explanation) }),
  fence: command(object({ ...commands.fenceFields, action: strict(commands.fenceFields.action) })),
  'fence-test': command(object(commands.fenceTestFields), { paths: list(commands.FencePath) }),
  'confirm-down': command(object(commands.confirmDownFields)),
  restrict: migrating(
    command(
      object({
        ...commands.restrictFields,
        verb: strict(oneOf(['standby', 'online', 'lock', 'unlock', 'maintenance-on', 'maintenance-off'])),
      }),
    ),
  ),
  'reboot-plan': command(object(reboots.rebootPlanFields), plan),
  'rolling-reboot': command(object({ ...reboots.rollingRebootFields, last: optional(number()) }), plan),
  'rolling-reboot-cancel': command(none),
  drill: command(object(reboots.drillFields), plan),
  shutdown: command(object(shutdownFields)),
  'shutdown-cancel': command(object({ who: optional(text()) })),
  'config-push': command(object(commands.configPushFields), { ok: flag(), problems: texts }),

  reboot: command(schemas.RebootStep),
  reset: command(schemas.RebootStep),

  /** Stores or ends the record of the operation that a client performs. */
  operation: command(object({ record: schemas.OperationRecord, hasEnded: flag() })),
  /** Whether the member's client still performs the operation. */
  'operation-running': member(schemas.OperationRecord, object({ isRunning: flag() })),

  /** Stores a change to the records of backups. `due` grants a claim. */
  backup: command(BackupUpdate, { due: texts, isRetry: flag() }),
  /** Whether the process of a backup, or without `guest` of a scheduled run, still exists on the member. */
  'backup-running': member(
    object({ run: BackupRun, guest: optional(text()) }),
    object({ isRunning: flag(), percent: v.optional(number()) }),
  ),

  'web-issue': command(web.ClusterLink),
  /** `from` is the node on which the operator runs the command. */
  'web-revoke': command(object({ ...web.revokeFields, from: text() }), { revoked: texts, warning: text() }),
  /** Tests whether the member accepts the links in the ledger. */
  'web-supported': member(none, object({ isSupported: flag() })),
  /** Adds the use of a link on the sender to the member's event log. */
  'web-activity': member(object(web.activityFields), object({ isSupported: flag() })),

  /** Returns the member's versions of cluster.xml. */
  look: configure(none, schemas.ConfigVersions),
  fetch: configure(digest, storedText),
  /** Checks and stores a version. The timeout allows for a large file on a busy node. */
  prepare: configure(object({ text: text(), digest: text() }), object({ problems: texts }), 30_000),
  /** Checks a cluster.xml against the member's host. The timeout is HOST_CHECK_MS plus time for a large file. */
  check: configure(
    object({ text: text(), name: text(), only: optional(oneOf(['new', 'drbd'])) }),
    object({ problems: list(commands.configProblem) }),
    20_000,
  ),
  /** Tests what a cluster.xml would change for the member. The timeout is that of `check`. */
  preview: member(object({ text: text() }), schemas.MemberPreview, 20_000),
  apply: rolling(schemas.ConfigRequest, schemas.ConfigState),
  rotate: rolling(schemas.KeyRequest, schemas.KeyState),

  /** Querying a BMC's identity takes at most 50 s. */
  'who-are-you': member(none, schemas.OwnIdentity, 60_000),
  'fence-test-from-here': member(object({ node: text() }), object({ tests: list(schemas.deviceTest) })),

  'guests-here': member(none, schemas.hostGuests, 60_000),
  'guests-fit-here': member(
    object({ guests: list(schemas.guestToFit) }),
    object({ guests: list(schemas.guestFit) }),
    180_000,
  ),
  'guest-devices': member(
    object({ name: text() }),
    object({ ...optionals(guestDevices), problem: optional(text()) }),
    20_000,
  ),
  /** Whether the member's libvirt runs the guest, regardless of who started it. */
  'guest-runs-here': member(guest, object({ runs: v.optional(flag()) })),
  'guest-definition': member(digest, storedText, 5_000),
  /** Stores a guest's definition or other state. Without an argument, it tests whether the member supports that. */
  'guest-store': member(
    object({ part: optional(text()), text: optional(text()) }),
    object({ stores: onlyTrue() }),
    5_000,
  ),
  /** Records the member's changes to a guest now, which takes several calls to libvirt and a ledger write. */
  'guest-sync': member(
    guest,
    object({ digests: record(v.optional(text())), unrecorded: v.optional(text()) }),
    15_000,
  ),
  /** Has the member's libvirt validate a definition. libvirt may first have to probe a new QEMU. */
  'guest-check-definition': member(
    object({ guest: text(), text: text(), withSchema: flag(), ...optionals({ stored: text() }) }),
    object({
      verdict: oneOf(['accepted', 'rejected', 'unknown']),
      text: text(),
      ...optionals({ obstacles: list(text()) }),
    }),
    90_000,
  ),
  /** Stores a checked definition, provided that the recorded digest is still `replaces`. */
  'guest-edit': command(object({ guest: text(), text: text(), replaces: text(), by: text(), who: text() })),
  'guest-replacements': member(guest, schemas.replacementList, 20_000),
  'guest-obstacle': member(guest, object({ obstacle: optional(schemas.DeviceObstacle) }), 5_000),
  /** The images that only the running guest still has open. */
  'guest-deleted-images': member(guest, object({ paths: texts }), 8_000),
  /** The fingerprint is absent if the member lacks the disk. */
  'identify-disk': member(
    object({ source: text() }),
    object(optionals({ fingerprint: schemas.fingerprint })),
    3_000,
  ),
  'missing-paths': member(object({ paths: texts }), object({ missing: texts }), 10_000),
  'guest-other-data': member(guest, object({ cause: optional(text()) }), 25_000),
  'guest-accept-devices': command(object(acceptDevicesFields), { differences: list(text()) }),
  /** Tests the member's migration connections and compares the CPUs now. Each address of a node may take 10 s. */
  'check-migration': member(
    none,
    object({
      faults: list(schemas.MigrationFault),
      oneWay: optional(list(schemas.MigrationFault)),
    }),
    45_000,
  ),
  /** See reporting/migrations/stream-ports.ts. `port` is set if the member listens. `diagnose` closes that port, and detects the firewall. */
  'migration-port': member(
    object({
      host: text(),
      end: oneOf(['first', 'last', 'failed']),
      step: oneOf(['listen', 'close', 'diagnose']),
      port: optional(number()),
    }),
    object({ range: text(), port: optional(number()), firewall: v.optional(text()) }),
    5_000,
  ),
  /** Returns why the member cannot abort its migration of the service, if it cannot. libvirt may take 15 s. */
  'check-cancel': member(object({ service: text() }), object({ objection: v.optional(text()) }), 20_000),
  /** Stops the member's incoming copy of the guest. `since` is that of the service's entry, and identifies the migration. */
  'discard-incoming': member(
    object({ service: text(), since: number() }),
    object({ objection: v.optional(text()) }),
    20_000,
  ),
  'disk-users': member(object({ maxAge: number() }), object({ users: list(schemas.diskUser) }), 6_000),

  /** Stores the resources in which the sender's periodic verification has found a difference. */
  'drbd-differences': command(object({ resources: texts })),
  /** Starts the verification of a range of a DRBD 8.4 device, provided that the member is Secondary. */
  'drbd-verify': member(
    object({ minor: count('The device on that member'), offset: number(), length: number() }),
    object({ failure: v.optional(text()) }),
    30_000,
  ),
  'drbd-claim': command(schemas.DrbdClaim),
  /** Passes an operator's decision to the node that has the chosen copy. */
  'drbd-use-data': member(object(commands.drbdUseDataFields), commands.CommandResult, 120_000),
  /** Marks the member's copies as Outdated. The results are listed by resource name. */
  'drbd-outdate': member(
    object({ resources: texts }),
    object({ copies: record(schemas.OutdateResult) }),
    10_000,
  ),
  /** Returns the evidence that the member is cut off from its clients, if there is any. */
  'cut-off': member(none, object({ sign: v.optional(text()) }), 10_000),
  /** Has the sender fenced, so that its services can fail over. */
  'drbd-yield': member(object({ node: number(), cause: v.optional(text()) }), commands.CommandResult, 5_000),
  'drbd-state': member(
    none,
    union(object({ resources: list(drbdResource) }), object({ problem: text() })),
    10_000,
  ),
  /** The timeout is long because a stop waits for the kernel to finish its current recovery. */
  lockspaces: member(schemas.LockspaceOrder, schemas.LockspaceAnswer, 30_000),

  /** Exchanges the observations of two nodes whose probes do not pass through a guests' network. */
  'network-probes': member(ProbeReport, ProbeReport),

  /** Passes on the sender's problems, and what the alert targets have received. */
  alerts: member(AlertReport, none),

  /** The timeout covers the member's own limit (REPLY_MS) and the round trip. */
  doctor: member(none, forReporter<MemberLook>(), 25_000),
  /** Passes on the faults that doctor has found between the members. The member publishes its warnings, and returns its status. */
  'doctor-publish': member(
    object({
      silent: list(object({ node: text(), problem: text() })),
      skewed: texts,
      blocked: list(PortTest),
    }),
    forReporter<{ readonly status: StatusDocument }>(),
    10_000,
  ),
  /** With `hasChanged`, the caller's own summary has changed, so the member requests it. */
  'host-summary': member(
    object({ reinspect: flag(), hasChanged: optional(flag()) }),
    schemas.HostSummary,
    5_000,
  ),
  /** Checks the fence devices now, and lists the checks that timed out. */
  'check-devices': member(none, object({ silent: texts }), 11_000),
  ports: member(schemas.PortRequest, schemas.PortReply, 7_000),
  /** The timeout exceeds the longest one that a target can have. */
  'notify-test': member(object(notifyTestFields), object({ deliveries: list(TestDelivery) }), 70_000),
  /** Collects the member's part of a report, or returns one piece of it. */
  report: member(
    union(object({ from: index, to: index }), object({ part: index, piece: index })),
    ReportAnswer,
    5_000,
  ),
};

type Calls = typeof CALLS;
export type CallName = keyof Calls;
export type CallTo<To> = { [Name in CallName]: Calls[Name]['to'] extends To ? Name : never }[CallName];
export type ArgumentOf<Name extends CallName> = Infer<Calls[Name]['argument']>;
export type ReplyOf<Name extends CallName> = Infer<Calls[Name]['reply']>;

export interface Caller {
  readonly from: Member;
  /** The caller's view. It is known only for a `configure` request. */
  readonly epoch: Epoch | undefined;
}

/** Handlers report failures in their replies, and reject only with UnavailableError. */
export type CallHandlers<Names extends CallName = CallName> = {
  readonly [Name in Names]: (
    argument: ArgumentOf<Name>,
    caller: Caller,
  ) => ReplyOf<Name> | Promise<ReplyOf<Name>>;
};
