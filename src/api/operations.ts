/**
 * The operations of the API. The server, request validation, the client, the node's interface and
 * docs/openapi.json all derive from this table. Handlers report failures in their results and never reject.
 */
import * as v from 'valibot';
import { LONGEST_CONFIG, TOO_LONG_HINT, tooLong } from '#src/base/size.ts';
import { LONGEST_MIGRATION_MS } from '#src/config/services/migration-limits.ts';
import { flatten, type Handlers, type Operation, operation } from './operation.ts';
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

const BLOCKS = 'The response is sent when the command completes. It continues if the client disconnects.';

const PLANNED = 'The response does not wait for any node. A refusal also returns status 200; see `code`.';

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
function restriction(
  name: commands.RestrictVerb | 'maintenance',
  request: v.ObjectEntries,
  texts: Pick<Operation, 'summary' | 'description'>,
) {
  return operation({
    route: 'node' in request ? `POST /v1/nodes/{node}/${name}` : `POST /v1/${name}`,
    access: 'operators',
    forward: 'restrict',
    ...texts,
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
    summary: 'Show the cluster as this node sees it',
    reply: json('StatusDocument'),
  }),
  events: operation({
    route: 'GET /v1/events',
    access: 'everyone',
    summary: 'List stored events, oldest first',
    request: { after: optional(after, 0) },
    args: ['after'],
    reply: listOf('events', 'ClusterEvent'),
  }),
  explain: operation({
    route: 'GET /v1/services/{service}/explain',
    access: 'everyone',
    forward: 'explain',
    summary: 'Explain where each instance of a service can run, and what it is waiting for',
    request: { service: commands.serviceFields.service },
    args: ['service'],
    reply: commandList('explanations', 'Explanation'),
  }),
  why: operation({
    route: 'GET /v1/why/{name}',
    access: 'everyone',
    summary: 'Explain the state of a service or node, and suggest remedies',
    request: { name: text('A service or a node; there is one answer for each match') },
    args: ['name'],
    reply: commandList('answers', 'Why'),
  }),
  service: operation({
    route: 'POST /v1/services/{service}/{verb}',
    access: 'operators',
    forward: 'service',
    summary: 'Run a command on a service',
    description: BLOCKS,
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
    access: 'operators',
    forward: 'migration-cancel',
    summary: 'Cancel a running or pending migration, and keep the guest on its node',
    description: BLOCKS,
    request: commands.cancelMigrationFields,
    reply: commandReply,
  }),
  plans: {
    move: operation({
      route: 'POST /v1/plans/move',
      access: 'operators',
      forward: 'move-plan',
      summary: 'Show what moving services would do',
      description: 'A refusal also returns status 200; see `code`.',
      request: moves.movePlanFields,
      reply: json('MovePlan'),
    }),
    standby: operation({
      route: 'POST /v1/plans/standby',
      access: 'operators',
      forward: 'standby-plan',
      summary: 'Show what a standby of a node would do',
      description: 'A refusal also returns status 200; see `code`.',
      request: moves.standbyPlanFields,
      reply: json('MovePlan'),
    }),
    rebalance: operation({
      route: 'POST /v1/plans/rebalance',
      access: 'operators',
      forward: 'rebalance-plan',
      summary: 'Show which guests a rebalance would migrate',
      description: 'A refusal also returns status 200; see `code`.',
      reply: json('MovePlan'),
    }),
  },
  rebalance: operation({
    route: 'POST /v1/rebalance',
    access: 'operators',
    forward: 'rebalance',
    summary: 'Migrate the guests of a rebalance plan, without ever restarting one',
    description: BLOCKS,
    bodyLimit: 1024 * 1024,
    request: moves.rebalanceFields,
    reply: commandReply,
    timeout: () => LONGEST_MIGRATION_MS,
  }),
  cancelRebalance: operation({
    route: 'POST /v1/rebalance/cancel',
    access: 'operators',
    forward: 'rebalance-cancel',
    summary: 'Begin no further migration of a rebalance',
    request: { who },
    reply: commandReply,
  }),
  fence: operation({
    route: 'POST /v1/nodes/{node}/fence',
    access: 'operators',
    forward: 'fence',
    summary: 'Fence a node',
    description: BLOCKS,
    request: {
      node,
      action: optional(v.pipe(shortText(), v.picklist(['off', 'reboot'], 'must be off or reboot')), 'reboot'),
    },
    reply: commandReply,
    toArgs: (request): [commands.FenceCommand] => [request],
  }),
  fenceTest: operation({
    route: 'POST /v1/nodes/{node}/fence-test',
    access: 'operators',
    forward: 'fence-test',
    summary: "Test a node's fence devices from every member, without switching the power",
    description: 'A test that finds a problem also returns status 200; see `code` and `paths`.',
    request: commands.fenceTestFields,
    reply: json('FenceTestResult', (result) => {
      if (result.paths.length === 0) requireSuccess(result);
    }),
  }),
  confirmDown: operation({
    route: 'POST /v1/nodes/{node}/confirm-down',
    access: 'operators',
    forward: 'confirm-down',
    summary: 'Confirm that a lost node is powered off',
    description:
      'For a fence that cannot succeed. If the node is still running, its services run twice and corrupt their data. Without quorum, the node must also stay disconnected from power until it can rejoin.',
    request: commands.confirmDownFields,
    reply: commandReply,
  }),
  restrict: [
    restriction('standby', drainFields, {
      summary: 'Move all services off a node and place none there',
      description: 'Standby lasts until `online`, also across restarts.',
    }),
    restriction(
      'reboot',
      {
        ...drainFields,
        stay: commands.stay,
        timeout: optional(
          count('Time to move the services, in ms; default 15 min plus migrations', 86_400_000),
        ),
        excludeMigrations: commands.excludeMigrations,
        force: commands.discardDeleted,
      },
      {
        summary: 'Move all services off a node and reboot it',
        description:
          'The node is in standby until it is back. It is not rebooted while a service remains on it.',
      },
    ),
    restriction(
      'online',
      { node, who, stay: commands.stay },
      { summary: 'End standby, or admit a node after a fence loop' },
    ),
    restriction(
      'lock',
      { who },
      { summary: 'Start no services; stops, monitors and local restarts continue' },
    ),
    restriction('unlock', { who }, { summary: 'End the lock and start waiting services' }),
    restriction(
      'maintenance',
      { who, on: flag('True to begin maintenance, false to end it') },
      { summary: 'Suspend or resume the management of all services' },
    ),
  ],
  reboots: {
    plan: operation({
      route: 'POST /v1/nodes/{node}/reboot-plan',
      access: 'operators',
      forward: 'reboot-plan',
      summary: 'Show what a reboot of a node would do',
      description: PLANNED,
      request: maintenance.rebootPlanFields,
      reply: json('PlanResult'),
    }),
    all: operation({
      route: 'POST /v1/rolling-reboot',
      access: 'operators',
      forward: 'rolling-reboot',
      summary: 'Reboot all nodes, one at a time',
      description: `${PLANNED} The status shows the progress in \`rollingReboot\`.`,
      request: maintenance.rollingRebootFields,
      reply: json('PlanResult'),
    }),
    cancel: operation({
      route: 'POST /v1/rolling-reboot/cancel',
      access: 'operators',
      forward: 'rolling-reboot-cancel',
      summary: 'Reboot no further node, or dismiss a failed rolling reboot',
      reply: commandReply,
    }),
    drill: operation({
      route: 'POST /v1/nodes/{node}/drill',
      access: 'operators',
      forward: 'drill',
      summary: 'Drain a node, and power it off and on with its fence devices',
      description: `${PLANNED} The status shows the result in the node's \`drill\`.`,
      request: maintenance.drillFields,
      reply: json('PlanResult'),
    }),
  },
  shutdown: {
    plan: operation({
      route: 'GET /v1/shutdown/plan',
      access: 'operators',
      summary: 'Show what a cluster shutdown would do',
      request: { poweroff: optional(flag('Power off the hosts afterward'), false) },
      args: ['poweroff'],
      reply: json('ShutdownPlan'),
    }),
    begin: operation({
      route: 'POST /v1/shutdown',
      access: 'operators',
      forward: 'shutdown',
      summary: 'Stop all services in place, and stop picketd on all members',
      description: 'A repeated request joins the shutdown. It can add `poweroff` and shorten `within`.',
      request: shutdownFields,
      reply: commandReply,
      // With both options, the daemon responds 30 s after the deadline at the latest.
      timeout: ({ poweroff, within }) => (poweroff && within !== undefined ? within + 45_000 : 86_400_000),
    }),
    cancel: operation({
      route: 'POST /v1/shutdown/cancel',
      access: 'operators',
      forward: 'shutdown-cancel',
      summary: 'Cancel a cluster shutdown, and start the services again',
      request: { who },
      reply: commandReply,
    }),
  },
  config: {
    show: operation({
      route: 'GET /v1/config',
      access: 'operators',
      summary: 'Show the active cluster.xml, without passwords',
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
      access: 'operators',
      summary: 'List the applied versions of cluster.xml, newest first',
      reply: listOf('versions', 'ConfigVersion'),
    }),
    diff: operation({
      route: 'POST /v1/config/diff',
      access: 'operators',
      summary: 'Show what applying a cluster.xml would change',
      ...configUpload,
      request: configFile,
      args: ['text', 'name'],
      reply: json('ConfigDiff'),
    }),
    check: operation({
      route: 'POST /v1/config/check',
      access: 'operators',
      summary: 'Check a cluster.xml against the hosts of all other nodes',
      ...configUpload,
      request: configFile,
      args: ['text', 'name'],
      reply: json('ConfigCheck'),
    }),
    recheck: operation({
      route: 'POST /v1/config/recheck',
      access: 'operators',
      summary: "Check this node's host against the active version, and update the failover readiness",
      reply: emptyReply,
    }),
    push: operation({
      route: 'POST /v1/config/push',
      access: 'operators',
      forward: 'config-push',
      summary: 'Apply a cluster.xml on all members, or on none',
      description: `\`text\` is the file's content; masked values (***) are restored. ${BLOCKS}`,
      ...configUpload,
      request: commands.configPushFields,
      reply: pushReply,
    }),
    restore: operation({
      route: 'POST /v1/config/restore',
      access: 'operators',
      summary: 'Apply an earlier version again, under the next config_version',
      description: BLOCKS,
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
      access: 'operators',
      summary: 'List the guests on all nodes, and the nodes that can run them',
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
      access: 'operators',
      summary: 'Show the disks and addresses of a managed guest',
      request: { name: guests.guestName },
      args: ['name'],
      reply: json('GuestDevicesResult'),
      timeout: () => 30_000,
    }),
    // The handler must not query the local libvirt, which is waiting for the hook.
    mayStart: operation({
      route: 'GET /v1/guests/{name}/start',
      access: 'everyone',
      summary: "Check whether a guest may start on this node, for libvirt's hook",
      request: {
        name: guests.guestName,
        coming: optional(v.fallback(flag('The guest arrives by live migration'), false), false),
      },
      args: ['name', 'coming'],
      reply: json('GuestVerdict'),
    }),
    claimDisks: operation({
      route: 'POST /v1/guests/{name}/claim',
      access: 'operators',
      summary: "Claim the disks of a guest that is starting on this node, for libvirt's hook",
      request: { name: guests.guestName, disks: guests.diskUses },
      args: ['name', 'disks'],
      reply: json('GuestVerdict'),
      timeout: () => 30_000,
    }),
    add: operation({
      route: 'POST /v1/guests/{name}/add',
      access: 'operators',
      summary: 'Add a guest to cluster.xml if the nodes can run it',
      description: 'A rejected guest also returns status 200; see `ok` and `problems`.',
      request: guests.guestAddFields,
      reply: json('GuestAddResult'),
    }),
    addSeveral: operation({
      route: 'POST /v1/guests/add',
      access: 'operators',
      summary: 'Check several guests, and add those that the nodes can run in one change of cluster.xml',
      description: 'A rejection also returns status 200; see `ok` and `results`.',
      request: guests.severalGuestsFields,
      reply: json('SeveralGuestsResult'),
    }),
    definition: operation({
      route: 'GET /v1/guests/{name}/definition',
      access: 'operators',
      summary: 'Show the stored definition of a guest',
      description: 'A guest without a stored definition also returns status 200; see `ok`.',
      request: { name: guests.guestName },
      args: ['name'],
      reply: json('GuestDefinition'),
      timeout: () => 60_000,
    }),
    storedState: operation({
      route: 'GET /v1/guests/{name}/stored-state',
      access: 'operators',
      summary: 'Return the definition, UEFI variables and TPM state of a stopped guest, for a backup',
      request: { name: guests.guestName },
      args: ['name'],
      reply: json('StoredState'),
      timeout: () => 60_000,
    }),
    edit: operation({
      route: 'POST /v1/guests/{name}/edit',
      access: 'operators',
      summary: 'Replace the stored definition of a guest',
      description:
        'A running guest is not changed. A refusal also returns status 200; see `ok` and `problems`.',
      bodyLimit: 1024 * 1024,
      request: guests.guestEditFields,
      reply: json('GuestEditResult'),
    }),
    acceptDevices: operation({
      route: 'POST /v1/guests/{name}/accept-devices',
      access: 'operators',
      summary: 'Allow a guest to use the disks and devices that differ on a node',
      description: 'A refusal also returns status 200; see `code`.',
      request: guests.acceptDevicesFields,
      reply: json('AcceptDevicesResult'),
    }),
  },
  report: {
    ask: operation({
      route: 'POST /v1/nodes/{node}/report',
      access: 'operators',
      summary: "Collect a node's part of `picket report`",
      description:
        'With `from` and `to`, the node collects its part, which takes up to two minutes. ' +
        '`part` and `piece` then fetch it. The concatenated pieces are gzip-compressed JSON.',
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
      access: 'operators',
      summary: 'Decide whether DRBD may continue without its peer, and fence the peer if necessary',
      description: 'Blocks until the peer is confirmed off or reconnects, or until `patience` expires.',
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
      access: 'operators',
      summary: 'Report that a DRBD resync has finished',
      request: commands.drbdSyncedFields,
      reply: emptyReply,
      timeout: () => 5_000,
    }),
    useData: operation({
      route: 'POST /v1/drbd/{resource}/use-data',
      access: 'operators',
      summary: "Use a node's copy of the data although its peer is missing",
      description: 'Refused unless the peer is confirmed off. A refusal also returns status 200; see `code`.',
      request: commands.drbdUseDataFields,
      reply: json('CommandResult'),
      timeout: () => 150_000,
    }),
    useAllData: operation({
      route: 'POST /v1/drbd/use-data',
      access: 'operators',
      summary: "Use a node's copies of all disks that are waiting for a missing peer",
      description:
        'Powers the peer off first, unless `confirmDown` is set. A refusal also returns status 200; see `code`.',
      request: commands.drbdUseAllDataFields,
      reply: json('CommandResult'),
      timeout: () => 600_000,
    }),
  },
  replication: operation({
    route: 'POST /v1/replication',
    access: 'operators',
    summary: 'Show the state of the DRBD resources on every member',
    reply: json('ReplicationResult'),
    timeout: () => 20_000,
  }),
  notifyTest: operation({
    route: 'POST /v1/notify/test',
    access: 'operators',
    summary: 'Send a test alert from every member to the targets',
    description: 'A failed delivery also returns status 200; see `problem`.',
    request: notifyTestFields,
    reply: json('notifyTestResult'),
    timeout: () => 80_000,
  }),
  doctor: {
    look: operation({
      route: 'POST /v1/doctor',
      access: 'operators',
      summary: 'Collect diagnostics from every member',
      reply: json('DoctorResult'),
      // This covers the calls between the daemons: the fence devices, five steps of the port tests, and the publication.
      timeout: () => 80_000,
    }),
  },
  operations: {
    begin: operation({
      route: 'POST /v1/operation',
      access: 'operators',
      summary: 'Record an operation that a local process performs, which excludes other operations',
      description: 'Repeat the request before each step. A refusal also returns status 200; see `state`.',
      request: { ...clientOperationFields, dryRun: rolling.dryRun },
      reply: json('stepResult'),
    }),
    end: operation({
      route: 'POST /v1/operation/end',
      access: 'operators',
      summary: 'End the operation of a local process before that process exits',
      request: { pid: clientOperationFields.pid },
      reply: commandReply,
    }),
  },
  backups: {
    report: operation({
      route: 'POST /v1/backups/report',
      access: 'operators',
      summary: 'Report the start, the progress or the result of a backup that a local process performs',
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
      access: 'operators',
      summary: 'Claim a run of a backup schedule for this node, and record the schedule',
      request: backupClaimFields,
      reply: json('BackupTurn', requireSuccess),
      timeout: () => 10_000,
      check({ start, next }) {
        if (next <= start) refuse(400, 'next must be later than start');
      },
    }),
    misconfigured: operation({
      route: 'POST /v1/backups/misconfigured',
      access: 'operators',
      summary: 'Report that a scheduled backup cannot start with the settings of this node',
      request: { error: backupError },
      args: ['error'],
      reply: emptyReply,
    }),
    endSchedule: operation({
      route: 'POST /v1/backups/end-schedule',
      access: 'operators',
      summary: 'Stop expecting backups from a schedule, and clear its warnings',
      request: { target: backupTarget },
      args: ['target'],
      reply: commandReply,
    }),
  },
  webLinks: {
    list: operation({
      route: 'GET /v1/web-links',
      access: 'operators',
      summary: 'List the links to the web page that are valid on all nodes',
      reply: json('ClusterLinks'),
    }),
    issue: operation({
      route: 'POST /v1/web-links/issue',
      access: 'operators',
      summary: 'Store the hash of a new link on all members, for picket-web',
      request: web.issueFields,
      reply: commandReply,
      // picket-web must have time to issue a local link instead.
      timeout: () => 7_000,
    }),
    revoke: operation({
      route: 'POST /v1/web-links/revoke',
      access: 'operators',
      summary: 'Revoke links to the web page on all nodes',
      description: 'A refusal also returns status 200; see `code`.',
      request: web.revokeFields,
      reply: json('RevokeResult'),
      timeout: () => 120_000,
    }),
    record: operation({
      route: 'POST /v1/web-links/record',
      access: 'operators',
      summary: 'Add the use of a link to the event log of all members, for picket-web',
      request: web.activityFields,
      reply: emptyReply,
      timeout: () => 10_000,
    }),
  },
  rolling: {
    applyConfig: operation({
      route: 'POST /v1/config/apply',
      access: 'operators',
      summary: 'Perform the next step of applying a cluster.xml, including daemon restarts',
      description:
        'config_version is increased if necessary. A refusal also returns status 200; see `state`.',
      ...configUpload,
      request: rolling.configApplyFields,
      reply: json('ConfigApplyResult'),
    }),
    rotateKey: operation({
      route: 'POST /v1/key/rotate',
      access: 'operators',
      summary: 'Perform the next step of replacing the cluster key',
      description: 'A refusal also returns status 200; see `state`.',
      request: rolling.keyRotateFields,
      reply: json('KeyRotateResult'),
    }),
  },
  reload: operation({
    route: 'POST /v1/reload',
    access: 'operators',
    summary: 'Reread the key file and cluster.xml, and push cluster.xml',
    request: { wait: optional(flag('Wait until the services use the new version; default true')) },
    query: ['wait'],
    args: ['wait'],
    reply: reloadReply,
  }),
  restart: operation({
    route: 'POST /v1/restart',
    access: 'operators',
    summary: 'Restart this daemon while its services keep running',
    reply: json('RestartResult', ({ ok, message }) => {
      if (!ok) refuse(409, message);
    }),
  }),
  metrics: operation({
    route: 'GET /metrics',
    access: 'everyone',
    summary: 'Show metrics for Prometheus',
    reply: { ...json('text'), type: 'text/plain' },
  }),
};

/** The server implements these routes itself. */
const SERVER_TABLE = {
  stream: operation({
    route: 'GET /v1/events/stream',
    access: 'everyone',
    summary: 'Follow events as they happen (server-sent events)',
    description:
      'With `after` or the header Last-Event-ID, stored events are sent first. `id` is the sequence number, ' +
      '`event` the name, and `data` a ClusterEvent. A comment is sent every 15 s.',
    request: { after: optional(after) },
    reply: { ...json('text'), type: 'text/event-stream' },
  }),
  openApi: operation({
    route: 'GET /v1/openapi.json',
    access: 'everyone',
    summary: 'Show the description of this API',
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
