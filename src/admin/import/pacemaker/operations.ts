/** Reads the operations of a primitive, and converts their timing to `<action>` elements. */
import { formatDuration } from '#src/base/duration.ts';
import type { Millis } from '#src/base/ports.ts';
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

/** The operations whose timeouts can be converted. */
const TIMED = ['start', 'stop', 'monitor', 'migrate_to'];

/** `start` and `stop` are always included, because op_defaults applies to them. Throws Refusal. */
export function operationsOf(primitive: Primitive, cluster: Cluster): readonly Operation[] {
  const { element, template, agent } = primitive;
  const listed = [element, template].flatMap((owner) => childrenOf(childrenOf(owner, 'operations')[0], 'op'));
  const implied = ['start', 'stop'].map(
    (name): Element => ({ ...element, attributes: { id: primitive.id, name }, children: [] }),
  );
  const defaultTimeout = cluster.properties.get('default-action-timeout');
  const operations = new Map<string, Operation>();
  for (const op of [...listed, ...implied]) {
    const { name = '', role = '' } = op.attributes;
    const interval = durationOf(op, 'interval', op.attributes['interval']) ?? 0;
    const contexts = cluster.nodes.map((node) => ({ ...node, agent, operation: { name, interval } }));
    const meta = pairsOf([op, cluster.section('op_defaults')], 'meta_attributes', contexts);
    const parameters = pairsOf([op], 'instance_attributes', contexts);
    // All sources are read, so that a value that is merely overridden is not reported as unread.
    const [level, enabled, limit = defaultTimeout, onFail] = [
      'OCF_CHECK_LEVEL',
      'enabled',
      'timeout',
      'on-fail',
    ].map((key) =>
      [op.attributes[key], parameters.get(key), meta.get(key)].find((value) => value !== undefined),
    );
    const depth = Number.parseInt(level ?? '', 10) || 0;
    if (!isTrue(enabled, true))
      cluster.report.note(
        element,
        `its ${name} operation is disabled, so Picket uses the timing of the agent`,
        {
          impact: 'behavior',
        },
      );
    // Picket always probes at startup and on the other nodes, with the timeout of the regular monitor.
    const isProbe = name === 'monitor' && (interval === 0 || role === 'Stopped');
    if (isProbe || !isTrue(enabled, true) || operations.has(`${name} ${depth}`)) continue;
    const timeout = durationOf(op, 'timeout', limit);
    if (limit !== undefined && timeout === undefined && TIMED.includes(name))
      cluster.report.note(
        element,
        'Pacemaker treats timeout="INFINITY" as unset, and so does the import. If the operation needs a long time, set its timeout in cluster.xml',
      );
    operations.set(`${name} ${depth}`, { name, interval, timeout, depth, onFail });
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
