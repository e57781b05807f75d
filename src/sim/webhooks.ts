/** The HTTP requests of a simulated host. A program represents the servers, and exits with 0 if it accepts a request. */
import type { Commands, Millis, PostOutcome, Webhooks } from '#src/base/ports.ts';

export const HTTP_PROGRAM = 'http';

export function createWebhooks(commands: Commands): Webhooks {
  async function request(url: string, input: string, timeout: Millis): Promise<PostOutcome> {
    const outcome = await commands.run({ file: HTTP_PROGRAM, args: [url], env: {}, input, timeout });
    return outcome.kind === 'exited' && outcome.code === 0
      ? { kind: 'answered', status: 200 }
      : { kind: 'failed', reason: 'no route to host' };
  }
  return { post: request, get: (url, timeout) => request(url, '', timeout) };
}
