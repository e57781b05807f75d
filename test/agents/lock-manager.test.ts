/** Starts and stops need extra steps only if Picket, not dlm_controld, controls the kernel's lock manager. */
import { describe, expect, it } from 'vitest';
import { withLockManager } from '#src/agents/lock-manager.ts';
import type { Agent, Operation, OperationResult } from '#src/config/agent.ts';

/** `isOthers` is true if dlm_controld is in control, and undefined if that check times out. Node 1 is local. */
async function ran(
  isOthers: boolean | undefined,
  has: boolean,
  addresses: readonly string[] = ['1'],
): Promise<readonly string[]> {
  const done: string[] = [];
  const agent = (name: string): Agent => {
    const does = async (what: string): Promise<OperationResult> => {
      done.push(`${name} ${what}`);
      return { ok: true };
    };
    return {
      hasLockspace: () => has,
      start: () => does('start'),
      stop: () => does('stop'),
    } as unknown as Agent;
  };
  const operation = {
    resource: { type: 'gfs2', name: 'images', attributes: {} },
    timeout: 0,
    cancel: new AbortController().signal,
    ports: {
      clock: { now: () => 0 },
      commands: {
        run: async () => ({
          kind: isOthers === undefined ? 'timed-out' : 'exited',
          code: isOthers ? 0 : 1,
          stdout: '',
          stderr: '',
        }),
      },
      files: {
        list: async () => addresses,
        read: async (path: string) => Buffer.from(path.endsWith('/1/local') ? '1\n' : '0\n'),
      },
    },
  } as unknown as Operation;
  const both = withLockManager(agent('plain'), agent('led'));
  const started = await both.start(operation);
  if (!started.ok) done.push(started.reason);
  await both.stop(operation);
  return done;
}

describe('a resource with locks', () => {
  it('needs no extra steps if dlm_controld is in control, or if it uses no locks', async () => {
    expect(await ran(true, true)).toEqual(['plain start', 'plain stop']);
    expect(await ran(false, false)).toEqual(['plain start', 'plain stop']);
  });

  it('gets its prerequisites if Picket is in control, and does not start before the kernel has an address', async () => {
    expect(await ran(false, true)).toEqual(['led start', 'led stop']);
    expect(await ran(false, true, [])).toEqual([expect.stringContaining('has no address'), 'led stop']);
    expect(await ran(false, true, ['2'])).toEqual([expect.stringContaining('has no address'), 'led stop']);
  });

  it('does not start if the check for dlm_controld times out', async () => {
    expect(await ran(undefined, true)).toEqual([expect.stringContaining('cannot determine'), 'led stop']);
  });
});
