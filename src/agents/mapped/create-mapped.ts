/** Creates an agent that maps attributes to parameters with a table and delegates to the `ocf` type. */
import { parseDuration } from '#src/base/duration.ts';
import type { Agent, AgentTiming, Operation } from '#src/config/agent.ts';
import type { Attributes } from '../attributes.ts';
import { given, type MappedType, parametersOf } from './mapped-type.ts';

/** Allowance for the agent's own overhead, added to the timeout from an attribute. */
const MARGIN_MS = 10_000;

/** The types share `ocf` because it caches the agents' metadata. */
export function createMapped(table: MappedType, ocf: Agent): Agent {
  const { review, hasLockspace } = table;
  const { objection, disks } = ocf;
  return {
    type: table.type,
    primary: table.primary ?? 'name',
    attributes: table.attributes,
    openAttributes: false,
    timing: ocf.timing,
    ...(review && { review }),
    ...(hasLockspace && { hasLockspace }),
    ...(disks && { disks: (resource) => disks(asOcf(table, { resource }).resource) }),
    start: (operation) => ocf.start(asOcf(table, operation)),
    stop: (operation) => ocf.stop(asOcf(table, operation)),
    monitor: (operation, depth) => ocf.monitor(asOcf(table, operation), depth),
    ...(objection && { objection: (operation) => objection(asOcf(table, operation)) }),
    timingOf: async (operation) => {
      const own = (await ocf.timingOf?.(asOcf(table, operation))) ?? ocf.timing;
      const { attributes } = operation.resource;
      return stretched(table, own, attributes);
    },
  };
}

/** Translates the operation into one on the underlying OCF resource. */
export function asOcf<T extends Pick<Operation, 'resource'>>(table: MappedType, operation: T): T {
  const { name, attributes } = operation.resource;
  const parameters = Object.entries(parametersOf(table, attributes, name));
  // The prefix keeps parameter names from clashing with the attributes of the ocf type.
  const named = parameters.map(([parameter, value]) => [`param_${parameter}`, value]);
  const place = table.place?.(attributes);
  return {
    ...operation,
    resource: {
      type: table.type,
      // The agent's instance is named after this.
      name: place === undefined ? name : `${name} ${place}`,
      attributes: { agent: table.agent, ...Object.fromEntries(named) },
    },
  };
}

function stretched(table: MappedType, own: AgentTiming, attributes: Attributes): AgentTiming {
  const needed = (op: 'start' | 'stop', least: number): number =>
    table.attributes
      .filter(({ stretches }) => stretches === op)
      .map(({ name }) => parseDuration(given(attributes, name) ?? '', 'rgmanager'))
      .reduce<number>((most, time) => Math.max(most, time === undefined ? 0 : time + MARGIN_MS), least);
  return {
    ...own,
    startTimeout: needed('start', own.startTimeout),
    stopTimeout: needed('stop', own.stopTimeout),
  };
}
