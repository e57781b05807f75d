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
  /** The `cause` of the condition that this finding shows. */
  readonly raisedFor?: string | undefined;
  /** With `guest.check-failed`, the code of the guest's fault, which may be that of a condition. */
  readonly raisedAs?: string;
}

export type Symptom = { readonly effect?: string } & (
  | { readonly kind: 'link'; readonly link: string }
  | { readonly kind: 'port'; readonly address: string; readonly ends: readonly string[] }
  | { readonly kind: 'unreachable'; readonly from: string }
  | { readonly kind: 'fence-device'; readonly of: string }
);

/** The area of each code. */
export const FINDINGS = {
  'backup.unsafe-retention': 'guests',
  'clock.not-synchronized': 'clocks',
  'config.unreadable': 'cluster.xml',
  'daemon.crashed': 'daemon',
  'daemon.unreachable': 'daemon',
  'disk.slow': 'disk',
  'drbd.resyncing': 'storage',
  'fence.untested': 'fencing',
  'guest.check-failed': 'guests',
  'host.probe-missing': 'services',
  'link.late': 'links',
  'service.disabled': 'services',
} as const satisfies Record<string, Area>;

/** The code determines the area and the severity. Only the code of a condition is an error by default. */
export function finding(
  code: Code | keyof typeof FINDINGS,
  node: string | undefined,
  text: string,
  steps: readonly Step[],
  more: Partial<Finding> = {},
): Finding {
  const { area, severity } = isCode(code) ? classify(code) : { area: FINDINGS[code], severity: 'warning' };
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
