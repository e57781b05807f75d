/** What prevents `picket guest add`, what --force overrides, and the resulting messages. */
import { expect, test } from 'vitest';
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import type { GuestAddCommand } from '#src/api/types/guest-commands.ts';
import type { GuestReport } from '#src/api/types/guest-results.ts';
import { MEMORY } from '#src/cluster/ledger/memory-records.ts';
import type { NewGuest } from '#src/cluster/reporter/predictions.ts';
import type { CoreState } from '#src/cluster/reporter/view.ts';
import { addGuestToCluster } from '#src/reporting/guests/add.ts';
import { addSeveralToCluster } from '#src/reporting/guests/add-several.ts';
import { createGuestCommands } from '#src/reporting/guests/commands.ts';
import { memoryWarnings } from '#src/reporting/readiness/new-guest.ts';
import { createSurvey } from '#src/reporting/readiness/survey.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const base = clusterConfig({ nodes: 2, services: [{ name: 'a' }] });
const config = {
  ...base,
  domains: [{ name: 'only2', restricted: true, members: [{ node: 2, priority: 1 }] }],
} as never as typeof base;
const ERROR: GuestFinding = {
  code: 'guest.check-failed',
  severity: 'error',
  stops: 'start',
  text: 'there is no bridge br0',
  fix: 'make it',
};
const FILE = 'cluster.xml:3:1: error: there is no failoverdomain "x"';
const WARNING = 'cluster.xml:2:1: warning: a password is stored in this file';

/** `file` lists the errors in the edited cluster.xml. */
function depsWith(file: readonly string[]) {
  const state = { configText: '<cluster config_version="1"><rm/></cluster>', configDigest: 'd' };
  const core = {
    hasEditedFile: async () => false,
    diffConfig: async () => ({
      ok: file.length === 0,
      problems: [...file, WARNING],
      errors: file,
      objections: [],
    }),
    checkHosts: async () => [],
    storedDefinitions: async () => new Map(),
    diskConflicts: async () => [],
  };
  const agents = { types: ['vm'], find: () => ({ attributes: [] }) };
  return { config: () => config, state: state as CoreState, core: core as never, agents: agents as never };
}

/** A dry run for a guest that runs on node1. */
function add(
  command: Partial<GuestAddCommand>,
  {
    on = ['node1'],
    findings = [] as readonly GuestFinding[],
    file = [] as readonly string[],
    nodes = [] as GuestReport['nodes'],
  } = {},
) {
  const report: GuestReport = {
    name: 'web',
    uuid: 'u',
    service: null,
    findings,
    on: on.map((node) => ({ node, state: 'running', autostart: false })),
    nodes,
  };
  return addGuestToCluster(
    { ...depsWith(file), inspect: async () => report },
    { name: 'web', drbd: [], dryRun: true, who: 'me', ...command },
  );
}

test('a guest that can run is added', async () => {
  expect(await add({})).toMatchObject({ ok: true, message: 'web can be added', problems: [] });
});

test('a guest that is unknown to libvirt is rejected even with --force, unless a file defines it', async () => {
  const findings = [{ ...ERROR, text: 'guest web is not defined in libvirt' }];
  const unknown = await add({ force: true }, { on: [], findings });
  expect(unknown).toMatchObject({
    ok: false,
    message: 'guest web is not defined in libvirt (make it)',
    diff: [],
  });
  const attributes = { xmlfile: '/srv/web.xml' };
  expect(await add({ force: true, attributes }, { on: [], findings })).toMatchObject({ ok: true });
});

test('missing requirements on nodes can be overridden, and the message shows how', async () => {
  const refused = await add({}, { findings: [ERROR] });
  expect(refused.message).toBe('web was not added; use --force to add it anyway');
  expect(refused.problems).toEqual(['there is no bridge br0 (make it)']);
  expect(await add({ force: true }, { findings: [ERROR] })).toMatchObject({ ok: true });
});

test('an error in cluster.xml cannot be overridden, and its unrelated warnings are hidden', async () => {
  const refused = await add({ force: true }, { findings: [ERROR], file: [FILE] });
  expect(refused).toMatchObject({ ok: false, message: 'web was not added' });
  expect(refused.problems).toEqual(['there is no bridge br0 (make it)', FILE]);
});

test('a guest that would be moved immediately is reported', async () => {
  const { ok, problems } = await add({ domain: 'only2' });
  expect(ok).toBe(false);
  expect(problems).toEqual([
    'it is running on node1, which is outside its failover domain, so it would be moved immediately',
  ]);
  expect(await add({ domain: 'only2' }, { on: ['node2'] })).toMatchObject({ ok: true });
});

test('a node that receives the disks later need not be able to run the guest, unless it has one of that name', async () => {
  const nodes = [{ node: 'node2', starts: false, migrates: false, findings: [ERROR] }];
  expect(await add({}, { nodes })).toMatchObject({ ok: false });
  expect(await add({ without: ['node2'] }, { nodes })).toMatchObject({ ok: true, problems: [] });
  expect(await add({ without: ['node2'] }, { nodes, on: ['node2'] })).toMatchObject({ ok: false });
});

test('shared volumes are added to the service of the guest', async () => {
  const { ok, diff } = await add({ volumes: ['shared/web'] });
  expect(ok).toBe(true);
  expect(diff.join('\n')).toContain('<clvm name="web" vg_name="shared" lv_name="web"');
});

test.each(['web', '/dev/shared/web', 'shared/', 'shared/a b'])(
  'the volume "%s" is rejected',
  async (volume) => {
    expect(await add({ volumes: [volume], force: true })).toMatchObject({
      ok: false,
      message: `"${volume}" is not a logical volume; specify GROUP/VOLUME`,
    });
  },
);

