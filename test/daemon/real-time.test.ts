/** The daemon requests real-time scheduling only if its unit opts in, and survives a refusal. */
import { mkdir, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { createCluster } from './harness.ts';
import { TOLERANT } from './settings.ts';

/** The harness also uses chrt to start the daemon, so only requests for a running process are refused. */
const REFUSING_CHRT = `#!/bin/sh
case "$*" in
  *' --pid '*) echo 'chrt: Operation not permitted' >&2; exit 1 ;;
esac
exec "$(PATH=\${PATH#*:}; command -v chrt)" "$@"
`;

test('a refusal is a warning, and only on the node that opted in', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const bin = `${cluster.directory}/bin`;
  await mkdir(bin, { recursive: true });
  await writeFile(`${bin}/chrt`, REFUSING_CHRT, { mode: 0o755 });
  const env = { PATH: `${bin}:${process.env['PATH']}` };
  const [n1] = await cluster.startPair({ env }, { env: { ...env, PICKET_REALTIME_PRIORITY: '10' } });
  const { conditions = [] } = await n1.status();
  expect(conditions.filter(({ code }) => code === 'daemon.not-real-time')).toMatchObject([
    { text: expect.stringContaining('(chrt: Operation not permitted)') },
  ]);
});
