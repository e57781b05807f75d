/**
 * The result of each command in each state, as clusvcadm prints it. `ok` means executed or recorded. `waits` means
 * queued, with AGAIN only after a timeout. Comments mark the rows that differ from rgmanager.
 */
import { describe, expect, test } from 'vitest';
import { resultText } from '#src/apps/cli/rgmanager/result-texts.ts';
import { refusal } from '#src/resources/rules/accepted-commands.ts';
import type { OperatorEvent } from '#src/resources/rules/service-events.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { entry } from '#test/resources/service-samples.ts';

const STATES: Readonly<Record<string, ServiceEntry>> = {
  stopped: entry('stopped'),
  starting: entry('starting'),
  started: entry('started'),
  checking: entry('checking'),
  stopping: entry('stopping'),
  failed: entry('failed'),
  'recovering, being stopped': entry('recovering'),
  'recovering, without a node': entry('recovering', { owner: 0, after: undefined }),
  disabled: entry('disabled'),
  uninitialized: entry('uninitialized'),
  error: entry('error'),
};

const COMMANDS: readonly OperatorEvent[] = [
  { type: 'enable', target: 0 },
  { type: 'disable' },
  { type: 'stop' },
  { type: 'restart' },
  { type: 'relocate', target: 0 },
  { type: 'freeze' },
  { type: 'thaw' },
  { type: 'convalesce' },
];

const RUN = 'Service is already running 0';
const ABORT = 'Aborted; service failed 254';
const FAIL = 'Failure 255';
const INVAL = 'Invalid operation for resource 248';
const FROZEN = 'Failure: Service is frozen 245';

/** In the order of COMMANDS. */
const TABLE: Readonly<Record<string, readonly string[]>> = {
  stopped: ['ok', 'ok', 'ok', 'ok', 'ok', 'ok', 'ok', INVAL],
  starting: [RUN, 'ok', 'ok', 'waits', 'waits', 'waits', 'ok', 'waits'],
  started: [RUN, 'ok', 'ok', 'ok', 'ok', 'ok', 'ok', RUN],
  // rgmanager did not have this state.
  checking: ['waits', 'ok', 'ok', 'waits', 'waits', 'waits', 'ok', 'waits'],
  // For enable, rgmanager reported that the service was already running.
  stopping: ['waits', 'ok', 'ok', 'waits', 'waits', 'waits', 'ok', 'waits'],
  failed: [ABORT, 'ok', FAIL, FAIL, FAIL, 'waits', 'ok', INVAL],
  // In rgmanager's `recoverable`, enable started a second copy, and stop, restart and relocate failed.
  'recovering, being stopped': ['waits', 'ok', 'ok', 'waits', 'waits', 'waits', 'ok', 'waits'],
  // In rgmanager's `recovering`, enable succeeded without effect, and freeze and convalesce returned "try again".
  'recovering, without a node': ['ok', 'ok', 'ok', 'ok', 'ok', 'ok', 'ok', INVAL],
  disabled: ['ok', 'ok', 'ok', INVAL, INVAL, 'ok', 'ok', INVAL],
  uninitialized: ['ok', 'ok', INVAL, INVAL, INVAL, 'ok', 'ok', INVAL],
  // rgmanager had no state for two running copies. The results are those of `failed`.
  error: [ABORT, 'ok', FAIL, FAIL, FAIL, 'waits', 'ok', INVAL],
};

function answer(state: ServiceEntry, command: OperatorEvent): string {
  const refused = refusal('service:web', state, command);
  if (refused === undefined) return 'ok';
  const { text, exit } = resultText(refused.code);
  return refused.code === 'AGAIN' ? 'waits' : `${text} ${exit}`;
}

describe('the clusvcadm result for a service that is', () => {
  test.each(Object.keys(STATES))('%s', (name) => {
    const state = STATES[name] as ServiceEntry;
    const answers = COMMANDS.map((command) => [command.type, answer(state, command)]);
    expect(answers).toEqual(COMMANDS.map(({ type }, at) => [type, TABLE[name]?.[at]]));
  });

  test.each(Object.keys(STATES))('%s and frozen: only freeze and thaw are accepted', (name) => {
    const state = { ...(STATES[name] as ServiceEntry), frozen: true };
    const allowed = COMMANDS.filter((command) => answer(state, command) === 'ok').map(({ type }) => type);
    expect(allowed).toEqual(['freeze', 'thaw']);
    expect(answer(state, { type: 'disable' })).toBe(FROZEN);
  });
});

test('every refusal gives the remedy on one line', () => {
  for (const state of Object.values(STATES)) {
    for (const command of COMMANDS) {
      const message = refusal('service:web', state, command)?.message;
      if (message === undefined) continue;
      expect(message).toMatch(/^(?:all resources of )?service:web .{10,}$/);
    }
  }
});

test.each([
  ['EXCL', 'Service not runnable: cannot run exclusive', 240],
  ['DEPEND', 'Operation violates dependency rule', 249],
  ['DOMAIN', 'Service not runnable', 241],
  ['NODE', 'Target node dead / nonexistent', 244],
] as const)('%s has the same message and exit code as in rgmanager', (code, text, exit) => {
  expect(resultText(code)).toEqual({ text, exit });
});