const definitionWith = (gib: number): string =>
  `<domain type="kvm"><name>web</name><uuid>00000000-0000-4000-8000-000000000001</uuid><memory unit="KiB">${gib * 2 ** 20}</memory></domain>`;

/** A dry run with the real inspection. node1 has 8 GiB for guests and node2 has 4 GiB, and both report `guests`. */
function inspectAndAdd(
  command: Partial<GuestAddCommand>,
  guests: readonly object[] = [],
  online = [1, 2],
  hasReadiness = true,
) {
  const members = online.map((id) => ({ id, incarnation: { boot: 'boot' } }));
  const ledger = new Map(
    members.map(({ id }) => [MEMORY.key(id), { value: { capacityMiB: 8192 / id, needs: {} } }]),
  );
  const offline = Object.assign(new Error(), { absent: { problem: 'it is offline', absence: 'offline' } });
  const ask = async (member: number, question: string) =>
    online.includes(member) ? { guests: question === 'guests-here' ? guests : [] } : offline;
  const ports = { clock: { now: () => 0, wall: () => 0 }, files: { read: async () => undefined } };
  const readiness = {
    memoryWarnings: (view: unknown, guest: NewGuest) =>
      memoryWarnings(createSurvey({ ...depsWith([]), config, view, ledger, ports } as never), guest),
  };
  // Without `self`, both nodes are queried through `ask`.
  const deps = {
    ...depsWith([]),
    state: { ...depsWith([]).state, view: { members, epoch: { proposer: 1 } }, committed: ledger },
    clock: ports.clock,
    rpc: () => ({ ask }),
    ports,
    nodeName: (id = 1) => `node${id}`,
    use: (_: string, call: (part: object) => unknown) => (hasReadiness ? call(readiness) : undefined),
  };
  return createGuestCommands(deps as never).methods.add({
    name: 'web',
    drbd: [],
    dryRun: true,
    who: 'me',
    ...command,
  });
}

test('a guest can be planned on the only member', async () => {
  const definition = definitionWith(6);
  expect((await inspectAndAdd({ definition }, [], [1])).problems).toEqual([
    'node2: it is offline (see picket why node2)',
  ]);
  expect(await inspectAndAdd({ definition, without: ['node2'] }, [], [1])).toMatchObject({
    ok: true,
    problems: [],
  });
});

test('a planned guest can be checked before libvirt has it, but cannot be added', async () => {
  const definition = definitionWith(2);
  expect(await inspectAndAdd({})).toMatchObject({ ok: false });
  expect(await inspectAndAdd({ definition })).toMatchObject({ ok: true, problems: [] });
  expect(await inspectAndAdd({ definition, dryRun: false })).toMatchObject({
    ok: false,
    message: 'a definition requires dryRun',
  });
});

test('a memory shortage requires --force for a planned guest, and is a warning for an existing one', async () => {
  const definition = definitionWith(6);
  const text = expect.stringContaining('would not survive a failure of node1');
  expect(await inspectAndAdd({ definition })).toMatchObject({ ok: false, problems: [text] });
  expect(await inspectAndAdd({ definition, force: true })).toMatchObject({ ok: true, problems: [text] });
  const { ok, report } = await inspectAndAdd({}, [{ name: 'web', uuid: 'u', state: 'off', definition }]);
  expect(ok).toBe(true);
  expect(report?.findings).toContainEqual(expect.objectContaining({ severity: 'warning', text }));
});

test('without the readiness part, a guest is accepted with a warning', async () => {
  const { ok, report } = await inspectAndAdd({ definition: definitionWith(6) }, [], [1, 2], false);
  const text = expect.stringContaining('the memory for a failover was not checked');
  expect(ok).toBe(true);
  expect(report?.findings).toContainEqual(expect.objectContaining({ severity: 'warning', text }));
});

test('of several guests, those that pass are added in one change, and an unknown name prevents it', async () => {
  const applied: string[] = [];
  const deps = depsWith([]);
  const core = {
    ...(deps.core as object),
    async applyConfig({ text }: { readonly text: string }) {
      applied.push(text);
      return { ok: true, code: 'SUCCESS', message: '', problems: [] };
    },
  };
  const on = [{ node: 'node1', state: 'off', autostart: false }];
  const shared = { severity: 'error', stops: 'start', text: 'its disk is in use', fix: '', unsafe: true };
  const guest = (name: string) => ({
    name,
    service: null,
    on: name === 'typo' ? [] : on,
    nodes: [],
    findings: name === 'clone' ? [shared] : [],
  });
  const add = (...names: readonly string[]) =>
    addSeveralToCluster(
      { ...deps, core } as never,
      { names, dryRun: false, force: true, who: 'me' },
      async () => ({ nodes: [], guests: names.map(guest) }) as never,
    );
  expect(await add('one', 'typo')).toMatchObject({ ok: false, results: [] });
  expect(applied).toEqual([]);
  const { ok, results } = await add('one', 'clone', 'two');
  expect([ok, ...results.map(({ result }) => result.ok)]).toEqual([false, true, false, true]);
  expect(applied.map((text) => text.match(/(?<=<vm name=")(one|two|clone)/g))).toEqual([['one', 'two']]);
  const running = { ...guest('web'), on: [{ ...on[0], state: 'running' }] };
  const all = await addSeveralToCluster(
    { ...deps, core } as never,
    { names: [], dryRun: false, force: true, who: 'me' },
    async () => ({ nodes: [], guests: [guest('template'), running] }) as never,
  );
  expect(all).toMatchObject({ ok: true, skipped: ['template'], results: [{ name: 'web' }] });
});
