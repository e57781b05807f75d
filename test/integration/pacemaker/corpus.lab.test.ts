/** The CIBs of 38 two- and three-node clusters from Pacemaker's own regression tests. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { compare } from '#test/config/import/pacemaker/comparison/compare.ts';
import { brokenConstraints } from '#test/config/import/pacemaker/constraints.ts';
import { importCib } from '#test/config/import/pacemaker/samples.ts';
import { imported, problemsOf } from '#test/config/import/samples.ts';
import { publicFile } from '#test/runner/public-files.ts';

const REMOTE = 'Picket has no remote or guest nodes';
const PROMOTABLE = 'DRBD is the only promotable resource';
const REFUSED: Record<string, string> = {
  'bug-cl-5247.xml': `prmDB1: ${REMOTE}`,
  'bug-rh-1097457.xml': `VM1: ${REMOTE}`,
  'coloc-clone-stays-active.xml': `ms-iscsi-pool-0-vips-fw: ${PROMOTABLE}`,
  'container-is-remote-node.xml': `VM1: ${REMOTE}`,
  'op-defaults-2.xml': 'uses the same address',
  'per-node-attrs.xml': 'dummy-pcmk-1: its values apply to only some nodes',
  'probe-2.xml': 'group_www_data_before_webservices: fs_www would depend on',
  'promoted-colocation.xml': `ms-conntrackd: ${PROMOTABLE}`,
  'promoted-probed-score.xml': 'IPClone: Picket runs at most one instance on a node',
  'whitebox-fail1.xml': `container1: ${REMOTE}`,
};

const importable = `
  asymmetric bnc-515172 bug-1820-1 bug-5028-bottom bug-5140-require-all-false
  bug-cl-5168 bug-lf-1920 bug-lf-2153 bug-lf-2317 bug-lf-2453
  bug-n-385265-2 clone-anon-probe-1 clone-max-zero failcount group-dependents
  interleave-pseudo-stop migrate-5 migrate-partial-3 migration-ping-pong multiple-active-block-group
  not-reschedule-unneeded-monitor order-serialize-set promoted-dependent-ban promoted-move promoted-reattach
  reload-becomes-restart start-then-stop-with-unfence systemhealth1`
  .trim()
  .split(/\s+/)
  .map((name) => `${name}.xml`);
const files = [...importable, ...Object.keys(REFUSED)];

const read = (file: string): string =>
  readFileSync(publicFile('ClusterLabs/pacemaker', `cts/scheduler/xml/${file}`), 'utf8');

test.for(files)('%s keeps its mandatory constraints, or is refused for the expected reason', async (file) => {
  const text = read(file);
  const result = await importCib(text);
  if (file in REFUSED) expect(problemsOf(result).join('\n')).toContain(REFUSED[file]);
  else expect(brokenConstraints(text, imported(result), result.notes)).toEqual([]);
});

test.for(importable)(
  '%s behaves as under Pacemaker, or a note names the difference',
  { timeout: 600_000 },
  async (file) => {
    const text = read(file);
    const result = await importCib(text);
    expect((await compare(text, imported(result), result.notes)).unnoted).toEqual([]);
  },
);

test('at most one imported cluster in five has a note that something stays down', async () => {
  const noted: string[] = [];
  for (const file of importable) {
    const { notes } = await importCib(read(file));
    if (notes.some(({ impact }) => impact === 'stays-down')) noted.push(file);
  }
  expect(noted.length, noted.join(', ')).toBeLessThanOrEqual(importable.length / 5);
});
