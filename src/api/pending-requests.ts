/**
 * Limits the requests in progress. The limit of connections is not sufficient, because an operation continues if its
 * client disconnects. Each operation has its own limit, so that one that hangs does not block the others.
 */
import { BODY_LIMIT } from './body.ts';
import { ProblemError, problem } from './problem.ts';

export const MAX_PER_OPERATION = 256;
export const MAX_LARGE = 8;

/** The methods return the reason for a refusal, or undefined if they have counted the request. */
export interface PendingRequest {
  admit(operation: string): ProblemError | undefined;
  admitLarge(): ProblemError | undefined;
  end(): void;
}

/** Returns the function to call for each new request. */
export function createPendingRequests(): () => PendingRequest {
  const counts = new Map<string, number>();
  return () => {
    const kinds: string[] = [];
    function count(kind: string, limit: number): ProblemError | undefined {
      const now = counts.get(kind) ?? 0;
      if (now >= limit)
        return new ProblemError(problem(503, `${limit} ${kind} are already in progress; try again later`));
      counts.set(kind, now + 1);
      kinds.push(kind);
      return undefined;
    }
    return {
      admit: (operation) => count(`requests for ${operation}`, MAX_PER_OPERATION),
      admitLarge: () => count(`requests with more than ${BODY_LIMIT / 1024} KiB`, MAX_LARGE),
      end() {
        for (const kind of kinds.splice(0)) counts.set(kind, (counts.get(kind) ?? 1) - 1);
      },
    };
  };
}
