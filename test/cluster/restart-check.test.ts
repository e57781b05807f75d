/** A daemon does not restart if its successor could not start, because the peers would then fence a healthy node. */
import { chmod, readFile, writeFile } from 'node:fs/promises';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { parse } from '#src/apps/daemon/config-reader.ts';
import { settingsProblem } from '#src/apps/daemon/settings.ts';
import { createMaintenance, type MaintenanceDeps } from '#src/cluster/reload.ts';
import { generateKey } from '#src/config/key-file.ts';
import { createRandom } from '#src/host/random.ts';
import { type Fixture, makeFixture, ports } from '#test/agents/fixture.ts';

let fixture: Fixture;
beforeEach(() => {
  fixture = makeFixture();
});
afterEach(() => fixture.clear());

test.each([
  ['nothing has changed', 0o600, undefined, true, 'is restarting'],
  ['the key file has become readable by all', 0o644, undefined, false, 'authkey'],
  ['the host was renamed', 0o600, 'renamed', false, 'this host is named renamed'],
])('picket restart-daemon when %s', async (_, mode, renamed, ok, message) => {
  const auth = fixture.path('authkey');
  await writeFile(auth, generateKey(createRandom()));
  await chmod(auth, mode);
  const { configuration } = await parse(await readFile('cluster.xml.example', 'utf8'), 'cluster.xml');
  const self = configuration?.config.nodes[0];
  if (configuration === undefined || self === undefined) throw new Error('the example is invalid');
  const config = { ...configuration.config, heartbeat: { ...configuration.config.heartbeat, auth } };
  const restart = vi.fn();
  const checkStart = (): Promise<string | undefined> =>
    settingsProblem(ports.files, config, undefined, renamed ?? self.name);
  const deps = {
    node: { self, restart, checkStart },
    leaving: () => false,
    configManager: { localConfig: { current: configuration } },
  };
  const result = await createMaintenance(deps as unknown as MaintenanceDeps).restart();
  expect(result).toEqual({ ok, message: expect.stringContaining(message) });
  expect(restart).toHaveBeenCalledTimes(ok ? 1 : 0);
});
