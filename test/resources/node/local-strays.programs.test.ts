/** Resources that were started without Picket: how they are found, and what a start does about them. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createOcfAgent } from '#src/agents/ocf.ts';
import { createRegistry } from '#src/agents/registry.ts';
import { createScriptAgent } from '#src/agents/script.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { until } from '#test/host/until.ts';
import { service } from '#test/resources/service-samples.ts';
import { every, type LocalFixture, makeLocalFixture, reasonOf, web } from './local-fixture.ts';

const WEB = 'service:web';
let fixture: LocalFixture;
beforeEach(() => {
  fixture = makeLocalFixture();
});
afterEach(() => fixture.clearAll());

/** An init script that logs its starts and stops. `first` is shell code that runs before the action. */
function script(name: string, first = ''): ResourceConfig {
  const file = fixture.path(name);
  const text = `#!/bin/sh
${first}
case $1 in
  start) echo +${name} >>${fixture.path('order')}; touch ${file}.up ;;
  stop) echo -${name} >>${fixture.path('order')}; rm -f ${file}.up ;;
  status) [ -e ${file}.up ] || exit 3 ;;
esac
`;
  writeFileSync(file, text, { mode: 0o755 });
  return { ...RESOURCE_DEFAULTS, type: 'script', name, id: `script:${name}`, attributes: { file } };
}

function startManually(name: string): void {
  writeFileSync(fixture.path(`${name}.up`), '');
}

async function daemon(...services: readonly ServiceConfig[]): Promise<LocalServices> {
  const local = fixture.daemon(services, {
    registry: createRegistry([createScriptAgent(), createOcfAgent()]),
  });
  for (const { id } of services) await local.probe(id);
  return local;
}

describe('a start', () => {
  it('first stops a script that is already active', async () => {
    const local = await daemon(web(script('disk'), script('server')));
    startManually('server');
    expect(await local.start(WEB)).toEqual({ ok: true });
    expect(fixture.lines('order')).toEqual(['-server', '+disk', '+server']);
  });

  it('first stops an OCF resource that is already active', async () => {
    const attributes = { agent: 'Dummy', state: fixture.path('dummy.up') };
    const dummy = { ...RESOURCE_DEFAULTS, type: 'ocf', name: 'dummy', id: 'ocf:dummy', attributes };
    const local = await daemon(
      web(script('disk', `[ $1 != start ] || [ ! -e ${attributes.state} ] || exit 1`), dummy),
    );
    startManually('dummy');
    expect(await local.start(WEB)).toEqual({ ok: true });
  });

  it('starts nothing if an active resource cannot be stopped', async () => {
    const local = await daemon(web(script('disk'), script('server', '[ $1 != stop ] || exit 1')));
    startManually('server');
    expect(reasonOf(await local.start(WEB))).toContain('script:server failed to stop');
    expect(fixture.lines('order')).toEqual([]);
    await local.stop(WEB);
    expect(await local.probe(WEB)).toMatchObject({ state: 'may-run', partlyRuns: true });
  });

  it('starts nothing if the view ends during the probe, and can be repeated', async () => {
    const [probing, proceed] = [fixture.path('probing'), fixture.path('proceed')];
    const wait = `[ ! -e ${probing} ] || { touch ${probing}.seen; until [ -e ${proceed} ]; do sleep 0.01; done; }`;
    const local = await daemon(web(script('server', wait)));
    writeFileSync(probing, '');
    const start = local.start(WEB);
    await until('the probe runs', () => existsSync(`${probing}.seen`));
    local.dropQueued();
    writeFileSync(proceed, '');
    expect(await start).toMatchObject({ ok: false, dropped: true });
    expect(local.localState(WEB)).toBe('stopped');
    expect(await local.start(WEB)).toEqual({ ok: true });
    expect(fixture.lines('order')).toEqual(['+server']);
  });

  it('stops nothing when it is repeated', async () => {
    const local = await daemon(web(script('server')));
    await local.start(WEB);
    await local.start(WEB);
    expect(fixture.lines('order')).not.toContain('-server');
  });

  it('of resources that a new configuration adds first stops those that are already active', async () => {
    const address = script('address');
    const local = await daemon(web(address));
    await local.start(WEB);
    startManually('server');
    local.reconfigure([web(address, script('disk'), script('server'))]);
    expect(await local.change(WEB, 'start-changed')).toEqual({ ok: true });
    expect(fixture.lines('order')).toEqual(['+address', '-server', '+disk', '+server']);
  });
});

describe('the probe of a service that does not run here', () => {
  it('finds an active resource and changes nothing', async () => {
    const local = await daemon(web(script('disk'), script('server')));
    expect(await local.findStrays(WEB)).toEqual([]);
    startManually('server');
    expect(await local.findStrays(WEB)).toEqual(['script:server']);
    expect(fixture.lines('order')).toEqual([]);
  });

  it('ignores a script whose status always succeeds, and one that is never monitored', async () => {
    const unmonitored = { ...script('quiet'), actions: every(0) };
    const local = await daemon(web(script('always', '[ $1 != status ] || exit 0'), unmonitored));
    await local.stop(WEB);
    startManually('quiet');
    expect(await local.findStrays(WEB)).toEqual([]);
  });

  it('does not touch a resource that another service on this node uses', async () => {
    const shared = script('shared');
    const local = await daemon(
      web(shared),
      service({ id: 'service:mail', name: 'mail', resources: [shared] }),
    );
    await local.start('service:mail');
    expect(await local.findStrays(WEB)).toEqual([]);
    await local.start(WEB);
    expect(fixture.lines('order')).not.toContain('-shared');
  });

  it('does not touch a unit that another service on this node runs under another name', async () => {
    // The two scripts stand for one unit, like two `samba` resources.
    const [mine, other] = [script('smbd'), script('alias', `exec ${fixture.path('smbd')} $1`)];
    const registry = createRegistry([{ ...createScriptAgent(), unitOf: () => 'smbd.service' }]);
    const mail = service({ id: 'service:mail', name: 'mail', resources: [other] });
    const local = fixture.daemon([web(mine), mail], { registry });
    await local.probe(WEB);
    await local.start('service:mail');
    expect(await local.findStrays(WEB)).toEqual([]);
    await local.start(WEB);
    expect(fixture.lines('order')).not.toContain('-smbd');
  });

  it('does not delay a start, and does not report what that start has started', async () => {
    const hangs = `if [ $1 = status ] && rmdir ${fixture.path('hang')} 2>/dev/null; then exec sleep 1000; fi`;
    const local = await daemon(web(script('disk', hangs), script('server')));
    mkdirSync(fixture.path('hang'));
    const found = local.findStrays(WEB);
    await until('the probe to hang', () => !existsSync(fixture.path('hang')));
    expect(await local.start(WEB)).toEqual({ ok: true });
    expect(await found).toEqual([]);
  });
});
