/** Operator commands and their results. The `...Fields` constants define the request fields used in operations.ts. */
import * as v from 'valibot';
import type { Millis } from '#src/base/ports.ts';
import { AREAS } from '#src/conditions/kinds.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import { ResultCode } from './result-code.ts';
import {
  duration,
  type Fields,
  flag,
  type Infer,
  integer,
  list,
  nullable,
  object,
  oneOf,
  onlyTrue,
  optional,
  schemaOf,
  shortText,
  text,
} from './schema.ts';
import type { Explanation } from './shared-status.ts';
import { steps } from './step.ts';

export const operatorName = shortText('Name of the operator, for the record');
export const stay = optional(flag('Do not migrate the guests back afterward'));
export const nodeName = text('Name of the node');

const SERVICE_VERBS = [
  'enable',
  'disable',
  'stop',
  'restart',
  'relocate',
  'migrate',
  'convalesce',
  'freeze',
  'thaw',
] as const;

export type ServiceVerb = ServiceCommand['verb'];
export type ServiceCommand = Fields<typeof serviceFields>;
export const serviceFields = {
  verb: v.picklist(SERVICE_VERBS, `unknown service command; use one of ${SERVICE_VERBS.join(', ')}`),
  service: text('`service:web` or `vm:web1`; `web` is short for `service:web`'),
  node: optional(shortText('Target node of enable, relocate and migrate; by default the best node')),
  prefer: optional(shortText('For enable: the node to use if it can run the service')),
  who: optional(operatorName),
  althoughUnclear: optional(flag('Disable the service even if a member cannot verify its state')),
  force: optional(
    flag('For disable, stop, restart and relocate: stop a guest even if that loses data, instead of failing'),
  ),
};

export type CancelMigrationCommand = Fields<typeof cancelMigrationFields>;
export const cancelMigrationFields = { service: serviceFields.service, who: serviceFields.who };

export type RestrictVerb =
  'standby' | 'online' | 'reboot' | 'lock' | 'unlock' | 'maintenance-on' | 'maintenance-off';

export const excludeMigrations = optional(
  flag('Restart `timeout` after each migration, as with the default'),
);

export const discardDeleted = optional(
  flag('Continue even if a running guest has the only copy of a deleted image'),
);

/** A command that restricts a node or the whole cluster. Each verb has its own route, which documents the fields. */
export type RestrictCommand = Fields<typeof restrictFields> & { readonly verb: RestrictVerb };
export const restrictFields = {
  node: optional(text()),
  who: optional(text()),
  wait: optional(flag()),
  stop: optional(flag()),
  stay,
  timeout: optional(duration()),
  excludeMigrations,
  force: discardDeleted,
};

export const forcedOff = optional(
  list(text(), 'Services with a guest that was forcibly powered off during the command'),
);

export const waitsFor = optional(
  text('The command can be repeated once the snapshot of this guest has been copied'),
);

export const pauseMs = optional(duration('After a live migration, how long the guest was paused'));

export const result = {
  code: ResultCode,
  message: text('One line with the outcome, or with the reason and the remedy'),
  owner: nullable(text('Node that owns the service after the command')),
  steps: optional(steps),
  forcedOff,
  waitsFor,
};

export type CommandResult = Infer<typeof CommandResult>;
export const CommandResult = object({ ...result, pauseMs });

export type BackupTurn = Infer<typeof BackupTurn>;
export const BackupTurn = object({
  ...result,
  due: optional(list(text(), 'The guests to back up in this run; absent if the run must be skipped')),
  isRetry: optional(flag('With `due`: an earlier run has backed up a guest in this period')),
});

export interface ExplainResult extends CommandResult {
  /** One explanation per instance; empty unless the code is SUCCESS. */
  readonly explanations: readonly Explanation[];
}

export type FenceCommand = Fields<typeof fenceFields>;
export const fenceFields = {
  node: nodeName,
  /** `configured` uses each device's action from cluster.xml. The API does not accept it. */
  action: oneOf(['off', 'reboot', 'configured']),
  /** The reason to record if no operator requested the fence. */
  why: optional(text()),
  /** The fence is part of a drill. The API does not accept it. */
  drill: optional(onlyTrue()),
};

export type FenceTestCommand = Fields<typeof fenceTestFields>;
export const fenceTestFields = { node: nodeName, who: optional(operatorName) };

