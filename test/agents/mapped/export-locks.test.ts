/** NFS client locks are released for a whole file system, so only its last export may release them. */
import { expect, it } from 'vitest';
import { preservingLocks } from '#src/agents/mapped/export-locks.ts';
import { agents } from '#src/agents/registry.ts';
import type { Agent } from '#src/config/agent.ts';
import { ports } from '#test/agents/fixture.ts';
import { SILENT } from '#test/host/silent-log.ts';

const FILES: Readonly<Record<string, string>> = {
  '/proc/self/mountinfo': [
    '21 1 8:1 / / rw - ext4 /dev/sda1 rw',
    '30 21 8:2 / /srv rw - ext4 /dev/sdb1 rw',
    '31 21 8:3 / /data rw - ext4 /dev/sdc1 rw',
  ].join('\n'),
};

/** Whether stopping the export of /srv/a to 10.0.0.0/24 releases locks. `exports` includes that export. */
async function unlocks(...exports: readonly string[]): Promise<boolean> {
  let asked: string | undefined;
  const agent = agents.find('nfsclient') as Agent;
  const recording: Agent = {
    ...agent,
    stop: async ({ resource }) => {
      asked = resource.attributes['unlock_on_stop'];
      return { ok: true };
    },
  };
  const etab = exports.map((each) => `${each}(rw,sync,no_subtree_check)`).join('\n');
  const read = async (path: string): Promise<Uint8Array> =>
    new TextEncoder().encode(path === '/var/lib/nfs/etab' ? etab : FILES[path]);
  const attributes = { path: '/srv/a', target: '10.0.0.0/24' };
  const stopped = await preservingLocks(recording).stop({
    resource: { type: 'nfsclient', name: 'it', attributes },
    service: 'service:a',
    nodeName: 'node1',
    clusterName: 'lab',
    runDirectory: '/nowhere',
    log: SILENT,
    ports: { ...ports, files: { ...ports.files, read } },
    timeout: 1_000,
    cancel: new AbortController().signal,
    started: () => {},
  });
  expect(stopped).toEqual({ ok: true });
  return asked !== 'no';
}

it.each<[string, readonly string[], boolean]>([
  ['the last one', ['/srv/a\t10.0.0.0/24'], true],
  ['another client of the directory', ['/srv/a\t10.0.0.0/24', '/srv/a\t10.1.0.0/16'], false],
  ['another directory of the file system', ['/srv/a\t10.0.0.0/24', '/srv/b\t*'], false],
  ['a directory of another file system', ['/srv/a\t10.0.0.0/24', '/data/b\t*', '/home\t*'], true],
  ['nothing at all', [], true],
])('%s', async (_, exports, gives) => {
  expect(await unlocks(...exports)).toBe(gives);
});
