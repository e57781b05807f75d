/** Changes that proceed one node at a time. Each request performs one step, and the client repeats it until the end. */

import { ConfigDiff, ConfigNodeCheck, configPushFields, fencePathFields, forcedOff } from './commands.ts';
import { clientOperationFields } from './in-progress.ts';
import { Readiness } from './readiness.ts';
import { type Fields, flag, type Infer, list, object, oneOf, optional, shortText, text } from './schema.ts';

export const dryRun = optional(flag('Only check the change and return its plan'));
const operation = optional(object(clientOperationFields, 'Take or keep the record of this operation'));

const stepFields = {
  state: oneOf(
    ['planned', 'progress', 'waiting', 'done', 'refused'],
    'Repeat the request after `progress` and `waiting`',
  ),
  message: text(),
  problems: list(text(), 'Reasons for a refusal, and warnings'),
  forcedOff,
};
export type StepResult = Fields<typeof stepFields>;
export const stepResult = object(stepFields);

export type ConfigApplyCommand = Fields<typeof configApplyFields>;
export const configApplyFields = {
  ...configPushFields,
  dryRun,
  operation,
  base: optional(shortText('Refuse the change unless the active version has this digest')),
  force: optional(flag('Replace newer files on the nodes that were never applied')),
  dropCopies: optional(flag('In a node change, remove a node even if it has DRBD copies')),
};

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

export type KeyRotateCommand = Fields<typeof keyRotateFields>;
export const keyRotateFields = {
  dryRun,
  operation,
  started: optional(flag('Do not begin another rotation; set this after the first `progress`')),
};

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
