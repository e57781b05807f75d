/** A condition is a warning, a wait or a state. The catalogs (warnings.ts, waits.ts and states.ts) define each code. */
import type { Millis } from '#src/base/ports.ts';
import type { Advice } from './advise.ts';
import type { Facts, Fault } from './fault.ts';
import type { AREAS } from './kinds.ts';
import type { Step } from './step.ts';

export type Area = (typeof AREAS)[number];

/** A fault in the status. The catalog classifies it, and renders its texts from its facts. */
export interface Condition extends Omit<Fault, 'fix' | 'stops' | 'unknown'> {
  readonly kind: 'warning' | 'wait' | 'state';
  readonly area: Area;
  /** The text without its remedy; absent if the text has none. */
  readonly summary?: string;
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
