/** A daemon does not restart if its successor could not start or rejoin, because the peers would then fence a healthy node. */
import { chmod, readFile, writeFile } from 'node:fs/promises';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { parse } from '#src/apps/daemon/config-reader.ts';
import { keysAtStart, readKeys } from '#src/apps/daemon/settings.ts';
import { createDaemonControl, type DaemonControlDeps } from '#src/cluster/config/daemon-control.ts';
import { type Fixture, makeFixture, ports } from '#test/agents/fixture.ts';

let fixture: Fixture;
beforeEach(() => {
  fixture = makeFixture();
});
afterEach(() => fixture.clear());

test.each([
  ['nothing has changed', 'old', 0o600, undefined, true, 'is restarting'],
  ['a key was added for a rotation', 'old new', 0o600, undefined, true, 'is restarting'],
  ['the key was replaced', 'new', 0o600, undefined, false, 'could not communicate with peer'],
  ['the peer does not accept the first key yet', 'new old', 0o600, undefined, false, 'could not communicate'],
  ['the key file has become readable by all', 'old', 0o644, undefined, false, 'authkey'],
  ['the host was renamed', 'old', 0o600, 'renamed', false, 'this host is named renamed'],
])('picket restart-daemon when %s', async (_, keysInFile, mode, renamed, ok, message) => {
  const auth = fixture.path('authkey');
  const lines: Record<string, string> = { old: `1 ${'a1'.repeat(32)}\n`, new: `2 ${'b2'.repeat(32)}\n` };
  await writeFile(auth, `${lines['old']}`, { mode: 0o600 });
  const { configuration } = await parse(await readFile('cluster.xml.example', 'utf8'), 'cluster.xml');
  const self = configuration?.config.nodes[0];
  if (configuration === undefined || self === undefined) throw new Error('the example is invalid');
  const config = { ...configuration.config, heartbeat: { ...configuration.config.heartbeat, auth } };
  const keys = await readKeys(ports.files, config, process.getuid?.() ?? 0);
  await writeFile(
    auth,
    keysInFile
      .split(' ')
      .map((key) => lines[key])
      .join(''),
  );
  await chmod(auth, mode);
  const restart = vi.fn();
  const checkStart = () => keysAtStart(ports.files, config, undefined, renamed ?? self.name);
  const { fingerprint } = keys.sending;
  const peer = { id: 2, state: 'up', heartbeat: { keys: [fingerprint] } };
  const deps = {
    node: { self, keys, restart, checkStart },
    nodeName: () => 'peer',
    membership: () => ({ peers: () => [peer], keyOf: () => fingerprint }),
    leaving: () => false,
    configManager: { localConfig: { current: configuration } },
  };
  const maintenance = createDaemonControl(deps as unknown as DaemonControlDeps);
  expect(await maintenance.restart()).toEqual({ ok, message: expect.stringContaining(message) });
  expect(restart).toHaveBeenCalledTimes(ok ? 1 : 0);
  // A node that is cut off already must be able to restart with the cluster's key.
  peer.state = 'dead';
  if (keysInFile === 'new') expect(await maintenance.restart()).toMatchObject({ ok: true });
});
