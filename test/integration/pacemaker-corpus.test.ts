/** The CIBs of Pacemaker's own regression tests. They belong to that project, so they are kept outside the repository. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { brokenConstraints } from '#test/config/import/pacemaker/constraints.ts';
import { importCib } from '#test/config/import/pacemaker/samples.ts';
import { imported, problemsOf } from '#test/config/import/samples.ts';

const DIRECTORY = process.env['PICKET_PACEMAKER_CIBS'] ?? '../shared/cases/pacemaker';
const REMOTE = 'Picket has no remote or guest nodes';
const PROMOTABLE = 'DRBD is the only promotable resource';
const REFUSED: Record<string, string> = {
  'bug-cl-5247.xml': `prmDB1: ${REMOTE}`,
  'bug-rh-1097457.xml': `VM1: ${REMOTE}`,
  'coloc-clone-stays-active.xml': `ms-iscsi-pool-0-vips-fw: ${PROMOTABLE}`,
  'container-is-remote-node.xml': `VM1: ${REMOTE}`,
  'op-defaults-2.xml': 'uses the same address',
  'per-node-attrs.xml': 'dummy-pcmk-1: its values apply to only some nodes',
  'probe-2.xml': 'group_www_data_before_webservices: group_webservice would depend on',
  'promoted-colocation.xml': `ms-conntrackd: ${PROMOTABLE}`,
  'promoted-probed-score.xml': 'IPClone: Picket runs at most one instance on a node',
  'whitebox-fail1.xml': `container1: ${REMOTE}`,
};

const files = existsSync(DIRECTORY) ? readdirSync(DIRECTORY).filter((name) => name.endsWith('.xml')) : [];

test('at least 70% of the CIBs are imported', ({ skip }) => {
  skip(
    files.length === 0,
    `needs the CIBs in ${DIRECTORY}; set PICKET_PACEMAKER_CIBS to use another directory`,
  );
  expect(files.filter((file) => !(file in REFUSED)).length / files.length).toBeGreaterThanOrEqual(0.7);
});

test.for(files)('%s keeps its mandatory constraints, or is refused for the expected reason', async (file) => {
  const text = readFileSync(`${DIRECTORY}/${file}`, 'utf8');
  const result = await importCib(text);
  if (file in REFUSED) expect(problemsOf(result).join('\n')).toContain(REFUSED[file]);
  else expect(brokenConstraints(text, imported(result), result.notes)).toEqual([]);
});
