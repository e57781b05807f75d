/**
 * The operations of the API. The server, request validation, the client, the node's interface and
 * docs/openapi.json all derive from this table. Handlers report failures in their results and never reject.
 * The texts of the routes are in tools/reference/route-descriptions.ts.
 */
import * as v from 'valibot';
import { LONGEST_CONFIG, TOO_LONG_HINT, tooLong } from '#src/base/size.ts';
import { LONGEST_MIGRATION_MS } from '#src/config/services/migration-limits.ts';
import { flatten, type Handlers, operation } from './operation.ts';
import { refuse } from './problem.ts';
import {
  commandList,
  commandReply,
  emptyReply,
  json,
  listOf,
  pushReply,
  reloadReply,
  requireSuccess,
} from './replies.ts';
import { backupClaimFields, backupError, backupReportFields, backupTarget } from './types/backups.ts';
import * as commands from './types/commands.ts';
import type { ConfigDocument } from './types/config-results.ts';
import * as guests from './types/guest-commands.ts';
import { clientOperationFields } from './types/in-progress.ts';
import * as moves from './types/move-plans.ts';
import { notifyTestFields } from './types/notify.ts';
import * as maintenance from './types/reboots.ts';
import type { ReportRequest } from './types/report.ts';
import * as rolling from './types/rolling.ts';
import { count, described, type Fields, flag, names, optional, shortText, text } from './types/schema.ts';
import { shutdownFields } from './types/shutdown.ts';
import type { ClusterEvent, StatusDocument } from './types/status.ts';
import * as web from './types/web-links.ts';

const wholeNumber = (message: v.ErrorMessage<v.NumberIssue>) => v.pipe(v.number(message), v.integer());

const after = described(
  wholeNumber(({ input }) => `must be a whole number, not ${JSON.stringify(String(input).slice(0, 40))}`),
  'Only events with a greater sequence number',
);

const node = commands.nodeName;
const who = optional(commands.operatorName);
const drainFields = {
  node,
  who,
  wait: optional(flag('Respond only after the services have moved'), false),
  stop: optional(flag('Stop services that no other node can run'), false),
};

/** Declares one route of `restrict`. Maintenance has a single route, whose field `on` selects the verb. */
function restriction(name: commands.RestrictVerb | 'maintenance', request: v.ObjectEntries) {
  return operation({
    route: 'node' in request ? `POST /v1/nodes/{node}/${name}` : `POST /v1/${name}`,
    forward: 'restrict',
    request,
    reply: commandReply,
    toArgs: ({ on, ...rest }): [commands.RestrictCommand] => [
      { verb: name === 'maintenance' ? `maintenance-${on === true ? 'on' : 'off'}` : name, ...rest },
    ],
    toRequest: ({ verb, ...rest }) =>
      name === 'maintenance' ? { ...rest, on: verb === 'maintenance-on' } : rest,
    accepts: ({ verb }) => verb.startsWith(name),
    timeout: ({ wait }) => (wait === true ? LONGEST_MIGRATION_MS : undefined),
  });
}

/** JSON escapes can double the size of cluster.xml. */
const configUpload = {
  bodyLimit: 2 * LONGEST_CONFIG + 64 * 1024,
  check(request: { readonly text: string }): void {
    const message = tooLong(Buffer.byteLength(request.text));
    if (message !== undefined) refuse(413, `${message} (${TOO_LONG_HINT})`);
  },
};
const configFile = {
  text: commands.configPushFields.text,
  name: optional(commands.configFileName, 'cluster.xml'),
};

export type ConfigRestoreCommand = Fields<typeof commands.changeFields> &
  ({ readonly version: number } | { readonly file: true });

