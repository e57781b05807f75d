/** An unfinished upgrade in doctor and on the web page. test/daemon/half-upgraded covers the status text. */
import { expect, test } from 'vitest';
import { versionNotes } from '#src/views/doctor/versions.ts';
import { nodesOf } from '#src/views/web/nodes.ts';
import { healthy, node } from '#test/api/sample-status.ts';

const NEW = { version: '0.2.0', commit: 'fe60613f' };
const running = (...builds: object[]) => ({
  ...healthy(),
  nodes: builds.map((build, index) => ({ ...node(index + 1), ...build })),
});

test('doctor notes different builds, and ignores a node that has not reported its own', () => {
  expect(versionNotes(running(NEW, NEW, {}))).toEqual([]);
  expect(versionNotes(running(NEW, { version: '0.1.0' }))[0]?.text).toMatch(
    /node1 runs 0\.2\.0 \(commit fe60613f\); node2 runs 0\.1\.0$/,
  );
});

test('the web page shows the build of each node', () => {
  const rows = nodesOf(running(NEW, { version: '0.1.0' }, {}), undefined, []);
  expect(rows.map(({ version }) => version)).toEqual(['0.2.0 (commit fe60613f)', '0.1.0', '']);
});
