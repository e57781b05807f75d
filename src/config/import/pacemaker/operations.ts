/** Reads the operations of a primitive, and converts their timing to `<action>` elements. */
import { formatDuration } from '#src/config/duration.ts';
import type { Millis } from '#src/host/ports.ts';
import type { XmlText } from '../xml-text.ts';
import type { Cluster } from './cluster.ts';
import { childrenOf, type Element } from './document.ts';
import type { Primitive } from './resources.ts';
import { pairsOf } from './rules.ts';
import { durationOf, isTrue } from './values.ts';

export interface Operation {
  readonly name: string;
  readonly interval: Millis;
  readonly timeout: Millis | undefined;
  readonly depth: number;
  readonly onFail: string | undefined;
}

const HANDLED = [
  'id',
  'name',
  'interval',
  'timeout',
  'on-fail',
  'role',
  'enabled',
  'description',
  'record-pending',
  'OCF_CHECK_LEVEL',
  'depth',
];

/** `start` and `stop` are always included, because op_defaults applies to them. Throws Refusal. */
export function operationsOf(primitive: Primitive, cluster: Cluster): readonly Operation[] {
  const { element, template, agent } = primitive;
  const listed = [element, template].flatMap((owner) => childrenOf(childrenOf(owner, 'operations')[0], 'op'));
  const implied = ['start', 'stop'].map(
    (name): Element => ({ ...element, attributes: { id: primitive.id, name }, children: [] }),
  );
  const operations = new Map<string, Operation>();
  for (const op of [...listed, ...implied]) {
    const { name = '', role = '' } = op.attributes;
    const interval = durationOf(op, 'interval', op.attributes['interval']) ?? 0;
    const contexts = cluster.nodes.map((node) => ({ ...node, agent, operation: { name, interval } }));
    const settings = new Map([
      ...pairsOf([op, cluster.section('op_defaults')], 'meta_attributes', contexts),
      ...pairsOf([op], 'instance_attributes', contexts),
      ...Object.entries(op.attributes),
    ]);
    const depth = Number.parseInt(settings.get('OCF_CHECK_LEVEL') ?? '', 10) || 0;
    const ignored = [...settings.keys()].filter((key) => !HANDLED.includes(key));
    if (ignored.length > 0)
      cluster.report.note(
        element,
        `these settings of its operations are not converted: ${ignored.join(', ')}`,
      );
    if (!isTrue(settings.get('enabled'), true))
      cluster.report.note(op, 'the operation is disabled, so Picket uses the timing of the agent');
    // Picket always probes at startup and on the other nodes, with the timeout of the regular monitor.
    const isProbe = name === 'monitor' && (interval === 0 || role === 'Stopped');
    if (isProbe || !isTrue(settings.get('enabled'), true) || operations.has(`${name} ${depth}`)) continue;
    const timeout = durationOf(
      op,
      'timeout',
      settings.get('timeout') ?? cluster.properties.get('default-action-timeout'),
    );
    operations.set(`${name} ${depth}`, { name, interval, timeout, depth, onFail: settings.get('on-fail') });
  }
  return [...operations.values()];
}

/** Converts the operations with these names. */
export function actionsOf(operations: readonly Operation[], ...names: readonly string[]): readonly XmlText[] {
  return operations
    .filter(({ name, interval, timeout }) => names.includes(name) && (interval > 0 || timeout !== undefined))
    .map(({ name, interval, timeout, depth }) => ({
      name: 'action',
      attributes: {
        ...(name === 'monitor'
          ? { name: 'status', depth: String(depth), interval: seconds(interval) }
          : { name }),
        timeout: timeout === undefined ? undefined : seconds(timeout),
      },
    }));
}

/** The durations of cluster.xml's services are whole seconds. */
export function seconds(duration: Millis): string {
  return formatDuration(Math.ceil(duration / 1_000) * 1_000);
}
