/** The real Webhooks: Node's fetch, with a timeout and without following redirects. */
import type { PostOutcome, Webhooks } from '#src/host/ports.ts';

export function createWebhooks(): Webhooks {
  return { post };
}

async function post(url: string, body: string, timeout: number): Promise<PostOutcome> {
  try {
    const answer = await fetch(url, {
      method: 'POST',
      body,
      headers: { 'content-type': 'application/json', 'user-agent': 'picket' },
      redirect: 'manual',
      signal: AbortSignal.timeout(timeout),
    });
    // Discard the body, so that a long response does not keep the connection open.
    await answer.body?.cancel();
    return { kind: 'answered', status: answer.status };
  } catch (error) {
    return { kind: 'failed', reason: reasonOf(error) };
  }
}

/** fetch wraps the system error in `cause`. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error.name === 'TimeoutError') return 'the request timed out';
  const { cause } = error;
  if (cause instanceof AggregateError) return reasonOf(cause.errors[0]);
  return cause instanceof Error ? cause.message : error.message;
}