/** The test result of one fence device from one node. */
export type FencePath = Infer<typeof FencePath>;
export const fencePathFields = {
  device: text('Empty if the node reported nothing'),
  method: text(),
  from: text('Node that ran the test'),
  ok: flag('The device responds, and neither `right` nor `belongs` is `no`'),
  result: text('One line, without secrets'),
  right: oneOf(['yes', 'no', 'unseen']),
  belongs: oneOf(['yes', 'no', 'unseen']),
  ms: nullable(duration('Duration of the status call')),
};
export const FencePath = object(fencePathFields);

export type FenceTestResult = Infer<typeof FenceTestResult>;
export const FenceTestResult = object({ ...result, paths: list(FencePath) });

export type ConfirmDownCommand = Fields<typeof confirmDownFields>;
export const confirmDownFields = {
  node: nodeName,
  who: shortText('Name of the operator who confirms the power-off, for the record'),
  althoughPowerIsOn: optional(flag('Required if a fence device reports that the node has power')),
};

const NO_TEXT = 'is missing: the content of cluster.xml';
export const configFileName = shortText('File name to use in error messages');
export const changeFields = {
  who: shortText('Name of the operator who makes the change, for the record'),
  why: optional(shortText('Reason, for the record'), ''),
};

export type ConfigPushCommand = Fields<typeof configPushFields>;
export const configPushFields = {
  text: v.pipe(v.string(NO_TEXT), v.minLength(1, NO_TEXT)),
  name: optional(configFileName),
  ...changeFields,
};

export const configProblem = schemaOf<ConfigProblem>()(
  object({
    severity: oneOf(['error', 'warning']),
    file: text(),
    line: integer(),
    column: integer(),
    path: text('Path of the XML element'),
    message: text(),
    hint: optional(text('The allowed values, or the remedy')),
    excerpt: optional(list(text(), 'For an XML syntax error: the masked line, and a line with a caret')),
    structural: optional(onlyTrue('The XML schema also detects this error')),
    area: optional(oneOf(AREAS, 'Set by host checks')),
    code: optional(oneOf(['unit-enabled', 'libvirt-guests-enabled'])),
    check: optional(text('Code of the host check')),
    timedOut: optional(onlyTrue('The check did not finish')),
    unfinished: optional(list(text(), 'With `timedOut`: the codes of all checks that did not finish')),
    preventsFailover: optional(onlyTrue('The services run, but cannot fail over')),
    prevents: optional(text('ID of the resource that is certain to fail on the host')),
    steps: optional(steps),
  }),
);

/** The identity of a peer, taken from the environment of DRBD's handler. */
export interface DrbdPeerHints {
  /** Host names from DRBD's configuration. If DRBD does not identify one peer, the names of all peers. */
  readonly names: readonly string[];
  /** The peer's replication address; empty if unknown. */
  readonly address: string;
  /** The peer's node ID in DRBD 9. */
  readonly peerId?: number;
}

export interface DrbdFencePeerCommand extends DrbdPeerHints {
  readonly resource: string;
  /** How long the handler waits for an answer. */
  readonly patience: Millis;
}

export type DrbdFencePeerResult = Infer<typeof DrbdFencePeerResult>;
export const DrbdFencePeerResult = object({
  outcome: oneOf(
    ['fenced', 'outdated', 'connected', 'frozen'],
    '`fenced`: the peer is confirmed off and this node has all data, so DRBD may continue. ' +
      '`outdated`: the peer is alive and cannot use its copy before a resync, so DRBD may continue. ' +
      '`connected`: the peer is back and was not fenced. `frozen`: DRBD must not resume I/O.',
  ),
  message: text('One line for an administrator'),
});

export const drbdResource = text('Name of the DRBD resource');

export type DrbdSyncedCommand = Fields<typeof drbdSyncedFields>;
export const drbdSyncedFields = {
  resource: drbdResource,
  handler: optional(shortText('The DRBD handler that was called'), ''),
};

export type DrbdUseAllDataCommand = Fields<typeof drbdUseAllDataFields>;
export const drbdUseAllDataFields = {
  node: shortText('Node whose copies are to be used. It must be the node that receives the request'),
  who: optional(operatorName, ''),
  confirmDown: optional(
    flag('The operator has verified that the missing peers are off, so they are not fenced'),
  ),
  dryRun: optional(flag('Only report the obstacles and the risk')),
};

export type DrbdUseDataCommand = Fields<typeof drbdUseDataFields>;
export const drbdUseDataFields = {
  resource: drbdResource,
  node: shortText('Node whose copy of the data is to be used'),
  missingOn: optional(
    shortText(
      'For a new resource that is not in cluster.xml yet: the peer that has no copy and need not be off',
    ),
  ),
  who: optional(operatorName, ''),
  dryRun: optional(flag('Only report the obstacles and the risk')),
};
