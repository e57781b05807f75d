/** docs/agents.md contains the attribute table of every resource type. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { TABLES } from '#src/agents/rgmanager-types.ts';
import { referenceOf } from '#test/agents/reference.ts';

/** These sections are written manually. */
const HANDWRITTEN = ['process', 'ocf'];

/** The text of each section, keyed by the types in its heading, such as `### clusterfs, gfs2`. */
const sections = new Map(
  readFileSync('docs/agents.md', 'utf8')
    .split(/^#{2,3} /m)
    .slice(1)
    .flatMap((text) => {
      const [heading = ''] = text.split('\n');
      return heading.split(', ').map((type) => [type, text] as const);
    }),
);

it.each(agents.types.filter((type) => !HANDWRITTEN.includes(type)))('%s', (type) => {
  const agent = agents.find(type);
  const text = sections.get(type) ?? '';
  expect(text.split('\n')).toEqual(
    expect.arrayContaining([...(agent === undefined ? [] : referenceOf(agent))]),
  );
  for (const table of TABLES.filter((each) => each.type === type))
    expect(text).toContain(`\`ocf:${table.agent}\``);
});
