/**
 * The real Webhooks. They use node:http instead of fetch, whose HTTP client would stay in the memory of a daemon that
 * sends a periodic ping.
 */
import { request as httpRequest, type RequestOptions } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { Millis, PostOutcome, Webhooks } from '#src/host/ports.ts';

export function createWebhooks(): Webhooks {
  return {
    post: (url, body, timeout, headers) =>
      send(
        url,
        timeout,
        { method: 'POST', headers: { 'content-type': 'application/json', ...headers } },
        body,
      ),
    get: (url, timeout) => send(url, timeout, { method: 'GET' }),
  };
}

function send(text: string, timeout: Millis, options: RequestOptions, body?: string): Promise<PostOutcome> {
  const { promise, resolve } = Promise.withResolvers<PostOutcome>();
  const signal = AbortSignal.timeout(timeout);
  const fail = (error: unknown): void =>
    resolve({ kind: 'failed', reason: signal.aborted ? 'the request timed out' : reasonOf(error) });
  try {
    const url = new URL(text);
    const headers = { accept: '*/*', 'user-agent': 'picket', ...options.headers };
    const request = (url.protocol === 'https:' ? httpsRequest : httpRequest)(url, {
      ...options,
      headers,
      signal,
    });
    request.on('response', (response) => {
      resolve({ kind: 'answered', status: response.statusCode ?? 0 });
      // Discard the body, so that a long response does not keep the connection open.
      response.destroy();
    });
    request.on('error', fail);
    // A server that switches protocols causes neither a response nor an error.
    request.on('close', () => fail('the server closed the connection'));
    request.end(body);
  } catch (error) {
    fail(error);
  }
  return promise;
}

function reasonOf(error: unknown): string {
  if (error instanceof AggregateError) return reasonOf(error.errors[0]);
  return (error instanceof Error ? error.message : String(error)).trim();
}
