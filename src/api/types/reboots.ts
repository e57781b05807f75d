/** Reboot plans, rolling reboots and fencing drills. */
import { discardDeleted, excludeMigrations, nodeName, operatorName, result, stay } from './commands.ts';
import { count, described, type Fields, flag, type Infer, list, object, optional, text } from './schema.ts';
import { MigrationEstimate } from './shared-status.ts';

const common = {
  who: optional(operatorName),
  dryRun: optional(flag('Only return the plan')),
  timeout: optional(count('Time limit for each step, in ms; default 30 min plus migrations', 86_400_000)),
  excludeMigrations,
  stay,
};

export const rebootPlanFields = {
  node: nodeName,
  stop: optional(flag('Stop services that no other node can run')),
  force: discardDeleted,
};

export type RollingRebootCommand = Fields<typeof rollingRebootFields>;
export const rollingRebootFields = common;

export type DrillCommand = Fields<typeof drillFields>;
export const drillFields = {
  node: nodeName,
  ...common,
  watchdog: optional(flag('Let the watchdog reset the node instead; the result is in `watchdogDrill`')),
  allowRestart: optional(flag('Accept that services that cannot migrate live are restarted on another node')),
};

/** What happens to the services that run on a node now. */
export type NodePlan = Infer<typeof NodePlan>;
export const NodePlan = object({
  node: text(),
  migrate: list(text(), 'Guests that migrate live'),
  restart: list(text(), 'Services that are stopped, and started on another node'),
  stop: list(text(), "Services that are down until the node is back, including the node's own instances"),
  estimate: optional(described(MigrationEstimate, 'Absent if no guest of a known size migrates')),
});

export type PlanResult = Infer<typeof PlanResult>;
export const PlanResult = object({
  ...result,
  nodes: list(NodePlan, 'In the order of execution'),
  warnings: list(text(), 'Risks to show before asking for confirmation'),
});
