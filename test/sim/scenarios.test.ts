/** The situations that Picket handles, one file each in test/scenarios: claims hold, and the log is the expected one to the letter. */
import { describe, expect, test, vi } from 'vitest';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { EVENTS } from '#src/conditions/events/catalogue.ts';
import { ABOUT } from '#src/conditions/events/fields.ts';
import { playFile, scenarioFiles } from '../../tools/sim/files.ts';

const FILES = scenarioFiles();

/** Scope and fields of all events that the nodes have told, by name. */
const told = vi.hoisted(() => {
  // Files share their modules: a simulator that another one has loaded would not have the mock.
  vi.resetModules();
  return new Map<string, Set<string>>();
});

vi.mock('#src/cluster/base/event-log.ts', async (original) => {
  const real = await original<typeof import('#src/cluster/base/event-log.ts')>();
  return {
    ...real,
    createEventLog(deps: Parameters<typeof real.createEventLog>[0]) {
      const log = real.createEventLog(deps);
      log.onEvent((event, scope) => {
        const known = told.get(event.name) ?? new Set();
        for (const found of [`told by ${scope}`, ...fieldsOf(event)]) known.add(found);
        told.set(event.name, known);
      });
      return log;
    },
  };
});

function fieldsOf(event: ClusterEvent): readonly string[] {
  return [...Object.keys(event).filter((field) => field in ABOUT), ...Object.keys(event.data ?? {})];
}

describe('test/scenarios', () => {
  test('tells at least forty situations', () => {
    expect(FILES.length).toBeGreaterThanOrEqual(40);
  });

  test.each(FILES)('%s', async (path) => {
    const { complaints } = await playFile(path);
    expect(complaints.join('\n')).toBe('');
  });

  test('has only events as docs/events.md describes them', () => {
    expect(told.size).toBeGreaterThan(80);
    for (const [name, found] of told) {
      const { scope, fields = [] } = EVENTS.get(name) ?? {};
      expect([name, ...[...found].sort()]).toEqual([name, ...[`told by ${scope}`, ...fields].sort()]);
    }
  });
});
