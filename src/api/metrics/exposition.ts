/** Represents metrics as data, and renders them in the Prometheus exposition format, version 0.0.4. */
import type { Millis } from '#src/base/ports.ts';
import { type LabelOf, METRICS, type MetricName } from './catalog.ts';

export interface Metric {
  readonly name: string;
  /** The text of the HELP line. */
  readonly help: string;
  readonly type: 'gauge' | 'counter';
  readonly samples: readonly Sample[];
}

export interface Sample<Label extends string = string> {
  readonly labels?: Readonly<Record<Label, string>>;
  readonly value: number | boolean;
}

/** Combines a metric from the catalog with its samples. */
export function metric<Name extends MetricName>(
  name: Name,
  samples: readonly Sample<LabelOf<Name>>[],
): Metric {
  const { type, help } = METRICS[name];
  return { name: `picket_${name}`, help, type, samples };
}

/** The `up` metric is needed when the metrics are read from a file. Prometheus detects a failed scrape itself. */
export function up(isUp: boolean): Metric {
  return metric('up', [{ value: isUp }]);
}

/** Prometheus uses seconds, and Picket uses milliseconds. */
export function seconds(ms: Millis): number {
  return ms / 1_000;
}

/** Metrics without samples are omitted. */
export function metricsText(metrics: readonly Metric[]): string {
  return metrics
    .filter(({ samples }) => samples.length > 0)
    .map(({ name, help, type, samples }) => {
      const lines = samples.map(({ labels, value }) => `${name}${labelsText(labels)} ${Number(value)}\n`);
      return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join('')}`;
    })
    .join('');
}

function labelsText(labels: Sample['labels']): string {
  if (labels === undefined) return '';
  let text = '';
  for (const label in labels) text += `${text === '' ? '{' : ','}${label}="${escaped(labels[label] ?? '')}"`;
  return `${text}}`;
}

function escaped(value: string): string {
  if (!/[\\\n"]/.test(value)) return value;
  return value.replaceAll('\\', '\\\\').replaceAll('\n', '\\n').replaceAll('"', '\\"');
}

/** Returns one sample per state, with 1 for the current state and 0 for the others. An unlisted state is added. */
export function stateSamples<Label extends string>(
  labels: Readonly<Record<Label, string>>,
  states: readonly string[],
  current: string,
): readonly Sample<Label | 'state'>[] {
  const all = states.includes(current) ? states : [...states, current];
  return all.map((state) => ({
    labels: { ...labels, state } as Readonly<Record<Label | 'state', string>>,
    value: state === current,
  }));
}
