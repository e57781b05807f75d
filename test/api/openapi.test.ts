/** docs/openapi.json, which the daemon serves, matches the table of operations. */

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { OPERATIONS, ROUTES } from '#src/api/operations.ts';
import { CALLS } from '#src/cluster/base/calls.ts';
import { openApi } from '../../tools/reference/openapi.ts';

const document = openApi();
const { schemas } = (JSON.parse(document) as { components: { schemas: object } }).components;

test('docs/openapi.json is up to date (npm run reference writes it)', () => {
  expect(readFileSync('docs/openapi.json', 'utf8')).toBe(document);
});

test('every referenced schema exists', () => {
  const references = [...document.matchAll(/"\$ref": "(.*)"/g)].map(([, target]) => target);
  expect(references).toContain('#/components/schemas/NodeStatus');
  expect(Object.keys(schemas).map((name) => `#/components/schemas/${name}`)).toEqual(
    expect.arrayContaining(references),
  );
});

test('response schemas permit the fields of later versions', () => {
  expect(JSON.stringify(schemas)).not.toContain('"additionalProperties":false');
});

test('every path parameter has a schema', () => {
  for (const { path, fields } of ROUTES)
    expect(Object.keys(fields.path).sort()).toEqual(
      [...path.matchAll(/{(\w+)}/g)].map(([, name]) => name).sort(),
    );
});

test('only these operations are open to everyone on the host', () => {
  const open = ROUTES.filter(({ access }) => access === 'everyone').map(({ name }) => name);
  expect(open).toEqual([
    'status',
    'events',
    'explain',
    'why',
    'guests.mayStart',
    'metrics',
    'stream',
    'openApi',
  ]);
});

test('each forwarded operation is a call to the coordinator', () => {
  for (const { forward } of OPERATIONS)
    if (forward !== undefined) expect(CALLS).toHaveProperty([forward, 'to'], 'coordinator');
});

test('the coordinator accepts the command names that released daemons forward', () => {
  expect(OPERATIONS.map(({ forward }) => forward)).toEqual(
    expect.arrayContaining([
      'service',
      'explain',
      'fence',
      'fence-test',
      'confirm-down',
      'restrict',
      'config-push',
    ]),
  );
});
