/** How a daemon handles the operations that were in progress when its predecessor was killed. */
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createProcessAgent } from '#src/agents/process.ts';
import { createRegistry } from '#src/agents/registry.ts';
import type { ProcessId } from '#src/base/ports.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { parseJournal } from '#src/resources/node/journal-format.ts';
import { ports } from '#test/agents/fixture.ts';
import { until } from '#test/host/until.ts';
import { type LocalFixture, makeLocalFixture, program, web } from './local-fixture.ts';

const WEB = 'service:web';
let fixture: LocalFixture;
beforeEach(() => {
  fixture = makeLocalFixture();
});
afterEach(() => fixture.clearAll());

/** A program whose start lasts as long as `slow` runs. `slow` writes its PID to `pid`. */
function slowly(slow: string): ResourceConfig {
  return program('app', { check: slow, start_timeout: '30s' });
}

function journal() {
  const found = parseJournal(readFileSync(fixture.path('operations.json')));
  if (found === undefined || typeof found === 'string') throw new Error(`no journal: ${found}`);
  return found;
}

/** Copies the disk state as if the daemon were killed now. Its operations keep running. */
function crash(): string {
  const directory = fixture.path('crashed');
  mkdirSync(directory);
  copyFileSync(fixture.path('operations.json'), `${directory}/operations.json`);
  return directory;
}

function group(name: string): ProcessId | undefined {
  const pid = Number(fixture.lines(name)[0]);
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  return { pid, startTicks: Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19]) };
}

const hangs = (): string => `echo $$ > ${fixture.path('pid')}; exec sleep 1000`;

async function interruptedStart(
  check: string,
): Promise<{ readonly directory: string; readonly end: () => Promise<void> }> {
  const daemon = fixture.daemon([web(slowly(check))]);
  const start = daemon.start(WEB);
  await until('the programs of the operation', () => fixture.lines('pid').length > 0);
  await until('a note of them', () => (journal().operations[0]?.groups.length ?? 0) > 0);
  return {
    directory: crash(),
    end: async () => {
      await daemon.stop(WEB);
      await start;
    },
  };
}

it('kills the programs of an interrupted start before any probe', async () => {
  const { directory, end } = await interruptedStart(hangs());
  const orphan = group('pid');
  const after = fixture.daemon([web(slowly('true'))], { journalDirectory: directory });
  await after.recover();
  expect(orphan !== undefined && ports.commands.alive(orphan)).toBe(false);
  await end();
});

it('also finds unrecorded processes that have left the process group', async () => {
  const daemon = `setsid sh -c 'echo $$ > ${fixture.path('pid')}; trap "" TERM; for i in $(seq 600); do sleep 0.1; done' & wait`;
  const { directory, end } = await interruptedStart(daemon);
  const orphan = group('pid');
  const text = readFileSync(`${directory}/operations.json`, 'utf8');
  writeFileSync(`${directory}/operations.json`, text.replace(/"groups":\[[^\]]*\]/, '"groups":[]'));
  await fixture.daemon([web()], { journalDirectory: directory }).recover();
  expect(orphan !== undefined && ports.commands.alive(orphan)).toBe(false);
  await end();
});

it('does not kill the service program itself, which is found through its record', async () => {
  const { directory, end } = await interruptedStart(hangs());
  const after = fixture.daemon([web(program('app'))], { journalDirectory: directory });
  await after.recover();
  expect(await after.probe(WEB)).toEqual({ state: 'running', reason: '' });
  await end();
});

it('forgets the operations of an earlier boot', async () => {
  const { directory, end } = await interruptedStart(hangs());
  const orphan = group('pid');
  await fixture.daemon([web()], { journalDirectory: directory, bootId: 'b'.repeat(32) }).recover();
  expect(orphan !== undefined && ports.commands.alive(orphan)).toBe(true);
  await end();
});

it('a completed operation is not in the journal, and the processes that it started keep running', async () => {
  const daemon = fixture.daemon([web(program('app'))]);
  await daemon.start(WEB);
  await daemon.close();
  expect(journal()).toMatchObject({ operations: [], begun: [WEB] });
  const after = fixture.daemon([web(program('app'))]);
  await after.recover();
  expect((await after.probe(WEB)).state).toBe('running');
  expect(await after.stop(WEB)).toEqual({ ok: true });
  await after.close();
  expect(journal()).toMatchObject({ operations: [], begun: [] });
});

it('warns about host problems with a service for as long as the service is configured', async () => {
  const objection = async () => "10.0.0.1 is this host's own address on lan";
  const registry = createRegistry([{ ...createProcessAgent(), objection }]);
  const daemon = fixture.daemon([web(program('app'))], { registry });
  await daemon.probe(WEB);
  await until('the warning', () => daemon.warnings().length > 0);
  expect(daemon.warnings().map(({ text }) => text)).toEqual([`${WEB}: ${await objection()}`]);
  daemon.reconfigure([web(program('other'))]);
  expect(daemon.warnings()).toEqual([]);
});

it.each([
  ['corrupt', '{"version":1,"bo'],
  ['newer', '{"version":2}'],
])('a %s journal is moved aside, and a missing program then proves no stop', async (_, text) => {
  writeFileSync(fixture.path('operations.json'), text);
  const missing = { ...program('x'), type: 'ocf', id: 'ocf:x', attributes: { agent: 'NotInstalledHere' } };
  const daemon = fixture.daemon([web(missing)]);
  await daemon.recover();
  expect(existsSync(fixture.path('operations.json.unreadable'))).toBe(true);
  expect((await daemon.probe(WEB)).state).toBe('may-run');
});

it('after a failed start whose agent survives SIGKILL, nothing is confirmed stopped until the agent exits', async () => {
  // A process that hangs in the kernel cannot be created here, so the test reports the last group as alive.
  let hanging = true;
  const groups: ProcessId[] = [];
  const commands = {
    ...ports.commands,
    run: (command: Parameters<typeof ports.commands.run>[0], cancel?: AbortSignal) =>
      ports.commands.run(
        {
          ...command,
          started: (id) => {
            groups.push(id);
            command.started?.(id);
          },
        },
        cancel,
      ),
    groupAlive: (id: ProcessId) =>
      (hanging && groups.at(-1)?.pid === id.pid) || ports.commands.groupAlive(id),
  };
  const command = `until [ -e ${fixture.path('checked')} ]; do sleep 0.02; done; exit 1`;
  const daemon = fixture.daemon(
    [web(program('app', { command, check: `touch ${fixture.path('checked')}; false` }))],
    {
      ports: { ...ports, commands },
    },
  );
  expect(await daemon.start(WEB)).toMatchObject({ ok: false });
  expect(daemon.localState(WEB)).toBe('may-run');
  expect(await daemon.stop(WEB)).toMatchObject({
    ok: false,
    reason: expect.stringContaining('cannot kill the processes'),
  });
  expect(daemon.localState(WEB)).toBe('may-run');
  hanging = false;
  expect(await daemon.stop(WEB)).toEqual({ ok: true });
  expect(daemon.localState(WEB)).toBe('stopped');
});
