/** Operator directives survive a downgrade and an upgrade, and state written by a newer version does no harm. */
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { decode, encode } from '#src/membership/ledger-store.ts';
import { VERSION } from '#src/wire/version.ts';
import { PICKET_HOME } from '#test/lab/install.ts';
import { installReleased } from '#test/released/install.ts';
import { createCluster, type StartOptions, type TestCluster } from './harness.ts';
import { TOLERANT } from './settings.ts';

const NODES = ['n1', 'n2'] as const;

/** Cuts the power of both nodes, starts them, and waits until `fits` accepts the service states on n1. */
async function startBoth(
  cluster: TestCluster,
  options: StartOptions,
  fits: (states: Readonly<Record<string, string>>) => boolean,
): Promise<readonly [StatusDocument, Awaited<ReturnType<TestCluster['start']>>]> {
  for (const node of NODES) await cluster.cutPower(node);
  const [n1] = await Promise.all(NODES.map((node) => cluster.start(node, options)));
  if (n1 === undefined) throw new Error('no daemon');
  const status = await n1.statusWhere(
    'both are members, and the services are in the expected states',
    (now) => {
      return now.view?.members.length === 2 && now.view.mayStart && fits(statesOf(now));
    },
  );
  return [status, n1];
}

function statesOf({ services }: StatusDocument): Readonly<Record<string, string>> {
  return Object.fromEntries(services.map(({ id, state }) => [id, state]));
}

/** Rewrites the ledger as a newer version might: with an unknown state, an unknown field, and omitted fields. */
function writeAsLater(path: string): void {
  const state = decode(readFileSync(path));
  if (state === undefined) throw new Error(`${path} is damaged`);
  const records = state.records.map((record) => {
    const value = record.value as Readonly<Record<string, unknown>>;
    if (record.key === 'service:a') return { ...record, value: { ...value, state: 'quiescing' } };
    const { failedOn: _failedOn, restarts: _restarts, changing: _changing, ...rest } = value;
    return { ...record, value: record.key === 'service:b' ? { ...rest, colour: 'red' } : rest };
  });
  writeFileSync(path, encode({ ...state, records }));
}

test('a cluster survives a downgrade and a ledger written by a newer version', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  installReleased(`${cluster.directory}/released`);
  const [first] = await cluster.startPair();
  expect(await first.client.service({ verb: 'disable', service: 'service:b' })).toMatchObject({
    code: 'SUCCESS',
  });

  const released = { picketd: `${cluster.directory}/released/bin/picketd`, boot: 2 };
  const [, old] = await startBoth(cluster, released, (states) => states['service:a'] === 'started');
  expect(statesOf(await old.status())).toEqual({ 'service:a': 'started', 'service:b': 'disabled' });
  expect(old.stdout()).not.toContain('corrupt');
  expect(await old.client.config.history()).toHaveLength(1);

  for (const node of NODES) await cluster.cutPower(node);
  for (const node of NODES) writeAsLater(`${cluster.state(node)}/ledger`);
  const [status, n1] = await startBoth(cluster, { boot: 3 }, (states) => states['service:a'] === 'unknown');
  expect(statesOf(status)).toEqual({ 'service:a': 'unknown', 'service:b': 'disabled' });
  expect(status.nodes.map(({ version }) => version)).toEqual([VERSION, VERSION]);
  expect(status.services[0]?.why).toMatch(/^state "quiescing" requires a newer version of Picket/);
  expect(await n1.client.service({ verb: 'enable', service: 'service:b' })).toMatchObject({
    code: 'SUCCESS',
  });
  expect(await cluster.processes('service:a')).toEqual([]);
  const stored = decode(readFileSync(`${cluster.state('n2')}/ledger`));
  expect(stored?.records.find(({ key }) => key === 'service:b')?.value).toMatchObject({ colour: 'red' });

  for (const verb of ['disable', 'enable'] as const)
    expect(await n1.client.service({ verb, service: 'service:a' })).toMatchObject({ code: 'SUCCESS' });
  expect(await cluster.processes('service:a')).toHaveLength(1);
});

/** Installs a copy of Picket whose members send a heartbeat state that the current version does not recognize. */
function installLater(directory: string): void {
  cpSync(`${PICKET_HOME}/bin`, `${directory}/bin`, {
    recursive: true,
    filter: (path) => !path.endsWith('/node'),
  });
  symlinkSync(process.execPath, `${directory}/bin/node`);
  cpSync(`${PICKET_HOME}/dist`, `${directory}/dist`, { recursive: true });
  const states = '["joining","member","leaving","left","restarting"]';
  const later = '["joining","","leaving","left","restarting","","member"]';
  const program = `${directory}/dist/picketd.mjs`;
  const parts = readFileSync(program, 'utf8').split(states);
  expect(parts).toHaveLength(2);
  writeFileSync(program, parts.join(later));
}

test('a member whose heartbeats contain an unknown state is not declared dead', async () => {
  const slow = `trap "sleep 5; exit 0" TERM; while :; do sleep 0.1; done`;
  const cluster = await createCluster({
    rm: `<service name="b"><process name="b" command='${slow}'/></service>`,
  });
  installLater(`${cluster.directory}/later`);
  const later = { picketd: `${cluster.directory}/later/bin/picketd` };
  const [n1] = await cluster.startPair(later, {});
  const { epoch } = (await n1.status()).view ?? {};
  // Stopping the service takes longer than deadtime.
  expect(await n1.client.service({ verb: 'restart', service: 'service:b' })).toMatchObject({
    code: 'SUCCESS',
  });
  expect((await n1.status()).view?.epoch).toBe(epoch);
  expect(await cluster.powerCommands()).toEqual([]);
});
