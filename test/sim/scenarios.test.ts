/** The situations that Picket handles, one file each in test/scenarios: claims hold, and the log is the expected one to the letter. */
import { describe, expect, test } from 'vitest';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { EVENTS } from '#src/conditions/events/catalog.ts';
import { ABOUT } from '#src/conditions/events/fields.ts';
import { playFile, scenarioFiles } from '../../tools/sim/files.ts';

const FILES = scenarioFiles();

/** Scope and fields of all events that the nodes have told, by name. */
const told = new Map<string, Set<string>>();

function record(_node: number, event: ClusterEvent, scope: string): void {
  const known = told.get(event.name) ?? new Set();
  for (const found of [`told by ${scope}`, ...fieldsOf(event)]) known.add(found);
  told.set(event.name, known);
}

function fieldsOf(event: ClusterEvent): readonly string[] {
  return [...Object.keys(event).filter((field) => field in ABOUT), ...Object.keys(event.data ?? {})];
}

describe('test/scenarios', () => {
  test('tells at least forty situations', () => {
    expect(FILES.length).toBeGreaterThanOrEqual(40);
  });

  test.each(FILES)('%s', async (path) => {
    const { complaints } = await playFile(path, { heard: record });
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
