import { describe, expect, test } from 'vitest';
import { MEMORY as MEMORY_FACT, memoryOf } from '#src/cluster/ledger/memory-records.ts';
import { memoryText } from '#src/conditions/format.ts';
import { memoryShortage, type NodeMemory } from '#src/resources/rules/memory.ts';
import { createServiceIndex } from '#src/resources/rules/service-index.ts';
import { UNTOUCHED } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { serviceConfig } from '#test/simulator/cluster-config.ts';

const MEMORY: NodeMemory = { capacityMiB: 1000, needs: { a: 600, b: 600, unknown: 0 } };
const FLAPPING = { since: 0, count: 2, here: 2, total: 2, node: 1, last: 0, next: 0, why: '' };

/** The shortage on node 1 for one service, given the state of service `a`. */
function short(id: string, a: Partial<ServiceEntry>, memory = MEMORY, overcommit = 1): number | undefined {
  const entry: ServiceEntry = { ...UNTOUCHED, state: 'started', since: 0, why: '', ...a };
  const service = serviceConfig({ name: 'a', id: 'a' });
  // The index must also release the memory of an earlier state.
  const index = createServiceIndex([service], () => ({ ...entry, owner: 1 }));
  index.set('a', entry);
  return memoryShortage({ holders: index.memoryHolders(1), memory, overcommit }, [id])?.shortMiB;
}

describe('memoryShortage', () => {
  test.each<[string, Partial<ServiceEntry>]>([
    ['is running', { owner: 1 }],
    ['is starting', { state: 'starting', owner: 1 }],
    ['failed to stop', { state: 'failed', owner: 1 }],
    ['migrates to the node', { owner: 2, migration: { to: 1, by: 'picket', since: 0, why: '' } }],
    ['migrates from the node', { owner: 1, migration: { to: 2, by: 'picket', since: 0, why: '' } }],
    ['relocates to the node', { state: 'stopping', owner: 2, after: 'relocate', target: 1 }],
    ['waits for a restart in place', { state: 'recovering', lastOwner: 1, target: 1, unsteady: FLAPPING }],
  ])('a guest that %s holds its memory', (_, a) => {
    expect(short('b', a)).toBe(200);
    expect(short('a', a, { ...MEMORY, capacityMiB: 100 })).toBeUndefined();
  });

  test('a guest that runs elsewhere or has stopped holds no memory', () => {
    expect(short('b', { owner: 2 })).toBeUndefined();
    expect(short('b', { state: 'stopped', lastOwner: 1 })).toBeUndefined();
  });

  test('overcommit multiplies the capacity', () => {
    expect(short('b', { owner: 1 }, MEMORY, 1.1)).toBe(100);
    expect(short('b', { owner: 1 }, MEMORY, 1.2)).toBeUndefined();
  });

  test('unknown figures cause no shortage', () => {
    expect(short('b', { owner: 1 }, { needs: MEMORY.needs })).toBeUndefined();
    expect(short('unknown', { owner: 1 }, { ...MEMORY, capacityMiB: 100 })).toBeUndefined();
  });

  test('huge pages come from the pool first', () => {
    const huge = { ...MEMORY, capacityMiB: 100, hugePageNeeds: { b: 600 } };
    expect(short('b', { owner: 1 }, { ...huge, hugePagesMiB: 600 })).toBeUndefined();
    expect(short('b', { owner: 2 }, { ...huge, hugePagesMiB: 400 })).toBe(100);
    expect(short('a', { owner: 2 }, { ...huge, hugePagesMiB: 600 })).toBe(500);
  });
});

test('memoryText chooses the unit', () => {
  expect([512, 1536, 22_528].map(memoryText)).toEqual(['512 MiB', '1.5 GiB', '22 GiB']);
});

test('an invalid record is ignored', () => {
  const readMemory = (text: string) =>
    memoryOf(new Map([[MEMORY_FACT.key(1), { value: JSON.parse(text) }]]) as never, 1);
  expect(readMemory(JSON.stringify(MEMORY))).toEqual(MEMORY);
  for (const text of ['null', '{}', '{"needs":{"a":"1"}}', '{"needs":{},"capacityMiB":null}'])
    expect(readMemory(text)).toBeUndefined();
});
