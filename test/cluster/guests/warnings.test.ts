/** Status warns when a guest would start without one of its disks, or from an earlier image. */
import { expect, test } from 'vitest';
import { createGuestWarnings } from '#src/cluster/guests/warnings.ts';
import { guestKey } from '#src/cluster/ledger/guest-records.ts';

const CONFIG = {
  services: [{ id: 'vm:g', resources: [{ type: 'vm', name: 'g', attributes: {}, children: [] }] }],
};
const USED = [{ target: 'vda', source: '/new', backing: [], former: ['/old'] }];

function domain(images: Record<string, string>): string {
  const disks = Object.entries(images).map(
    ([target, file]) =>
      `<disk type='file' device='disk'><source file='${file}'/><target dev='${target}'/></disk>`,
  );
  return `<domain><devices>${disks.join('')}</devices></domain>`;
}

async function warningsOn(nodeName: string, definition: string, live?: string): Promise<readonly string[]> {
  const codes: string[] = [];
  const { polled } = createGuestWarnings({
    config: () => CONFIG as never,
    warn: (_about, warning) => void codes.push(warning?.code ?? ''),
  });
  const context = {
    guest: 'g',
    nodeName,
    ledger: () =>
      new Map<string, unknown>([
        [guestKey('g'), { value: { digest: 'd', by: 'n1' } }],
        [guestKey('g', 'usage'), { value: { by: 'n1', since: 0, disks: USED, consoles: [] } }],
      ]),
    model: { isSaved: async () => false },
    ports: { files: { stat: async () => undefined } },
    baselines: { replacedPath: () => '' },
  };
  polled('g', {
    context: context as never,
    result: { local: { kind: 'known', definition, live }, problems: [] },
  });
  // No step performs I/O, so the check completes within one turn of the event loop.
  await new Promise(setImmediate);
  return codes;
}

test('a disk that is attached only to the running guest is reported', async () => {
  const both = domain({ vda: '/new', vdb: '/data' });
  expect(await warningsOn('n1', domain({ vda: '/new' }), both)).toEqual(['guest.disk-transient']);
  expect(await warningsOn('n1', both, both)).toEqual([]);
});

test('a stopped guest that was switched back to an earlier image is reported by one node', async () => {
  expect(await warningsOn('n1', domain({ vda: '/old' }))).toEqual(['guest.disk-reverted']);
  expect(await warningsOn('n2', domain({ vda: '/old' }))).toEqual([]);
  expect(await warningsOn('n1', domain({ vda: '/new' }))).toEqual([]);
});
