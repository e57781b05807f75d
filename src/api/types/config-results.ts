/** The results of the commands that show or change the configuration. */

import { configProblem, fencePathFields, forcedOff } from './commands.ts';
import { Readiness } from './readiness.ts';
import { ResultCode } from './result-code.ts';
import { stepFields } from './rolling.ts';
import { flag, type Infer, integer, list, nullable, object, oneOf, optional, text, time } from './schema.ts';
import { steps } from './step.ts';

const outcome = { ok: flag(), message: text('One line for an administrator'), forcedOff };

export type RestartResult = Infer<typeof RestartResult>;
export const RestartResult = object(outcome);

const problems = list(text(), 'Errors and warnings, one line each');

export type ReloadResult = Infer<typeof ReloadResult>;
export const ReloadResult = object({ ...outcome, problems });

export type ConfigPushResult = Infer<typeof ConfigPushResult>;
export const ConfigPushResult = object({
  ...outcome,
  problems,
  code: ResultCode,
  steps: optional(steps),
  owner: optional(nullable(text('Null; only present if the push was forwarded'))),
});

const version = { version: integer(), digest: text('SHA-256 of the text') };
const history = {
  by: text('Operator who applied the version'),
  why: text('Reason that the operator gave'),
  inUse: flag('This node uses this version'),
};

/** One version of cluster.xml. */
export type ConfigDocument = Infer<typeof ConfigDocument>;
export const ConfigDocument = object({
  ...version,
  ...history,
  since: nullable(time('When the version was applied')),
  text: text('Content, with passwords masked'),
  stored: optional(text('Path of the copy with passwords, readable only by root')),
  file: nullable(object({ path: text(), ...version }, 'The file on this node; null if it is unusable')),
  changing: list(text(), 'Services that still run with an older version'),
  highestNodeId: optional(integer('Highest ID of any node that has run, including removed nodes')),
});

export type ConfigVersion = Infer<typeof ConfigVersion>;
export const ConfigVersion = object({ ...version, ...history, at: time('When the version was applied') });

export type ConfigNodeCheck = Infer<typeof ConfigNodeCheck>;
export const ConfigNodeCheck = object({
  node: text(),
  problems: nullable(list(configProblem, 'Null if the host was not checked')),
  reason: nullable(text('Why the host was not checked')),
});

/** The problems that hosts have with a cluster.xml, apart from errors in the file itself. */
export type ConfigCheck = Infer<typeof ConfigCheck>;
export const ConfigCheck = object({ nodes: list(ConfigNodeCheck) });

export type ConfigServiceDiff = Infer<typeof ConfigServiceDiff>;
export const ConfigServiceDiff = object({
  service: text(),
  change: oneOf(['added', 'removed', 'changed']),
  owner: nullable(text('Node that runs the service')),
  stop: list(text(), 'Resources (`type:name`) that stop, in order'),
  start: list(text(), 'Resources that start, in order'),
  reconfigure: list(text(), 'Resources that receive new values while they run'),
  changed: list(object({ resource: text(), attributes: list(text(), 'Names only, never values') })),
  settings: list(text()),
  leftAlone: flag('The service is removed from cluster.xml, but its guest keeps running'),
});

/** The effects that pushing a file would have. */
export type ConfigDiff = Infer<typeof ConfigDiff>;
export const ConfigDiff = object({
  ok: flag('This node expects the push to succeed'),
  from: object(version),
  to: nullable(object(version, 'Null if the file has errors')),
  problems,
  errors: optional(list(text(), 'The errors among the problems; absent if there are none')),
  objections: list(text(), 'Reasons that prevent a push now, each with its remedy'),
  services: list(ConfigServiceDiff),
  others: list(text(), 'Changes outside the services, one line each'),
});

/** What status would report after a change. */
export type ConfigPreview = Infer<typeof ConfigPreview>;
export const ConfigPreview = object({
  hosts: list(ConfigNodeCheck, 'The host checks of the members'),
  warnings: list(
    text(),
    'The errors of the added guests, the services that would stop, and the DRBD copies that would be dropped',
  ),
  fencing: list(
    object({ node: text('Node that the device fences'), ...fencePathFields }),
    'The tests of the added and changed fence devices',
  ),
  witness: list(object({ from: text(), ok: flag('It responds') }), 'The tests of a changed witness'),
  readiness: optional(Readiness),
});

export type ConfigApplyResult = Infer<typeof ConfigApplyResult>;
export const ConfigApplyResult = object({
  ...stepFields,
  plan: optional(
    object({
      text: text('The new version, with passwords masked'),
      effects: ConfigDiff,
      preview: optional(ConfigPreview),
      restarts: list(text(), 'The nodes whose daemons will be restarted, in order'),
    }),
  ),
  needsDaemon: optional(text('In a node change, the client must now start or restart picketd on this node')),
});

export type KeyRotateResult = Infer<typeof KeyRotateResult>;
export const KeyRotateResult = object({
  ...stepFields,
  plan: optional(
    object({
      nodes: list(text()),
      file: text('Path of the key file on the nodes'),
      resumes: flag('An interrupted rotation will be finished'),
      witness: optional(text('Address of the witness, unless it already has the new key')),
    }),
  ),
  needsWitness: optional(flag('The client must now install the first key of the key file on the witness')),
});
