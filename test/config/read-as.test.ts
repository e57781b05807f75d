/** Settings that rgmanager and Picket interpret differently. A cluster.conf keeps its meaning, and any change is reported. */
import { describe, expect, it } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import { loadServices } from '#src/config/load-services.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { formatProblems } from '#src/config/reading/report.ts';

const ADDED = '<heartbeat addresses="a=10.0.0.1 b=10.0.0.2"/>';
/** Additions that the check recommends for other settings of a cluster.conf. */
const ADVISED = [
  ADDED.replace('/>', ' deadtime="30s"/>'),
  `${ADDED}<witness address="10.0.0.9"/><notify program="/bin/true" events="*"/>`,
];

interface Kind {
  readonly title: string;
  readonly domain?: string;
  readonly services: string;
  /** The expected settings of the second service. */
  readonly rgmanager: Partial<ServiceConfig>;
  readonly picket: Partial<ServiceConfig>;
  /** The warnings when the file is read as a Picket file and as an rgmanager file. */
  readonly warnings: readonly [string, string];
}

const ORDERED = `<failoverdomain name="first" ordered="1"><failoverdomainnode name="a" priority="1"/><failoverdomainnode name="b" priority="2"/></failoverdomain>`;
const LOOSE = `<failoverdomain name="first"><failoverdomainnode name="a"/></failoverdomain>`;
const script = (name: string): string => `<script name="${name}" file="/etc/init.d/${name}"/>`;
const service = (name: string, rest: string): string =>
  `<service name="${name}" ${rest}>${script(name)}</service>`;

const FAILBACK = {
  services: service('x', '') + service('web', 'domain="first"'),
  rgmanager: { autoFailback: 'on' },
  picket: { autoFailback: 'off' },
  warnings: [
    'failoverdomain "first": services stay in place when a preferred node returns; in rgmanager, services move back when a preferred node returns',
    'failoverdomain "first": services move back when a preferred node returns, as in rgmanager; in a file with <heartbeat>, services stay in place when a preferred node returns',
  ],
} as const;

const KINDS: readonly Kind[] = [
  { ...FAILBACK, title: 'an ordered domain without nofailback', domain: ORDERED },
  { ...FAILBACK, title: 'an unrestricted domain with one node', domain: LOOSE },
  {
    title: 'priority of services',
    services: service('x', 'priority="3"') + service('web', 'priority="1"'),
    rgmanager: { priority: 2 },
    picket: { priority: 1 },
    warnings: [
      'service "x": priority: the highest number starts first; in rgmanager, the lowest number starts first',
      'service "x": priority: the lowest number starts first, as in rgmanager; in a file with <heartbeat>, the highest number starts first',
    ],
  },
  {
    title: 'exclusive="2"',
    services: service('x', '') + service('web', 'exclusive="2"'),
    rgmanager: { exclusive: 1 },
    picket: { exclusive: 2 },
    warnings: [
      'service "web": exclusive: 2 means that the service prefers an empty node; in rgmanager, 2 means that the service runs alone on its node',
      'service "web": exclusive: 2 means that the service runs alone on its node, as in rgmanager; in a file with <heartbeat>, 2 means that the service prefers an empty node',
    ],
  },
  {
    title: 'depend',
    services: service('x', '') + service('web', 'depend="service:x"'),
    rgmanager: { dependMode: 'soft' },
    picket: { dependMode: 'hard' },
    warnings: [
      'service "web": depend: dependencies must run on the same node; in rgmanager, dependencies may run on any node',
      'service "web": depend: dependencies may run on any node, as in rgmanager; in a file with <heartbeat>, dependencies must run on the same node',
    ],
  },
];

interface Read {
  readonly web: ServiceConfig | undefined;
  readonly warnings: readonly string[];
}

function read(kind: Kind, heartbeat: string, rm = ''): Read {
  const text = `<cluster name="c" config_version="1">${heartbeat}
<clusternodes><clusternode name="a" nodeid="1" ADDRESS1/><clusternode name="b" nodeid="2" ADDRESS2/></clusternodes>
<fence_daemon allow_none="1"/>
<rm${rm}>
<failoverdomains>${kind.domain ?? ''}</failoverdomains>
${kind.services}
</rm></cluster>`;
  const given = (id: number): string => (heartbeat === '' ? `address="10.0.0.${id}"` : '');
  const whole = text.replace('ADDRESS1', given(1)).replace('ADDRESS2', given(2));
  const { config, problems } = loadConfig(whole, 'f', agents);
  const web = config?.services.find(({ name }) => name === 'web');
  // Tools that only list services must read the file the same way.
  expect(loadServices(whole, 'f', agents).services.find(({ name }) => name === 'web')).toEqual(web);
  return { web, warnings: formatProblems(problems.filter(({ line }) => line > 3)) };
}

