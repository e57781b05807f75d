/**
 * Verifies the links that picketd stores for all nodes. Nothing is cached, so a revocation applies to the next request.
 * Concurrent requests share one query and the queries are spaced, so browsers cannot overload picketd.
 */
import type { ControlClient } from '#src/api/client.ts';
import { ControlError, isUnavailable } from '#src/api/client-error.ts';
import { type Problem, problem } from '#src/api/problem.ts';
import type { ClusterLinks } from '#src/api/types/web-links.ts';
import { checksum } from '#src/base/checksum.ts';
import { type Clock, type Millis, pause } from '#src/base/ports.ts';
import type { Pass } from './access.ts';

export type Verdict =
  | {
      readonly kind: 'valid';
      readonly pass: Pass;
      /** The name of the cookie that holds this link. */
      readonly cookie: string;
      /** Why the link cannot run commands at the moment. */
      readonly restriction?: Problem;
    }
  | { readonly kind: 'invalid' }
  /** This node may have missed a revocation. */
  | { readonly kind: 'unverified'; readonly problem: Problem };

/** The rest of the name depends on the cluster, because a browser shares cookies among all ports of a host. */
export const CLUSTER_COOKIE = 'picket-cluster-';

const INVALID: Verdict = { kind: 'invalid' };
const UNAVAILABLE =
  'picketd cannot verify this link at the moment. For a link that works now, run picket web on this host';
const MIN_INTERVAL: Millis = 100;

export type VerifyTokens = (tokens: readonly string[]) => Promise<Verdict>;

export function createLinkVerifier(client: Pick<ControlClient, 'webLinks'>, clock: Clock): VerifyTokens {
  let next: Promise<ClusterLinks> | undefined;
  let previous: Promise<unknown> = Promise.resolve();

  /** A query that is already in progress may predate a revocation, so a request waits for the next one. */
  function query(): Promise<ClusterLinks> {
    if (next !== undefined) return next;
    next = previous.then(() => {
      next = undefined;
      return client.webLinks.list();
    });
    previous = next.catch(() => undefined).then(() => pause(clock, MIN_INTERVAL));
    return next;
  }

  return async (tokens) => {
    if (tokens.length === 0) return INVALID;
    try {
      return judge(
        await query(),
        tokens.map((token) => checksum(token)),
      );
    } catch (error) {
      if (!(error instanceof ControlError)) throw error;
      // The cause of a fault is not revealed without a verified link.
      const text = isUnavailable(error) ? UNAVAILABLE : error.message;
      return { kind: 'unverified', problem: { ...problem(503, text), steps: error.steps } };
    }
  };
}

function judge(
  { cluster, node, quorum, links, suspended }: ClusterLinks,
  hashes: readonly string[],
): Verdict {
  const pass = links.find(({ tokenHash }) => hashes.includes(tokenHash));
  const doubt = (cause: string, remedy = ''): Problem => ({
    ...problem(
      503,
      `${cause}, so it cannot verify this link. ${remedy}For a link that works now, run picket web on that node`,
    ),
    steps: [{ command: ['picket', 'web'] }],
  });
  // The link may also have been issued in this node's absence. The node's name is not revealed without a known link.
  if (pass === undefined)
    return quorum === 'present' ? INVALID : { kind: 'unverified', problem: doubt('this node has no quorum') };
  if (quorum === 'absent') return { kind: 'unverified', problem: doubt(`${node} has no quorum`) };
  const unreached = `${node} has not reached its peer since it started`;
  if (suspended.includes(pass.id))
    return { kind: 'unverified', problem: doubt(unreached, 'Start the peer to restore the link. ') };
  const cookie = CLUSTER_COOKIE + checksum(cluster).slice(0, 8);
  return {
    kind: 'valid',
    pass,
    cookie,
    ...(quorum === 'recent' && { restriction: doubt(`${node} has no quorum`) }),
  };
}
