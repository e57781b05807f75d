/** If a host lacks the prerequisites of a resource, nothing was started there and nothing needs a stop (S7 holds). */
import { chmodSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createOcfAgent } from '#src/agents/ocf.ts';
import { createProcessAgent } from '#src/agents/process.ts';
import { createRegistry } from '#src/agents/registry.ts';
import { createScriptAgent } from '#src/agents/script.ts';
import { createSharing } from '#src/agents/sharing.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { type LocalFixture, makeLocalFixture, program, web } from '#test/resources/node/local-fixture.ts';

const WEB = 'service:web';
let fixture: LocalFixture;
beforeEach(() => {
  fixture = makeLocalFixture();
});
afterEach(() => fixture.clearAll());

/** Creates an executable file in the test directory. */
function executable(name: string, text: string): string {
  mkdirSync(fixture.path('root/resource.d/bed'), { recursive: true });
  writeFileSync(fixture.path(name), text);
  chmodSync(fixture.path(name), 0o755);
  return fixture.path(name);
}

/**
 * Fails every action with `code` while the file `refuses` exists, like agents that validate first. Many of those
 * still respond to a probe, which `probes` = 7 simulates.
 */
function agent(code: number, probes = code): void {
  executable(
    'root/resource.d/bed/needs',
    `#!/bin/sh
[ $1 = meta-data ] && exit 3
if [ -e ${fixture.path('refuses')} ]; then
  [ $1 = monitor ] && [ $OCF_RESKEY_CRM_meta_interval = 0 ] && exit ${probes}
  echo "ocf-exit-reason:no named" >&2; exit ${code}
fi
case $1 in
start) touch ${fixture.path('runs')};; stop) rm -f ${fixture.path('runs')};; monitor) [ -e ${fixture.path('runs')} ] || exit 7;;
esac`,
  );
}

function resource(type: string, name: string, attributes: Record<string, string>): ResourceConfig {
  return { ...RESOURCE_DEFAULTS, type, name, id: `${type}:${name}`, attributes };
}

const needs = (name: string): ResourceConfig => resource('ocf', name, { agent: 'needs', provider: 'bed' });

function daemon(...resources: readonly ResourceConfig[]): LocalServices {
  const scripts = createSharing(createScriptAgent(), { key: ({ file }) => file ?? '', unused: 'look' });
  const registry = createRegistry([createProcessAgent(), createOcfAgent(fixture.path('root')), scripts]);
  return fixture.daemon([web(...resources)], { registry });
}

it('not installed: the start fails with a reason, and all resources stop successfully', async () => {
  agent(5);
  writeFileSync(fixture.path('refuses'), '');
  const local = daemon(program('before'), needs('named'), needs('slapd'));
  expect(await local.probe(WEB)).toMatchObject({ state: 'stopped' });
  for (const _attempt of [1, 2]) {
    expect(await local.start(WEB)).toMatchObject({ ok: false, reason: expect.stringContaining('no named') });
    expect(await local.stop(WEB)).toEqual({ ok: true });
    expect(await local.probe(WEB)).toMatchObject({ state: 'stopped' });
  }
  rmSync(fixture.path('refuses'));
  expect(await local.start(WEB)).toEqual({ ok: true });
});

it.each([2, 4, 5, 6])('refused with %i after it was found down: there is nothing to stop', async (code) => {
  agent(code, 7);
  const local = daemon(needs('named'));
  expect(await local.probe(WEB)).toMatchObject({ state: 'stopped' });
  writeFileSync(fixture.path('refuses'), '');
  expect(await local.start(WEB)).toMatchObject({ ok: false });
  expect(await local.stop(WEB)).toEqual({ ok: true });
});

it.each([5, 6])('refused with %i after it was started: it may run', async (code) => {
  agent(code);
  const local = daemon(needs('named'));
  expect(await local.probe(WEB)).toMatchObject({ state: 'stopped' });
  expect(await local.start(WEB)).toEqual({ ok: true });
  writeFileSync(fixture.path('refuses'), '');
  expect(await local.stop(WEB)).toMatchObject({ ok: false });
  expect(await local.start(WEB)).toMatchObject({ ok: false });
  expect(await local.stop(WEB)).toMatchObject({ ok: false });
  expect(local.localState(WEB)).toBe('may-run');
});

it.each([2, 5, 6])('refused with %i after a manual start was adopted: it may run', async (code) => {
  agent(code);
  const local = daemon(needs('named'));
  expect(await local.start(WEB)).toEqual({ ok: true });
  expect(await local.stop(WEB)).toEqual({ ok: true });
  writeFileSync(fixture.path('runs'), '');
  expect(await local.probe(WEB)).toMatchObject({ state: 'running' });
  local.adopt(WEB);
  writeFileSync(fixture.path('refuses'), '');
  expect(await local.stop(WEB)).toMatchObject({ ok: false });
  expect(local.localState(WEB)).toBe('may-run');
});

it.each([2, 4, 6])(
  'refused with %i, even for a probe: it may have been started manually since',
  async (code) => {
    agent(code);
    const local = daemon(needs('named'));
    expect(await local.probe(WEB)).toMatchObject({ state: 'stopped' });
    writeFileSync(fixture.path('runs'), '');
    writeFileSync(fixture.path('refuses'), '');
    expect(await local.start(WEB)).toMatchObject({ ok: false });
    expect(await local.stop(WEB)).toMatchObject({ ok: false });
  },
);

it('a partial start may have left something running, even if the stop reports not installed', async () => {
  executable('root/resource.d/bed/needs', '#!/bin/sh\n[ $1 = start ] && exit 1\nexit 5');
  const local = daemon(needs('named'));
  expect(await local.probe(WEB)).toMatchObject({ state: 'stopped' });
  expect(await local.start(WEB)).toMatchObject({ ok: false });
  expect(await local.stop(WEB)).toMatchObject({ ok: false });
});

it.each([
  ['an agent', () => needs('gone')],
  ['a script', () => resource('script', 'app', { file: fixture.path('app') })],
])('%s is missing', async (_, made) => {
  const local = daemon(made());
  expect(await local.probe(WEB)).toMatchObject({ state: 'stopped' });
  expect(await local.start(WEB)).toMatchObject({ ok: false });
  expect(await local.stop(WEB)).toEqual({ ok: true });
  expect(await local.probe(WEB)).toMatchObject({ state: 'stopped' });
});
