/** SIGHUP and pushes with real daemons. A valid cluster.xml is applied on both nodes, an invalid one on neither. */
import { readFile, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { bothAreMembers, createCluster } from './harness.ts';
import { DOMAINS, SERVICES, TOLERANT } from './settings.ts';

const KEPT = 'the active configuration is unchanged';
const sleeper = (name: string, seconds = 100_000): string =>
  `<process name="${name}" command="exec sleep ${seconds}"/>`;

test('SIGHUP on one node applies a valid file on both nodes, and a rejected file changes nothing', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const [n1, n2] = await cluster.startPair();
  const running = [...(await cluster.processes('service:a')), ...(await cluster.processes('service:b'))];
  expect(running).toHaveLength(2);

  await writeFile(cluster.config, '<cluster name="x"><rm>');
  n1.signal('SIGHUP');
  expect(await n1.logged(`cluster.xml has errors; ${KEPT}`)).toMatchObject({
    level: 'error',
    problems: expect.arrayContaining([expect.stringMatching(/cluster\.xml:1:\d+: error: /)]),
  });

  const heartbeat = 'keepalive="100ms" warntime="1s" deadtime="4s" initdead="8s"';
  await cluster.configure({ version: 2, heartbeat });
  n2.signal('SIGHUP');
  const refused = await n2.logged('was rejected and is not used by any node');
  expect(refused).toMatchObject({
    level: 'error',
    problems: [
      expect.stringMatching(/^n1: <heartbeat> changed: .*picket config apply/),
      expect.stringMatching(/^n2: <heartbeat> changed: .*picket config apply/),
    ],
  });
  expect((await n1.status()).configVersion).toBe(1);

  const more = `${SERVICES}<service name="c" domain="second">${sleeper('c')}</service>`;
  await cluster.configure({ version: 3, heartbeat: TOLERANT, rm: more });
  n1.signal('SIGHUP');
  await n1.event('service.started', { service: 'service:c', node: 'n2' });
  for (const daemon of [n1, n2]) {
    await daemon.statusWhere('version 3, without warnings', ({ configVersion, warnings, waits }) => {
      return configVersion === 3 && warnings.length + waits.length === 0;
    });
  }
  expect([...(await cluster.processes('service:a')), ...(await cluster.processes('service:b'))]).toEqual(
    running,
  );
  expect(await cluster.powerCommands()).toEqual([]);
});

test('a push affects only the changed resources, and both nodes record it in their history', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const other = `${cluster.directory}/n2.xml`;
  await writeFile(other, await readFile(cluster.config));
  const n1 = await cluster.start('n1');
  const n2 = await cluster.start('n2', { config: other });
  await n1.statusWhere('everything runs', ({ services }) => {
    return services.length === 2 && services.every(({ state }) => state === 'started');
  });
  const [b] = await cluster.processes('service:b');

  const rm = `${DOMAINS}
    <service name="b" domain="second">${sleeper('b')}${sleeper('more')}</service>
    <service name="c" domain="first">${sleeper('c')}</service>`;
  await cluster.configure({ version: 2, heartbeat: TOLERANT, rm });
  const text = await readFile(cluster.config, 'utf8');
  const diff = await n2.client.config.diff(text, 'new.xml');
  expect(diff).toMatchObject({ ok: true, objections: [] });
  expect(diff.services.map(({ service, change, stop, start }) => [service, change, stop, start])).toEqual([
    ['service:a', 'removed', ['process:a'], []],
    ['service:b', 'changed', [], ['process:more']],
    ['service:c', 'added', [], ['process:c']],
  ]);

  const result = await n2.client.config.push({ text, who: 'alice on n2', why: 'a test' });
  expect(result).toMatchObject({ ok: true, problems: [] });
  expect(result.message).toMatch(/^version 2 \(\w{12}\) is active on n1, n2$/);
  expect(await cluster.processes('service:a')).toEqual([]);
  const all = await cluster.processes('service:b');
  expect(all).toHaveLength(2);
  expect(all).toContain(b);
  for (const daemon of [n1, n2]) {
    await daemon.statusWhere('the change is complete', ({ services, waits }) => {
      const states = services.map(({ id, state }) => `${id} ${state}`);
      return waits.length === 0 && states.join() === 'service:b started,service:c started';
    });
    const [newest, before] = await daemon.client.config.history();
    expect(newest).toMatchObject({ version: 2, by: 'alice on n2', why: 'a test', inUse: true });
    expect(before).toMatchObject({ version: 1, inUse: false });
    expect((await daemon.client.config.show(1)).text).toContain('config_version="1"');
  }
  await n2.statusWhere('its file is replaced', ({ warnings }) => warnings.length === 0);
  await expect.poll(() => readFile(other, 'utf8')).toBe(text);

  const running = [...(await cluster.processes('service:b')), ...(await cluster.processes('service:c'))];
  await writeFile(other, 'spoilt');
  const after = n2.log().length;
  await n2.client.restart();
  await n2.logged('picketd is ready', after);
  await bothAreMembers(n2, n1);
  await expect
    .poll(async () => (await n2.status()).warnings)
    .toEqual([expect.stringMatching(/n2\.xml on n2 is ignored, and version 2 \(\w+\) remains active: /)]);
  expect((await n2.status()).configVersion).toBe(2);
  expect([...(await cluster.processes('service:b')), ...(await cluster.processes('service:c'))]).toEqual(
    running,
  );
  expect(await cluster.powerCommands()).toEqual([]);
});

test('passwords survive a push or reload of the masked output of config show, and a restore', async () => {
  const cluster = await createCluster({
    heartbeat: TOLERANT,
    spoil: [['plug="n1"', 'plug="n1" passwd="s3cret"']],
  });
  const [n1, n2] = await cluster.startPair();
  const shown = (await n1.client.config.show()).text;
  expect(shown).toContain('passwd="***"');
  const who = 'alice on n2';

  const text = shown
    .replace('config_version="1"', 'config_version="2"')
    .replace('fence_loop_limit="0"', 'fence_loop_limit="5"');
  const others = ['<fence_daemon>'];
  expect(await n2.client.config.diff(text, 'new.xml')).toMatchObject({ ok: true, services: [], others });
  expect(await n2.client.config.push({ text, who, why: '' })).toMatchObject({ ok: true });
  await n1.statusWhere('its file is replaced', ({ warnings }) => warnings.length === 0);
  const file = (): Promise<string> => readFile(cluster.config, 'utf8');
  await expect.poll(file).toBe(text.replace('***', 's3cret'));

  const stranger = text
    .replace('fencedevice name="f-n1"', 'fencedevice name="new" port="1"')
    .replace('"2"', '"3"');
  expect(await n1.client.config.push({ text: stranger, name: 'new.xml', who, why: '' })).toMatchObject({
    ok: false,
    problems: expect.arrayContaining([expect.stringMatching(/^new\.xml:\d+:\d+: error: .*passwd is masked/)]),
  });

  await writeFile(cluster.config, text);
  expect(await n1.client.reload()).toMatchObject({ ok: true });
  await expect.poll(file).toContain('s3cret');

  expect(await n2.client.config.restore({ version: 1, who, why: '' })).toMatchObject({ ok: true });
  const { digest } = await n2.client.config.show(3);
  await n1.statusWhere('the restored version is active', ({ configDigest }) => configDigest === digest);
  const first = shown.replace('***', 's3cret');
  await expect.poll(file).toBe(first.replace('config_version="1"', 'config_version="3"'));
});
