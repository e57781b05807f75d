/** The three designs in examples/ have a valid cluster.xml and self-contained diagrams. test/vm/storage-* runs their steps. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { descendants, parseTree } from '#src/base/xml/tree.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ResourceConfig } from '#src/config/model.ts';

function typesOf({ type, children }: ResourceConfig): readonly string[] {
  return [type, ...children.flatMap(typesOf)];
}

it.each(['cluster.xml.example', ...globSync('examples/*/cluster.xml')])(
  '%s has the settings of picket init',
  (path) => {
    const root = parseTree(readFileSync(path, 'utf8'));
    expect(loadConfig(readFileSync(path, 'utf8'), path, agents).config).toMatchObject({
      heartbeat: { keepalive: 500, fastFailover: true },
      overcommit: 1,
      networkProbes: true,
    });
    expect(descendants(root, 'fencedevice').map(({ attributes }) => attributes['agent'])).toContain(
      'fence_ipmi',
    );
  },
);

describe.each(['guest-per-drbd', 'guests-on-gfs2', 'guests-on-clvm'])('examples/%s', (name) => {
  const file = (path: string): string => readFileSync(`examples/${name}/${path}`, 'utf8');
  const [page, xml] = [file('README.md'), file('cluster.xml')];
  const { config, problems } = loadConfig(xml, 'cluster.xml', agents);

  it('has a cluster.xml without errors and warnings', () => {
    expect(problems).toEqual([]);
    expect(config?.services.flatMap(({ resources }) => resources.flatMap(typesOf))).toContain('vm');
  });

  it('has pictures that need nothing else', () => {
    const pictures = [...page.matchAll(/!\[[^\]]+\]\((\S+)\)/g)].map(([, path = '']) => path);
    expect(pictures).toEqual(['servers.svg', 'failover.svg']);
    for (const path of pictures) {
      expect(existsSync(`examples/${name}/${path}`)).toBe(true);
      expect(file(path).replace('xmlns="http://www.w3.org/2000/svg"', '')).not.toMatch(
        /https?:|url\(|href=|@import/,
      );
    }
  });
});
