/**
 * The real Webhooks. They use node:http instead of fetch, whose HTTP client would stay in the memory of a daemon that
 * sends a periodic ping.
 */
import { readFile } from 'node:fs/promises';
import { Agent as HttpAgent, request as httpRequest, type RequestOptions } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { createSecureContext, getCACertificates, type SecureContext } from 'node:tls';
import type { Millis, PostOutcome, Webhooks } from '#src/base/ports.ts';
import { SYSTEM_BUNDLES } from './https.ts';

/** `env` can name a proxy, as for curl, and another CA bundle in SSL_CERT_FILE. */
export function createWebhooks(env: NodeJS.ProcessEnv = process.env): Webhooks {
  let trusted: { readonly pem: string; readonly secureContext: SecureContext } | undefined;

  /** The bundle is read each time, so that a new CA requires no restart. */
  async function agentFor(url: string, timeout: Millis): Promise<HttpAgent> {
    if (!/^\s*https:/i.test(url)) return new HttpAgent({ proxyEnv: env });
    let pem = '';
    for (const path of [env['SSL_CERT_FILE'] ?? [], SYSTEM_BUNDLES].flat())
      pem ||= await readFile(path, 'latin1').catch(() => '');
    if (trusted?.pem !== pem)
      trusted = { pem, secureContext: createSecureContext({ ca: [...getCACertificates('default'), pem] }) };
    return new HttpsAgent({ proxyEnv: env, timeout, secureContext: trusted.secureContext });
  }
  const request: typeof send = (url, timeout, options, body) =>
    agentFor(url, timeout).then(
      (agent) => send(url, timeout, { ...options, agent }, body),
      (error: unknown) => ({ kind: 'failed', reason: reasonOf(error) }),
    );

  return {
    post: (url, body, timeout, headers) =>
      request(
        url,
        timeout,
        { method: 'POST', headers: { 'content-type': 'application/json', ...headers } },
        body,
      ),
    get: (url, timeout) => request(url, timeout, { method: 'GET' }),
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
    // A request that waits for a proxy's tunnel does not react to the signal.
    signal.addEventListener('abort', fail);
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
  // The error of a proxy quotes its URL, including the password.
  return (error instanceof Error ? error.message : String(error)).replace(/(?<=\/\/|URL: ).*@/s, '').trim();
}
