/** Metrics as data, and as text in the exposition format of Prometheus, version 0.0.4. Pure. */
import type { Millis } from '#src/host/ports.ts';
import { type LabelOf, METRICS, type MetricName } from './catalogue.ts';

export const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

export interface Metric {
  readonly name: string;
  /** One line for people who look for a metric. */
  readonly help: string;
  readonly type: 'gauge' | 'counter';
  readonly samples: readonly Sample[];
}

export interface Sample<Label extends string = string> {
  readonly labels?: Readonly<Record<Label, string>>;
  readonly value: number | boolean;
}

/** The metric as the catalogue has it, with its samples. */
export function metric<Name extends MetricName>(
  name: Name,
  samples: readonly Sample<LabelOf<Name>>[],
): Metric {
  const { type, help } = METRICS[name];
  return { name: `picket_${name}`, help, type, samples };
}

/** For who reads a file; Prometheus itself notices when nobody answers. */
export function up(isUp: boolean): Metric {
  return metric('up', [{ value: isUp }]);
}

/** Prometheus counts in seconds, Picket in milliseconds. */
export function seconds(ms: Millis): number {
  return ms / 1_000;
}

/** A metric without samples is left out. */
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

/** One sample for each state: 1 for that in which the thing is, 0 for the others. A state that is not listed gets one, too. */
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
