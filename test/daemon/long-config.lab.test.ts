/** In a half-upgraded cluster, the released version must accept the largest cluster.xml that can be pushed. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { LONGEST_CONFIG } from '#src/base/size.ts';
import { installReleased } from '#test/released/install.ts';
import { createCluster } from './harness.ts';
import { TOLERANT } from './settings.ts';

test('a node with the released version applies a cluster.xml of the maximum size', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  installReleased(`${cluster.directory}/released`);
  const released = { picketd: `${cluster.directory}/released/bin/picketd` };
  const [n1, n2] = await cluster.startPair(released, {});
  const before = readFileSync(cluster.config, 'utf8');
  const next = before.replace(/config_version="\d+"/, 'config_version="99"');
  const text = next.replace(
    '</cluster>',
    (end) => `<!--${'"'.repeat(LONGEST_CONFIG - next.length - 7)}-->${end}`,
  );
  expect(Buffer.byteLength(text)).toBe(LONGEST_CONFIG);
  const result = await n1.client.config.push({ text, who: 'alice on n1', why: '' });
  expect(result).toMatchObject({ ok: true });
  await n2.statusWhere('the new version is active', ({ configVersion }) => configVersion === 99);
});
