/** Who leads the kernel's lock manager decides what a start and a stop do besides: where dlm_controld does, nothing changes. */
import { describe, expect, it } from 'vitest';
import type { Agent, Operation, OperationResult } from '#src/agents/agent.ts';
import { withLockManager } from '#src/agents/lock-manager.ts';

/** `isOthers`: dlm_controld leads the lock manager; undefined if that check times out. Node 1 is the local one. */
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
  it('is as ever where dlm_controld leads them, and where it has none', async () => {
    expect(await ran(true, true)).toEqual(['plain start', 'plain stop']);
    expect(await ran(false, false)).toEqual(['plain start', 'plain stop']);
  });

  it('gets what it needs where Picket leads them, and is not started before the kernel has an address', async () => {
    expect(await ran(false, true)).toEqual(['led start', 'led stop']);
    expect(await ran(false, true, [])).toEqual([expect.stringContaining('knows no address'), 'led stop']);
    expect(await ran(false, true, ['2'])).toEqual([expect.stringContaining('knows no address'), 'led stop']);
  });

  it('is not started on a guess about dlm_controld', async () => {
    expect(await ran(undefined, true)).toEqual([expect.stringContaining('cannot determine'), 'led stop']);
  });
});
