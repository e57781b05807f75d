/** Why a call to another node has no usable reply. */
import { ProblemError, problem } from '#src/api/problem.ts';

const CLAUSES = {
  'not-member': () => 'is not a member of the cluster',
  'no-response': (reason: string) => `did not respond: ${reason}`,
  'too-old': () => 'runs a version of Picket that does not support this request',
  'invalid-reply': (path: string) => `sent an invalid reply (at reply${path})`,
};

/** The reporting part that answers a call or an API request has failed. */
export class UnavailableError extends ProblemError {
  constructor(reason: string) {
    super(problem(503, reason));
  }
}

export class CallError extends Error {
  readonly kind: keyof typeof CLAUSES;
  /** A phrase that follows the name of the node. */
  readonly clause: string;
  readonly detail: string;

  constructor(kind: CallError['kind'], detail = '') {
    const clause = CLAUSES[kind](detail);
    super(kind === 'no-response' ? detail : `it ${clause}`);
    this.kind = kind;
    this.clause = clause;
    this.detail = detail;
  }

  /** The fields with which the API reports the node. An invalid reply is as useless as none. */
  get absent() {
    const absence = this.kind === 'invalid-reply' ? 'no-response' : this.kind;
    return { problem: `it ${this.clause}`, absence };
  }
}
