/** An edit is recorded only if every member has the text, and nothing can overwrite it. */
import { expect, test } from 'vitest';
import { commitEdit, type EditCommitDeps } from '#src/cluster/guests/edit-commit.ts';
import { entry } from '#test/resources/service-samples.ts';

interface Situation {
  readonly state?: 'stopped' | 'migrating';
  readonly blocked?: string;
  /** The node whose disk is full. */
  readonly full?: number;
  readonly viewEnds?: boolean;
}

async function commit({ state = 'stopped', blocked, full, viewEnds }: Situation) {
  const done: string[] = [];
  const coordinator = {
    view: { members: [{ id: 1 }, { id: 2 }] },
    decisionsBlocked: () => blocked,
    annotate: (result: unknown) => result,
    services: { entry: () => entry(state), retry: () => done.push('retried'), evaluate: () => {} },
  };
  const guest = { type: 'vm', name: 'g', attributes: {}, children: [] };
  const deps: EditCommitDeps = {
    config: () => ({ services: [{ id: 'vm:g', resources: [guest] }] }) as never,
    nodeName: (id) => `n${id}`,
    emit: ({ name }) => void done.push(name),
    coordinator: () => coordinator as never,
    rpc: () => ({ ask: async (node: number) => (node === full ? {} : { text: 'new' }) }) as never,
    async record(_key, _report, isAllowed) {
      if (!isAllowed()) return 'refused';
      done.push('recorded');
      return viewEnds ? 'unknown' : 'committed';
    },
  };
  return {
    ...(await commitEdit(deps, { guest: 'g', text: 'new', replaces: '', by: 'n1', who: 'root' })),
    done,
  };
}

test.each<[Situation, string, string, string[]]>([
  [{}, 'SUCCESS', 'Stored the definition of g', ['recorded', 'guest.edited', 'retried']],
  [{ full: 2 }, 'FAIL', 'n2 could not store it', []],
  [{ blocked: 'no quorum' }, 'QUORUM', 'no quorum', []],
  [{ state: 'migrating' }, 'AGAIN', 'the guest is migrating', []],
  [{ viewEnds: true }, 'AGAIN', 'picket guest show g', ['recorded']],
])('%j results in %s', async (situation, code, message, done) => {
  expect(await commit(situation)).toMatchObject({ code, message: expect.stringContaining(message), done });
});
