/** Types of a route: who may use it, and how it answers. The table of routes is in routes.ts. */
import type { ClusterControl } from '#src/api/types/commands.ts';
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';

/**
 * The part of ClusterControl that everyone on the host may use. Answers may come from another thread. A call rejects
 * only when too many are open, or for an error of Picket itself.
 */
export interface ReadControl {
  status(): StatusDocument | Promise<StatusDocument>;
  events(after: number): readonly ClusterEvent[] | Promise<readonly ClusterEvent[]>;
  readonly onEvent: ClusterControl['onEvent'];
  readonly explain: ClusterControl['explain'];
  readonly why: ClusterControl['why'];
  readonly guests: Pick<ClusterControl['guests'], 'mayStart'>;
}

export interface Call<Control = ClusterControl> {
  readonly control: Control;
  /** Decoded `{...}` parts of the path. */
  readonly path: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  readonly body: Readonly<Record<string, unknown>>;
}

export type Route = OpenRoute | OperatorRoute;

interface Place {
  /** The path as in the OpenAPI document: `/v1/services/{id}/{verb}`. */
  readonly path: string;
  /** Bytes of the largest body; BODY_LIMIT by default. */
  readonly bodyLimit?: number;
}

/** A route for everyone on the host. */
export interface OpenRoute extends Place {
  readonly method: 'GET';
  readonly confidential?: never;
  /** Media type of an answer that is text; any other is sent as JSON. */
  readonly type?: string;
  /** `stream` is answered by the event stream instead. Throws ProblemError. */
  readonly answer: ((call: Call<ReadControl>) => unknown) | 'stream';
}

/** A route for those who may give commands. */
type OperatorRoute = Place & {
  /** As in OpenRoute. */
  readonly answer: (call: Call) => unknown;
} & (
    | { readonly method: 'POST'; readonly confidential?: never }
    /** A query whose answer is not for everyone. */
    | { readonly method: 'GET'; readonly confidential: true }
  );
