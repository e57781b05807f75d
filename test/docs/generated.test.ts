/** The generated references are up to date, and examples/monitoring uses only existing metrics. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { METRICS } from '#src/api/metrics/catalog.ts';
import { TABLE_NAMES, withTables } from '../../tools/grammar/reference.ts';
import { relaxNg } from '../../tools/grammar/relax-ng.ts';
import { PAGES, withParts } from '../../tools/reference/pages.ts';

/** Labels that Prometheus or its configuration in examples/monitoring adds. */
const TARGET = ['instance', 'job', 'cluster'];

it.each(PAGES)('%s is up to date (npm run reference)', (page) => {
  const text = readFileSync(page, 'utf8');
  expect(text).toBe(withParts(page, text));
});

describe('the files generated from the grammar', () => {
  it('include an up-to-date schema (npm run grammar)', () => {
    expect(readFileSync('schema/cluster.rng', 'utf8') === relaxNg(agents)).toBe(true);
  });

  it('include up-to-date reference tables (npm run grammar)', () => {
    const text = readFileSync('docs/cluster-xml.md', 'utf8');
    expect(withTables(text) === text).toBe(true);
    expect(TABLE_NAMES.filter((name) => !text.includes(`<!-- table: ${name} -->`))).toEqual([]);
  });
});

/** The errors in the metric selectors of an expression. */
function wrongIn(text: string): readonly string[] {
  return [...text.matchAll(/\bpicket_(\w+)(?:\{([^}]*)\})?/g)].flatMap(
    ([selector, name = '', matchers = '']) => {
      if (!(name in METRICS)) return [`${selector}: there is no such metric`];
      const labels: Readonly<Record<string, readonly string[] | null>> =
        METRICS[name as keyof typeof METRICS].labels;
      return [...matchers.matchAll(/(\w+)\s*(?:=~|!~|!=|=)\s*"([^"]*)"/g)].flatMap(
        ([, label = '', value = '']) => {
          if (TARGET.includes(label)) return [];
          const values = labels[label];
          if (values === undefined) return [`${selector}: it has no label ${label}`];
          const unknown = value.split('|').filter((one) => values?.includes(one) === false);
          return unknown.map((one) => `${selector}: ${label} is never ${one}`);
        },
      );
    },
  );
}

describe('examples/monitoring', () => {
  it.each([
    ['picket.rules.yml', 20],
    ['picket-dashboard.json', 10],
  ])('%s uses only existing metrics, labels and states', (file, least) => {
    const text = readFileSync(`examples/monitoring/${file}`, 'utf8').replaceAll('\\"', '"');
    expect(text.match(/\bpicket_\w+/g)?.length).toBeGreaterThanOrEqual(least);
    expect(wrongIn(text)).toEqual([]);
  });

  it.each([
    ['picket_quorat == 0', 'there is no such metric'],
    ['picket_node_state{service="a"}', 'it has no label service'],
    ['picket_node_state{cluster="c",state=~"lost|gone"}', 'state is never gone'],
    ['picket_events_total{event="node.vanished"}', 'event is never node.vanished'],
  ])('would be rejected with %s', (expression, problem) => {
    expect(wrongIn(expression)).toEqual([expect.stringContaining(problem)]);
  });
});
