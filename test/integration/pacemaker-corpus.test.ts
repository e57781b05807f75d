/** The CIBs of Pacemaker's own regression tests. They belong to that project, so they are kept outside the repository. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { compare } from '#test/config/import/pacemaker/comparison/compare.ts';
import { brokenConstraints } from '#test/config/import/pacemaker/constraints.ts';
import { importCib } from '#test/config/import/pacemaker/samples.ts';
import { imported, problemsOf } from '#test/config/import/samples.ts';

const DIRECTORY = process.env['PICKET_PACEMAKER_CIBS'] ?? '../shared/cases/pacemaker';
const MISSING = `needs the CIBs in ${DIRECTORY}; set PICKET_PACEMAKER_CIBS to use another directory`;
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

const files = existsSync(DIRECTORY) ? readdirSync(DIRECTORY).filter((name) => name.endsWith('.xml')) : [];
const importable = files.filter((file) => !(file in REFUSED));

test('at least 70% of the CIBs are imported', ({ skip }) => {
  skip(files.length === 0, MISSING);
  expect(importable.length / files.length).toBeGreaterThanOrEqual(0.7);
});

test.for(files)('%s keeps its mandatory constraints, or is refused for the expected reason', async (file) => {
  const text = readFileSync(`${DIRECTORY}/${file}`, 'utf8');
  const result = await importCib(text);
  if (file in REFUSED) expect(problemsOf(result).join('\n')).toContain(REFUSED[file]);
  else expect(brokenConstraints(text, imported(result), result.notes)).toEqual([]);
});

test.for(importable)(
  '%s behaves as under Pacemaker, or a note names the difference',
  { timeout: 600_000 },
  async (file) => {
    const text = readFileSync(`${DIRECTORY}/${file}`, 'utf8');
    const result = await importCib(text);
    expect((await compare(text, imported(result), result.notes)).unnoted).toEqual([]);
  },
);

test('at most one imported cluster in five has a note that something stays down', async ({ skip }) => {
  skip(files.length === 0, MISSING);
  const noted: string[] = [];
  for (const file of importable) {
    const { notes } = await importCib(readFileSync(`${DIRECTORY}/${file}`, 'utf8'));
    if (notes.some(({ impact }) => impact === 'stays-down')) noted.push(file);
  }
  expect(noted.length, noted.join(', ')).toBeLessThanOrEqual(importable.length / 5);
});
