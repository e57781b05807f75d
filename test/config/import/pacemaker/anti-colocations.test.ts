/** The expected directions are those of crm_simulate on a single node. */
import { expect, test } from 'vitest';
import { imported } from '../samples.ts';
import { cib, importCib, primitive } from './samples.ts';

const unit = (id: string) => primitive(id, `systemd:${id}`);
const avoids = (a: string, b: string) =>
  `<rsc_colocation id="${a}-${b}" rsc="${a}" with-rsc="${b}" score="-INFINITY"/>`;
const sets = (...all: string[][]) =>
  `<rsc_colocation id="sets" score="-INFINITY">${all.map((ids) => `<resource_set id="set-${ids[0]}">${ids.map((id) => `<resource_ref id="${id}"/>`).join('')}</resource_set>`).join('')}</rsc_colocation>`;
const convert = (constraints: string) =>
  importCib(cib(`${unit('a')}${unit('b')}<group id="g">${unit('c')}${unit('d')}</group>`, constraints));

test.each([
  [avoids('b', 'a'), { b: 'a' }],
  [sets(['a', 'b']), { b: 'a' }],
  [sets(['a'], ['b']), { a: 'b' }],
  [avoids('g', 'a'), { c: 'a', d: 'a' }],
  [avoids('a', 'g'), { a: 'c,d' }],
])('%s keeps its direction', async (constraints, expected) => {
  const found = imported(await convert(constraints)).services.flatMap(({ name, yieldsTo }) =>
    yieldsTo === undefined ? [] : [[name, yieldsTo.join().replaceAll('service:', '')]],
  );
  expect(Object.fromEntries(found)).toEqual(expected);
});

test.each([avoids('b', 'a'), '<rsc_order id="o" first="a" then="b"/>'])(
  'a cycle with %s becomes keep_apart, with a note',
  async (back) => {
    const result = await convert(avoids('a', 'b') + back);
    const [a, b] = imported(result).services;
    expect([a, b]).toMatchObject([0, 1].map(() => ({ keepApart: 'a-b', yieldsTo: undefined })));
    expect(result.notes).toContainEqual(
      expect.objectContaining({ impact: 'stays-down', resources: ['a', 'b'] }),
    );
  },
);
