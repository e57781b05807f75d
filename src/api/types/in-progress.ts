/** The long operations, of which only compatible ones may be in progress together. */
import {
  count,
  type Fields,
  type Infer,
  integer,
  nullable,
  object,
  oneOf,
  optional,
  shortText,
  text,
  time,
} from './schema.ts';

const CLIENT_KINDS = ['config-apply', 'key-rotate', 'node-change', 'storage'] as const;

export type OperationKind = OperationStatus['kind'];
export type OperationStatus = Infer<typeof OperationStatus>;
export const OperationStatus = object({
  kind: oneOf(['shutdown', 'rolling-reboot', 'drill', 'reboot', ...CLIENT_KINDS]),
  summary: text(),
  who: text('The operator who started it; empty if unknown'),
  node: nullable(text('The node on which the command runs, or the target of a reboot or drill')),
  since: time(),
  pid: optional(integer('The process on that node, if a client performs the operation')),
});

export type ClientOperation = Fields<typeof clientOperationFields>;
export const clientOperationFields = {
  kind: oneOf(CLIENT_KINDS),
  command: shortText('The command, as the status shows it to all users'),
  who: shortText('Name of the operator, for the record'),
  pid: count('The process on this node that performs the operation'),
  startTicks: count('Its start time (field 22 of /proc/PID/stat)'),
};
