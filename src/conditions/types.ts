/** A condition is a warning, a wait or a state. The catalogs (warnings.ts, waits.ts and states.ts) define each code. */
import type { Millis } from '#src/base/ports.ts';
import type { Advice } from './advise.ts';
import type { AREAS } from './kinds.ts';
import type { Step } from './step.ts';

export type Area = (typeof AREAS)[number];

/** The facts that appear in the status JSON. Any other fact of a code is only used to render its text. */
export interface Facts {
  /** The node that the condition is about. */
  readonly node?: string | undefined;
  /** Other nodes that are involved or waited for. */
  readonly nodes?: readonly string[] | undefined;
  /** The nodes that are outside the view but still send heartbeats. */
  readonly alive?: readonly string[] | undefined;
  /** The missing node cannot be running a service, so it delays none. */
  readonly idle?: boolean | undefined;
  readonly service?: string | undefined;
  readonly resource?: string | undefined;
  readonly link?: string | undefined;
  /** Label of a fence device. */
  readonly device?: string | undefined;
  /** The fence device reported a live node as off. */
  readonly distrusted?: boolean | undefined;
  /** No backup run has failed, but a stored backup is damaged or missing. */
  readonly onlyDamage?: boolean | undefined;
  /** The underlying error or reason. */
  readonly cause?: string | undefined;
  /** Wall-clock ms. Every wait has it. */
  readonly since?: Millis | undefined;
  /** When a wait ends automatically, wall-clock ms; null or absent if it has no deadline. */
  readonly until?: Millis | null | undefined;
  /** At `until`, a failed operation is retried and may fail again. */
  readonly retries?: boolean | undefined;
}

export interface Condition extends Facts {
  /** Stable identifier, such as `fence.device-failed`. A newer daemon may report codes that this version does not define. */
  readonly code: string;
  readonly kind: 'warning' | 'wait' | 'state';
  /** `error`: something is wrong now, or will be at the next failure. `info`: a wait that normally ends automatically. */
  readonly severity: 'error' | 'warning' | 'info';
  readonly area: Area;
  /** The entry in `warnings`, or the `what` of the entry in `waits`. */
  readonly text: string;
  /** The text without its remedy; absent if the text has none. */
  readonly summary?: string;
  /** All proposed commands. */
  readonly steps: readonly Step[];
  /** The command to run first, if that is not one of `steps`. */
  readonly action?: Step;
  /** The alternative ways in which a wait ends, or the remedies of a warning. */
  readonly ends?: readonly Ending[];
  /** The member that published the warning; absent if the answering node detected it, except in a state. */
  readonly reportedBy?: string;
}

export interface Ending extends Advice {
  /** The text is an instruction to the operator, not an event. */
  readonly manual?: true;
}

/** Why a service is waiting to be placed on a node, for `picket why`. Empty if the reason text is shown unchanged. */
export interface Cause {
  /** The service has never been started. */
  readonly initial?: true;
  /** The operator's command. */
  readonly command?: string;
  /** The reason without its consequence. */
  readonly summary?: string;
  /** A fault has interrupted the service, although none of its resources has failed. */
  readonly isOutage?: true;
}

/** An entry of the catalog. The parameter of `render` declares the facts that the code requires. */
export interface Definition {
  /** Defaults to `error`. A `critical` warning means that data is at risk or a guest is unreachable. It has the severity `error` in the API. */
  readonly severity?: Condition['severity'] | 'critical';
  readonly area: Area;
  /**
   * The one-line summary in `picket status`, which prints the cause and the impact on lines of their own. The client
   * calls `title` and `impact`, so they can only use the facts in the status JSON.
   */
  readonly title?: (facts: Facts) => string;
  readonly impact?: (facts: Facts) => string;
  readonly render: (facts: never) => Wording;
}

export interface Wording {
  /** The complete statement, for a code without a `title`. */
  readonly summary?: string | Advice;
  /** Replaces the fact `cause`, for a code with a `title`. */
  readonly cause?: string;
  /** The alternative remedies of a warning, as lowercase instructions. */
  readonly remedies?: readonly Advice[];
  readonly action?: Step;
  /** Clauses that follow "until", or instructions that are marked `manual`. Empty alternatives are dropped. */
  readonly ends?: readonly (string | Ending)[];
}

/** Facts that are strings. */
export type Named<Name extends string> = Readonly<Record<Name, string>>;

/** The fields of the status that present the conditions as text. */
export interface TextFields {
  readonly waits: readonly Wait[];
  readonly warnings: readonly string[];
  readonly advice?: readonly AdvisedWarning[];
}

export interface Wait {
  readonly what: string;
  readonly service?: string;
  readonly since: Millis;
  readonly until: Millis | null;
  readonly retries?: true;
  readonly ends: string;
  readonly steps?: readonly Step[];
}

export interface AdvisedWarning {
  readonly warning: string;
  readonly steps: readonly Step[];
  readonly node?: string;
  readonly deviceFault?: string;
  readonly since?: Millis;
}