const TABLE = {
  status: operation({
    route: 'GET /v1/status',
    access: 'everyone',
    reply: json('StatusDocument'),
  }),
  events: operation({
    route: 'GET /v1/events',
    access: 'everyone',
    request: { after: optional(after, 0) },
    args: ['after'],
    reply: listOf('events', 'ClusterEvent'),
  }),
  explain: operation({
    route: 'GET /v1/services/{service}/explain',
    access: 'everyone',
    forward: 'explain',
    request: { service: commands.serviceFields.service },
    args: ['service'],
    reply: commandList('explanations', 'Explanation'),
  }),
  why: operation({
    route: 'GET /v1/why/{name}',
    access: 'everyone',
    request: { name: text('A service or a node; there is one answer for each match') },
    args: ['name'],
    reply: commandList('answers', 'Why'),
  }),
  service: operation({
    route: 'POST /v1/services/{service}/{verb}',
    forward: 'service',
    request: commands.serviceFields,
    reply: commandReply,
    timeout: ({ verb }) => (verb === 'migrate' ? LONGEST_MIGRATION_MS : undefined),
    check({ verb, node, prefer, althoughUnclear, force }) {
      if (node !== undefined && verb !== 'enable' && verb !== 'relocate' && verb !== 'migrate')
        refuse(400, `${verb} does not accept a node; only enable, relocate and migrate do`);
      if (prefer !== undefined && (verb !== 'enable' || node !== undefined))
        refuse(400, 'prefer is only valid for enable without a node');
      if (althoughUnclear && verb !== 'disable') refuse(400, 'althoughUnclear is only valid for disable');
      if (force && !['disable', 'stop', 'restart', 'relocate'].includes(verb))
        refuse(400, 'force is only valid for disable, stop, restart and relocate');
    },
  }),
  cancelMigration: operation({
    route: 'POST /v1/services/{service}/migration/cancel',
    forward: 'migration-cancel',
    request: commands.cancelMigrationFields,
    reply: commandReply,
  }),
  plans: {
    move: operation({
      route: 'POST /v1/plans/move',
      forward: 'move-plan',
      request: moves.movePlanFields,
      reply: json('MovePlan'),
    }),
    standby: operation({
      route: 'POST /v1/plans/standby',
      forward: 'standby-plan',
      request: moves.standbyPlanFields,
      reply: json('MovePlan'),
    }),
    rebalance: operation({
      route: 'POST /v1/plans/rebalance',
      forward: 'rebalance-plan',
      reply: json('MovePlan'),
    }),
  },
  rebalance: operation({
    route: 'POST /v1/rebalance',
    forward: 'rebalance',
    bodyLimit: 1024 * 1024,
    request: moves.rebalanceFields,
    reply: commandReply,
    timeout: () => LONGEST_MIGRATION_MS,
  }),
  cancelRebalance: operation({
    route: 'POST /v1/rebalance/cancel',
    forward: 'rebalance-cancel',
    request: { who },
    reply: commandReply,
  }),
  fence: operation({
    route: 'POST /v1/nodes/{node}/fence',
    forward: 'fence',
    request: {
      node,
      action: optional(v.pipe(shortText(), v.picklist(['off', 'reboot'], 'must be off or reboot')), 'reboot'),
    },
    reply: commandReply,
    toArgs: (request): [commands.FenceCommand] => [request],
  }),
  fenceTest: operation({
    route: 'POST /v1/nodes/{node}/fence-test',
    forward: 'fence-test',
    request: commands.fenceTestFields,
    reply: json('FenceTestResult', (result) => {
      if (result.paths.length === 0) requireSuccess(result);
    }),
  }),
  confirmDown: operation({
    route: 'POST /v1/nodes/{node}/confirm-down',
    forward: 'confirm-down',
    request: commands.confirmDownFields,
    reply: commandReply,
  }),
  restrict: [
    restriction('standby', drainFields),
    restriction('reboot', {
      ...drainFields,
      stay: commands.stay,
      timeout: optional(
        count('Time to move the services, in ms; default 15 min plus migrations', 86_400_000),
      ),
      excludeMigrations: commands.excludeMigrations,
      force: commands.discardDeleted,
    }),
    restriction('online', { node, who, stay: commands.stay }),
    restriction('lock', { who }),
    restriction('unlock', { who }),
    restriction('maintenance', { who, on: flag('True to begin maintenance, false to end it') }),
  ],
  reboots: {
    plan: operation({
      route: 'POST /v1/nodes/{node}/reboot-plan',
      forward: 'reboot-plan',
      request: maintenance.rebootPlanFields,
      reply: json('PlanResult'),
    }),
    all: operation({
      route: 'POST /v1/rolling-reboot',
      forward: 'rolling-reboot',
      request: maintenance.rollingRebootFields,
      reply: json('PlanResult'),
    }),
    cancel: operation({
      route: 'POST /v1/rolling-reboot/cancel',
      forward: 'rolling-reboot-cancel',
      reply: commandReply,
    }),
    drill: operation({
      route: 'POST /v1/nodes/{node}/drill',
      forward: 'drill',
      request: maintenance.drillFields,
      reply: json('PlanResult'),
    }),
  },
  shutdown: {
    plan: operation({
      route: 'GET /v1/shutdown/plan',
      request: { poweroff: optional(flag('Power off the hosts afterward'), false) },
      args: ['poweroff'],
      reply: json('ShutdownPlan'),
    }),
    begin: operation({
      route: 'POST /v1/shutdown',
      forward: 'shutdown',
      request: shutdownFields,
      reply: commandReply,
      // With both options, the daemon responds 30 s after the deadline at the latest.
      timeout: ({ poweroff, within }) => (poweroff && within !== undefined ? within + 45_000 : 86_400_000),
    }),
    cancel: operation({
      route: 'POST /v1/shutdown/cancel',
      forward: 'shutdown-cancel',
      request: { who },
      reply: commandReply,
    }),
  },
  config: {
    show: operation({
      route: 'GET /v1/config',
      request: { version: optional(described(wholeNumber('must be a whole number'), 'An earlier version')) },
      args: ['version'],
      reply: {
        ...json('ConfigDocument'),
        encode: (found: ConfigDocument | undefined, { version }: { readonly version?: number }) =>
          found ?? refuse(404, `this node does not have cluster.xml version ${version}`),
      },
    }),
    history: operation({
      route: 'GET /v1/config/history',
      reply: listOf('versions', 'ConfigVersion'),
    }),
    diff: operation({
      route: 'POST /v1/config/diff',
      ...configUpload,
      request: configFile,
      args: ['text', 'name'],
      reply: json('ConfigDiff'),
    }),
    check: operation({
      route: 'POST /v1/config/check',
      ...configUpload,
      request: configFile,
      args: ['text', 'name'],
      reply: json('ConfigCheck'),
    }),
    recheck: operation({
      route: 'POST /v1/config/recheck',
      reply: emptyReply,
    }),
    push: operation({
      route: 'POST /v1/config/push',
      forward: 'config-push',
      ...configUpload,
      request: commands.configPushFields,
      reply: pushReply,
    }),
    restore: operation({
      route: 'POST /v1/config/restore',
      request: {
        version: optional(count('A version from /v1/config/history')),
        file: optional(flag("Only overwrite this node's file with the active version")),
        ...commands.changeFields,
      },
      reply: pushReply,
      toArgs({ version, file = false, ...change }): [ConfigRestoreCommand] {
        if (file === (version !== undefined))
          refuse(400, 'specify either the version to restore or "file": true');
        return [version === undefined ? { file: true, ...change } : { version, ...change }];
      },
    }),
  },
  guests: {
    // This query and `doctor.look` start programs on every node, so they use POST and are restricted to operators.
    look: operation({
      route: 'POST /v1/guests/look',
      request: {
        names: optional(names('Only these guests; all if empty'), []),
        migration: optional(
          flag('If false, `migrates` ignores the connections and ports, which are not tested'),
        ),
      },
      args: ['names', 'migration'],
      reply: json('GuestsResult'),
    }),
    devices: operation({
      route: 'POST /v1/guests/{name}/devices',
      request: { name: guests.guestName },
      args: ['name'],
      reply: json('GuestDevicesResult'),
      timeout: () => 30_000,
    }),
    // The handler must not query the local libvirt, which is waiting for the hook.
    mayStart: operation({
      route: 'GET /v1/guests/{name}/start',
      access: 'everyone',
      request: {
        name: guests.guestName,
        coming: optional(v.fallback(flag('The guest arrives by live migration'), false), false),
      },
      args: ['name', 'coming'],
      reply: json('GuestVerdict'),
    }),
    claimDisks: operation({
      route: 'POST /v1/guests/{name}/claim',
      request: { name: guests.guestName, disks: guests.diskUses },
      args: ['name', 'disks'],
      reply: json('GuestVerdict'),
      timeout: () => 30_000,
    }),
    add: operation({
      route: 'POST /v1/guests/{name}/add',
      request: guests.guestAddFields,
      reply: json('GuestAddResult'),
    }),
    addSeveral: operation({
      route: 'POST /v1/guests/add',
      request: guests.severalGuestsFields,
      reply: json('SeveralGuestsResult'),
    }),
    definition: operation({
      route: 'GET /v1/guests/{name}/definition',
      request: { name: guests.guestName },
      args: ['name'],
      reply: json('GuestDefinition'),
      timeout: () => 60_000,
    }),
    storedState: operation({
      route: 'GET /v1/guests/{name}/stored-state',
      request: { name: guests.guestName },
      args: ['name'],
      reply: json('StoredState'),
      timeout: () => 60_000,
    }),
    edit: operation({
      route: 'POST /v1/guests/{name}/edit',
      bodyLimit: 1024 * 1024,
      request: guests.guestEditFields,
      reply: json('GuestEditResult'),
    }),
    acceptDevices: operation({
      route: 'POST /v1/guests/{name}/accept-devices',
      request: guests.acceptDevicesFields,
      reply: json('AcceptDevicesResult'),
    }),
  },
  report: {
    ask: operation({
      route: 'POST /v1/nodes/{node}/report',
      request: {
        node,
        from: optional(count('Start of the period, in ms since 1970')),
        to: optional(count('End of the period, in ms since 1970')),
        part: optional(count('From the first response')),
        piece: optional(count('Starts at 0')),
      },
      reply: json('ReportAnswer'),
      toArgs({ node, from, to, part, piece }): [node: string, request: ReportRequest] {
        if (from !== undefined && to !== undefined) return [node, { from, to }];
        if (part !== undefined && piece !== undefined) return [node, { part, piece }];
        return refuse(400, 'specify either from and to (in ms since 1970), or part and piece');
      },
      toRequest: (node, request) => ({ node, ...request }),
      // This is slightly longer than the timeout for the same request between two daemons.
      timeout: (_, request) => ('from' in request ? 160_000 : 60_000),
    }),
  },
  drbd: {
    fencePeer: operation({
      route: 'POST /v1/drbd/{resource}/fence-peer',
      request: {
        resource: commands.drbdResource,
        peers: optional(shortText("The peers' host names in DRBD, separated by spaces"), ''),
        address: optional(shortText("The peer's replication address"), ''),
        peerId: optional(count("The peer's node ID in DRBD 9", 255)),
        patience: count('How long the handler waits, in seconds', 600),
      },
      reply: json('DrbdFencePeerResult'),
      toArgs: ({ peers, patience, ...rest }): [commands.DrbdFencePeerCommand] => [
        { ...rest, names: peers.split(' ').filter((name) => name !== ''), patience: patience * 1_000 },
      ],
      toRequest: ({ resource, names, address, peerId, patience }) => {
        return { resource, peers: names.join(' '), address, peerId, patience: Math.ceil(patience / 1_000) };
      },
      timeout: ({ patience }) => patience + 5_000,
    }),
    synced: operation({
      route: 'POST /v1/drbd/{resource}/synced',
      request: commands.drbdSyncedFields,
      reply: emptyReply,
      timeout: () => 5_000,
    }),
    useData: operation({
      route: 'POST /v1/drbd/{resource}/use-data',
      request: commands.drbdUseDataFields,
      reply: json('CommandResult'),
      timeout: () => 150_000,
    }),
    useAllData: operation({
      route: 'POST /v1/drbd/use-data',
      request: commands.drbdUseAllDataFields,
      reply: json('CommandResult'),
      timeout: () => 600_000,
    }),
  },
  replication: operation({
    route: 'POST /v1/replication',
    reply: json('ReplicationResult'),
    timeout: () => 20_000,
  }),
  notifyTest: operation({
    route: 'POST /v1/notify/test',
    request: notifyTestFields,
    reply: json('notifyTestResult'),
    timeout: () => 80_000,
  }),
  doctor: {
    look: operation({
      route: 'POST /v1/doctor',
      reply: json('DoctorResult'),
      // This covers the calls between the daemons: the fence devices, five steps of the port tests, and the publication.
      timeout: () => 80_000,
    }),
  },
  operations: {
    begin: operation({
      route: 'POST /v1/operation',
      request: { ...clientOperationFields, dryRun: rolling.dryRun },
      reply: json('stepResult'),
    }),
    end: operation({
      route: 'POST /v1/operation/end',
      request: { pid: clientOperationFields.pid },
      reply: commandReply,
    }),
  },
  backups: {
    report: operation({
      route: 'POST /v1/backups/report',
      request: backupReportFields,
      reply: json('CommandResult', requireSuccess),
      timeout: () => 10_000,
      check({ guest, state }) {
        if (guest === undefined && state === 'running')
          refuse(400, 'guest is missing; only the result of a scheduled run has none');
      },
    }),
    claim: operation({
      route: 'POST /v1/backups/claim',
      request: backupClaimFields,
      reply: json('BackupTurn', requireSuccess),
      timeout: () => 10_000,
      check({ start, next }) {
        if (next <= start) refuse(400, 'next must be later than start');
      },
    }),
    misconfigured: operation({
      route: 'POST /v1/backups/misconfigured',
      request: { error: backupError },
      args: ['error'],
      reply: emptyReply,
    }),
    endSchedule: operation({
      route: 'POST /v1/backups/end-schedule',
      request: { target: backupTarget },
      args: ['target'],
      reply: commandReply,
    }),
  },
  webLinks: {
    list: operation({
      route: 'GET /v1/web-links',
      reply: json('ClusterLinks'),
    }),
    issue: operation({
      route: 'POST /v1/web-links/issue',
      request: web.issueFields,
      reply: commandReply,
      // picket-web must have time to issue a local link instead.
      timeout: () => 7_000,
    }),
    revoke: operation({
      route: 'POST /v1/web-links/revoke',
      request: web.revokeFields,
      reply: json('RevokeResult'),
      timeout: () => 120_000,
    }),
    record: operation({
      route: 'POST /v1/web-links/record',
      request: web.activityFields,
      reply: emptyReply,
      timeout: () => 10_000,
    }),
  },
  rolling: {
    applyConfig: operation({
      route: 'POST /v1/config/apply',
      ...configUpload,
      request: rolling.configApplyFields,
      reply: json('ConfigApplyResult'),
    }),
    rotateKey: operation({
      route: 'POST /v1/key/rotate',
      request: rolling.keyRotateFields,
      reply: json('KeyRotateResult'),
    }),
  },
  reload: operation({
    route: 'POST /v1/reload',
    request: { wait: optional(flag('Wait until the services use the new version; default true')) },
    query: ['wait'],
    args: ['wait'],
    reply: reloadReply,
  }),
  restart: operation({
    route: 'POST /v1/restart',
    reply: json('RestartResult', ({ ok, message }) => {
      if (!ok) refuse(409, message);
    }),
  }),
  metrics: operation({
    route: 'GET /metrics',
    access: 'everyone',
    reply: { ...json('text'), type: 'text/plain' },
  }),
};