describe.each(KINDS)('$title', (kind) => {
  it('keeps its rgmanager meaning in a cluster.conf, with a warning', () => {
    const { web, warnings } = read(kind, '');
    expect(web).toMatchObject(kind.rgmanager);
    expect(warnings).toHaveLength(1);
    expect(warnings[0]).toContain(`warning: ${kind.warnings[1]} (`);
  });

  it.each([ADDED, ...ADVISED])('is reported with both meanings if %s may have just been added', (added) => {
    const { web, warnings } = read(kind, added);
    expect(web).toMatchObject(kind.picket);
    expect(warnings).toHaveLength(1);
    expect(warnings[0]).toContain(`warning: ${kind.warnings[0]} (`);
  });

  it("follows the file's explicit declaration, without a warning", () => {
    expect(read(kind, ADDED, ' read_as="rgmanager"')).toMatchObject({ web: kind.rgmanager, warnings: [] });
    expect(read(kind, '', ' read_as="Picket"')).toMatchObject({ web: kind.picket, warnings: [] });
  });
});

it("follows the domain's explicit setting in either kind of file", () => {
  const [kind] = KINDS;
  if (kind?.domain === undefined) throw new Error('no domain');
  for (const [expected, meant] of [
    ['nofailback="1"', 'off'],
    ['nofailback="0"', 'on'],
  ] as const) {
    const explicit = { ...kind, domain: kind.domain.replace('ordered', `${expected} ordered`) };
    for (const heartbeat of ['', ADDED, ...ADVISED])
      expect(read(explicit, heartbeat)).toMatchObject({ web: { autoFailback: meant }, warnings: [] });
  }
});

it('accepts an explicit failback setting and an explicit dependency mode', () => {
  const [failback] = KINDS;
  const depend = KINDS.at(-1);
  if (failback === undefined || depend === undefined) throw new Error('no kind');
  const on = { web: { autoFailback: 'on' }, warnings: [] };
  expect(read(failback, ADDED, ' auto_failback="on"')).toMatchObject(on);
  const hard = { ...depend, services: depend.services.replace('depend=', 'depend_mode="hard" depend=') };
  for (const heartbeat of ['', ADDED])
    expect(read(hard, heartbeat)).toMatchObject({ web: { dependMode: 'hard' }, warnings: [] });
});

it('accepts a dependency on shared storage, which rgmanager could not express', () => {
  const depend = KINDS.at(-1);
  if (depend === undefined) throw new Error('no kind');
  const shared = { ...depend, services: depend.services.replace('name="x"', 'name="x" instances="all"') };
  expect(read(shared, ADDED)).toMatchObject({ web: { dependMode: 'hard' }, warnings: [] });
});

it('treats a file with any Picket-only setting as a Picket file, with a warning', () => {
  const [kind] = KINDS;
  if (kind === undefined) throw new Error('no kind');
  const { services } = kind;
  const health = { ...kind, services: `${services}<health name="lan" carrier="eth0"/>` };
  const weight = { ...kind, services: services.replace('name="x"', 'name="x" weight="2"') };
  for (const own of [health, weight]) {
    const { web, warnings } = read(own, '');
    expect(web).toMatchObject({ autoFailback: 'off' });
    expect(warnings[0]).toContain(kind.warnings[0]);
  }
});

describe('an ignored quorum disk', () => {
  const load = (nodes: number, cman: string): ReturnType<typeof loadConfig> => {
    const list = Array.from({ length: nodes }, (_, at) => at + 1);
    const each = list.map((id) => `<clusternode name="n${id}" nodeid="${id}" address="10.0.0.${id}"/>`);
    const text = `<cluster name="c" config_version="1">
<cman ${cman}/><quorumd label="disk"/>
<clusternodes>${each.join('')}</clusternodes><fence_daemon allow_none="1"/></cluster>`;
    return loadConfig(text, 'f', agents);
  };

  it('contributes no votes', () => {
    const { config, problems } = load(3, 'expected_votes="5"');
    expect(config?.quorum).toMatchObject({ expectedVotes: 3 });
    expect(formatProblems(problems)[0]).toBe(
      'f:2:23: warning: <cman>: expected_votes="5" includes the votes of the quorum disk, which Picket ignores; it is treated as 3 (remove the attribute)',
    );
  });

  it('leaves two nodes that can each keep running alone, as before', () => {
    const { config, problems } = load(2, 'expected_votes="3" two_node="0"');
    expect(config?.quorum).toMatchObject({ twoNode: true, expectedVotes: 2 });
    expect(formatProblems(problems).join()).toContain('two_node="0" was required by the quorum disk');
  });
});
