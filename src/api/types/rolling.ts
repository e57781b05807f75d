/** Changes that proceed one node at a time. Each request performs one step, and the client repeats it until the end. */

import { configPushFields, forcedOff } from './commands.ts';
import { clientOperationFields } from './in-progress.ts';
import { type Fields, flag, list, object, oneOf, optional, shortText, text } from './schema.ts';

export const dryRun = optional(flag('Only check the change and return its plan'));
const operation = optional(object(clientOperationFields, 'Take or keep the record of this operation'));

export const stepFields = {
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

export type KeyRotateCommand = Fields<typeof keyRotateFields>;
export const keyRotateFields = {
  dryRun,
  operation,
  started: optional(flag('Do not begin another rotation; set this after the first `progress`')),
};
