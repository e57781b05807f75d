/** The findings of `picket doctor`, and their codes that are not conditions: advice, details, and the reasons why there is no status. */
import type { Code } from './catalog.ts';
import type { Fault } from './fault.ts';
import { classify, isCode } from './full-catalog.ts';
import type { Step } from './step.ts';
import type { Area } from './types.ts';

/** A fault as `picket doctor` reports it. */
export interface Finding extends Fault {
  readonly area: Area;
  /** The affected nodes; empty for a finding about the whole cluster. */
  readonly nodes: readonly string[];
  /** Steps that run in sequence on the same node, shown as one command line. */
  readonly steps: readonly Step[];
  /** With `host.check-failed`, the code of the host check. */
  readonly check?: string;
  /** A dead replication link would explain the finding. */
  readonly isUnreplicated?: boolean;
  /** For any other finding that a pulled cable may explain. `effect` then replaces its text and its remedy. */
  readonly symptom?: Symptom | undefined;
}

export type Symptom = { readonly effect?: string } & (
  | { readonly kind: 'link'; readonly link: string }
  | { readonly kind: 'port'; readonly address: string; readonly ends: readonly string[] }
  | { readonly kind: 'unreachable'; readonly from: string }
  | { readonly kind: 'fence-device'; readonly of: string }
);

export const FINDINGS = {
  'backup.unsafe-retention': [
    'guests',
    'No longer reported. `picket check` warns about such a command in cluster.xml.',
  ],
  'clock.not-synchronized': ['clocks', 'The clock of a host is not synchronized.'],
  'config.unreadable': ['cluster.xml', 'cluster.xml is missing or cannot be read.'],
  'daemon.crashed': ['daemon', 'systemd has restarted picketd after an error.'],
  'daemon.unreachable': ['daemon', 'picketd is not running on this host, or does not respond.'],
  'disk.slow': ['disk', 'A write to the state directory took more than a second.'],
  'drbd.resyncing': ['storage', 'A DRBD resource is being resynchronized.'],
  'fence.untested': ['fencing', 'The fencing of a node has never been tested.'],
  'guest.check-failed': ['guests', 'A guest, or its host, fails a check of `picket doctor GUEST`.'],
  'host.probe-missing': [
    'services',
    'The program that detects duplicate service addresses is not installed.',
  ],
  'link.late': ['links', 'Heartbeats arrive too late for the configured deadtime.'],
  'service.disabled': ['services', 'A service has been disabled for more than a day.'],
} as const satisfies Record<string, readonly [Area, meaning: string]>;

/** The code determines the area and the severity. Only the code of a condition is an error by default. */
export function finding(
  code: Code | keyof typeof FINDINGS,
  node: string | undefined,
  text: string,
  steps: readonly Step[],
  more: Partial<Finding> = {},
): Finding {
  const { area, severity } = isCode(code) ? classify(code) : { area: FINDINGS[code][0], severity: 'warning' };
  const nodes = node === undefined ? [] : [node];
  return {
    code,
    area,
    severity: severity === 'error' ? 'error' : 'warning',
    node,
    nodes,
    text,
    steps,
    ...more,
  };
}
