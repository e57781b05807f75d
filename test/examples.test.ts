/** The three designs of examples/: their files agree with each other and with the page that is followed, and pass the check. */
import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ResourceConfig } from '#src/config/model.ts';

/** `table`: of GFS2's locks. `services`: those that one writes into cluster.xml by hand. */
const DESIGNS = [
  { name: 'guest-per-drbd', disk: '/dev/drbd0', table: undefined, services: 0 },
  { name: 'guests-on-gfs2', disk: '/images/web0.raw', table: 'images', services: 1 },
  { name: 'guests-on-clvm', disk: '/dev/shared/web0', table: 'images', services: 2 },
];

/** Words only: an indent, or where a line ends, is no difference. */
const words = (text: string): string => text.replaceAll(/\s+/g, ' ');

function typesOf({ type, children }: ResourceConfig): readonly string[] {
  return [type, ...children.flatMap(typesOf)];
}

/** The settings in the sections of a DRBD file, such as `net ping-int 2`. */
function sectionsOf(text: string): readonly string[] {
  return [...text.replaceAll(/#.*/g, '').matchAll(/(options|disk|net|handlers) \{([^}]*)\}/g)].flatMap(
    ([, section, body = '']) =>
      body
        .split(';')
        .slice(0, -1)
        .map((one) => words(`${section} ${one}`)),
  );
}

describe.each(DESIGNS)('examples/$name', ({ name, disk, table, services }) => {
  const file = (path: string): string => readFileSync(`examples/${name}/${path}`, 'utf8');
  const [page, xml, drbd, guest] = ['README.md', 'cluster.xml', 'r0.res', 'guest.xml'].map(file) as [
    string,
    string,
    string,
    string,
  ];
  const { config, problems } = loadConfig(xml, 'cluster.xml', agents);

  it('has a cluster.xml without errors and warnings', () => {
    expect(problems).toEqual([]);
    expect(config?.services.flatMap(({ resources }) => resources.flatMap(typesOf))).toContain('vm');
  });

  it('has the nodes and addresses of cluster.xml in the DRBD resource', () => {
    const ends = [...drbd.matchAll(/on (\w+) \{ address ([\d.]+):\d+; \}/g)].map(([, node, address]) => [
      node,
      address,
    ]);
    expect(ends).toEqual(config?.nodes.map((node) => [node.name, node.addresses[1]?.ip]));
  });

  it.each([
    ['r0.res', '8.4'],
    ['r0-drbd9.res', '9'],
  ])('has in %s the packaged settings for DRBD %s, and otherwise the same resource', (path, version) => {
    const packaged = sectionsOf(readFileSync(`packaging/drbd/picket-drbd-${version}.conf`, 'utf8'));
    const isExtra = (setting: string): boolean => /allow-two-primaries|verify-alg/.test(setting);
    const settings = sectionsOf(file(path));
    expect(settings.filter((one) => !isExtra(one))).toEqual(packaged);
    expect(settings.filter(isExtra)).toEqual(sectionsOf(drbd).filter(isExtra));
    expect(file(path)).toContain(drbd.slice(drbd.indexOf('resource r0'), drbd.indexOf('# The rest')));
  });

  it('has on its page what its files have', () => {
    const written = page.match(/^ +<service [\s\S]*?<\/service>$/gm) ?? [];
    expect(written).toHaveLength(services);
    for (const service of written)
      expect(words(xml).replace(' domain="prefer-node1"', '')).toContain(words(service.trim()));
    expect(guest).toContain(`'${disk}'`);
    expect(page).toContain(`--disk ${disk},`);
    const made = /mkfs\.gfs2 .* -t (\S+) -j (\d+) (\S+)/.exec(page);
    expect(made?.slice(1, 3)).toEqual(table && [`${config?.name}:${table}`, String(config?.nodes.length)]);
    if (made !== null) expect(xml).toContain(`device="${made[3]}"`);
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