/** The server implements these routes itself. */
const SERVER_TABLE = {
  stream: operation({
    route: 'GET /v1/events/stream',
    access: 'everyone',
    request: { after: optional(after) },
    reply: { ...json('text'), type: 'text/event-stream' },
  }),
  openApi: operation({
    route: 'GET /v1/openapi.json',
    access: 'everyone',
    reply: json('anyObject'),
  }),
};

export type Operations = typeof TABLE;
export const OPERATIONS = flatten(TABLE);
export const ROUTES = [...OPERATIONS, ...flatten(SERVER_TABLE)];

interface EventSource {
  events(after: number): readonly ClusterEvent[] | Promise<readonly ClusterEvent[]>;
  /** Calls the listener for every new event until the returned function is called. */
  onEvent(listener: (event: ClusterEvent) => void): () => void;
}

/** The interface that src/cluster/node.ts implements. */
export interface ClusterControl extends Omit<Handlers<Operations>, 'status' | 'events'>, EventSource {
  status(): StatusDocument | Promise<StatusDocument>;
}

/** The handlers of one part of the node. */
export type HandlersOf<Name extends keyof ClusterControl> = ClusterControl[Name];

/** The unprivileged operations. Their results may come from another thread; see remote-control.ts. */
export interface ReadControl
  extends Omit<Handlers<Operations, 'everyone'>, 'status' | 'events'>,
    EventSource {
  status(): StatusDocument | Promise<StatusDocument>;
}
