/** Runs every file in test/scenarios. Its checks must pass, and its log must match the expected log exactly. */
import { describe, expect, test } from 'vitest';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { ABOUT } from '#src/conditions/events/fields.ts';
import { DESCRIBED_EVENTS } from '../../tools/reference/event-descriptions.ts';
import { runFile, scenarioFiles } from '../../tools/sim/files.ts';

const FILES = scenarioFiles();

/** The scope and fields of all events that the nodes have emitted, by event name. */
const emitted = new Map<string, Set<string>>();

function record(_node: number, event: ClusterEvent, scope: string): void {
  const known = emitted.get(event.name) ?? new Set();
  for (const found of [`emitted by ${scope}`, ...fieldsOf(event)]) known.add(found);
  emitted.set(event.name, known);
}

function fieldsOf(event: ClusterEvent): readonly string[] {
  return [...Object.keys(event).filter((field) => field in ABOUT), ...Object.keys(event.data ?? {})];
}

describe('test/scenarios', () => {
  test('contains at least forty scenarios', () => {
    expect(FILES.length).toBeGreaterThanOrEqual(40);
  });

  test.each(FILES)('%s', async (path) => {
    const { complaints } = await runFile(path, { heard: record });
    expect(complaints.join('\n')).toBe('');
  });

  test('emits only events that match docs/events.md', () => {
    expect(emitted.size).toBeGreaterThan(80);
    for (const [name, found] of emitted) {
      const { scope, fields = [] } = DESCRIBED_EVENTS.get(name) ?? {};
      expect([name, ...[...found].sort()]).toEqual([name, ...[`emitted by ${scope}`, ...fields].sort()]);
    }
  });
});
