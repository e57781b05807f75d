/** House rules that a reader would otherwise have to watch: who may import whom, what may touch the world, form. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join, normalize } from 'node:path';
import { describe, expect, it } from 'vitest';

/** Folder of src -> the folders and files of src it may import. Its own files, always. */
const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  host: [],
  advice: [],
  config: ['host/ports.ts', 'agents/agent.ts'],
  // Heartbeat's files to a cluster.xml.
  import: ['host/ports.ts', 'config/'],
  wire: ['host/ports.ts', 'config/'],
  libvirt: ['host/ports.ts'],
  agents: ['host/ports.ts', 'config/', 'libvirt/'],
  // How the agent reaches other hosts: what is looked at must be what is used.
  guests: [
    ...['host/ports.ts', 'agents/agent.ts', 'config/', 'libvirt/'],
    ...['agents/vm/driver.ts', 'agents/vm/migrate-command.ts', 'agents/vm/settings.ts'],
  ],
  membership: ['host/ports.ts', 'agents/agent.ts', 'advice/', 'config/', 'wire/'],
  fencing: ['host/ports.ts', 'agents/agent.ts', 'advice/', 'config/', 'wire/'],
  resources: ['host/ports.ts', 'agents/agent.ts', 'advice/', 'config/', 'wire/'],
  // What a host has against a file: the command line asks it, and the daemon for other nodes.
  inspect: ['host/ports.ts', 'agents/', 'config/', 'fencing/', 'libvirt/host-uri.ts', 'resources/'],
  // What a host can tell about a span of time.
  report: ['host/ports.ts', 'agents/agent.ts', 'config/'],
  // From bare hosts to a cluster.xml. What it says of fence devices, the cluster says the same way.
  setup: [
    ...[
      'host/ports.ts',
      'advice/',
      'agents/interfaces.ts',
      'config/',
      'fencing/agents/',
      'import/xml-text.ts',
    ],
    ...['cluster/api/commands.ts', 'cluster/fence-devices/'],
  ],
  cluster: [
    'host/ports.ts',
    'agents/agent.ts',
    'agents/carrier-look.ts',
    'advice/',
    'config/',
    'wire/',
    'guests/',
    'inspect/host-facts.ts',
    'membership/',
    'fencing/',
    'resources/',
  ],
  // A program of its own, on a host that is no node.
  witness: ['host/', 'config/', 'wire/', 'membership/epoch.ts'],
  // The simulated host runs the whole node.
  sim: [
    'witness/',
    'host/ports.ts',
    'advice/',
    'agents/',
    'config/',
    'wire/',
    'membership/',
    'fencing/',
    'resources/',
    'cluster/',
  ],
  // A cluster of somebody's own file in the simulated world.
  whatif: ['host/ports.ts', 'advice/', 'agents/', 'config/', 'cluster/api/', 'sim/'],
  control: ['host/ports.ts', 'wire/version.ts', 'advice/', 'config/', 'cluster/', 'guests/guest-types.ts'],
  // A program of its own beside the daemon, which shows in a browser what the command line prints.
  web: [
    ...['host/', 'advice/', 'config/', 'control/', 'cli/', 'wire/version.ts', 'cluster/api/'],
    // Earlier failovers are told by the rules of the last one.
    ...['cluster/events/last-failover.ts', 'cluster/ledger/records.ts'],
  ],
  cli: [
    ...['host/ports.ts', 'host/clock.ts', 'host/files.ts', 'host/installation.ts', 'host/random.ts'],
    ...['advice/', 'cluster/api/doctor.ts', 'cluster/api/guest-commands.ts'],
    ...['guests/guest-types.ts', 'wire/version.ts'],
    ...[
      'cluster/api/status.ts',
      'cluster/api/fencing-status.ts',
      'cluster/api/commands.ts',
      'cluster/api/result-code.ts',
      'agents/registry.ts',
      'config/',
      'import/',
      'control/',
    ],
    // `picket test` alone, which does without a daemon; see biome.json.
    ...[
      'host/commands.ts',
      'resources/node/local-types.ts',
      'resources/node/resource-runner.ts',
      'resources/node/tree-runner.ts',
    ],
    // `picket check`, `picket doctor` and `picket report`, which look at this host; see biome.json.
    ...['report/', 'inspect/', 'host/kernel.ts', 'resources/node/journal-format.ts'],
    // `picket init` and what else changes the set-up of hosts.
    ...['setup/', 'host/shell.ts', 'host/datagrams.ts'],
    // `picket simulate` alone.
    'whatif/',
  ],
  daemon: [''],
};

/** Folder of src/cluster -> the folders beside it that it may import. Files of src/cluster itself put all together. */
const CLUSTER_MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  api: [],
  ledger: ['api'],
  health: ['api', 'ledger'],
  services: ['api', 'ledger'],
  lockspaces: ['api'],
  'fence-devices': ['api', 'ledger'],
  config: ['api', 'ledger', 'services'],
  fencing: ['api', 'ledger', 'fence-devices'],
  quorum: ['api', 'ledger', 'fencing'],
  guests: ['api', 'ledger', 'services', 'fence-devices', 'config'],
  report: ['api'],
  status: ['api', 'ledger', 'services', 'fencing'],
  events: ['api', 'ledger', 'services', 'config', 'fencing'],
  coordinator: ['api', 'ledger', 'health', 'services', 'config', 'fencing', 'quorum'],
  commands: ['api', 'ledger', 'services', 'fencing', 'coordinator'],
  drbd: ['api', 'ledger', 'fencing', 'commands'],
};

/** Folders of which one gives nothing to the other, although one folder holds both. */
const APART: readonly (readonly [from: string, to: string])[] = [
  ['resources/node/', 'resources/rules/'],
  ['resources/rules/', 'resources/node/'],
];

/** Folders that know nothing of the files beside them. */
const BELOW: readonly string[] = ['fencing/agents/'];

/** Beginning of a path below src -> modules of node it may use. `*`: all, and the packages that do I/O. First wins. */
const MAY_USE: Readonly<Record<string, readonly string[]>> = {
  'host/': ['*'],
  'daemon/': ['*'],
  'witness/picket-witness.ts': ['*'],
  'web/picket-web.ts': ['*'],
  'web/': ['node:crypto', 'node:http', 'node:https'],
  // The demonstration plays two hosts; also the file cli/demo.ts.
  'cli/demo': ['*'],
  'cli/': ['node:path', 'node:readline', 'node:util'],
  'control/': ['node:http', 'node:stream'],
  'wire/': ['node:crypto'],
  'fencing/agents/ipmi/lan/': ['node:crypto'],
};
const IO_PACKAGES = ['execa', 'pino'];

/** Only here may code read a clock, arm a timer or roll dice: everybody else is handed the ports. */
const WORLDLY = ['host', 'daemon'];
/** Only here may it look at the process it runs in: command lines, and programs of their own. */
const PROGRAMS = ['cli', 'picket-witness.ts', 'picket-web.ts'];
const CLOCKS = /\bDate\.now\b|\bnew Date\(\)|\bperformance\.now\b|\bprocess\.hrtime\b|\bnode:perf_hooks\b/;
const TIMERS =
  /(?<![.\w])(?:globalThis\.)?set(?:Timeout|Interval|Immediate)\(|\bnode:timers\b|\bAbortSignal\.timeout\b/;
const DICE = /\bMath\.random\b|\bgetRandomValues\b|\brandom(?:Bytes|Int|UUID|Fill|FillSync)\b/;
// Not `pid`: a ProcessId is often called process.
const PROCESS =
  /\bprocess\.(?:env|argv|exit|exitCode|kill|on|once|cwd|chdir|platform|get\w+|std\w+|memoryUsage|nextTick)\b/;
const CHANCE_AND_TIME = anyOf(CLOCKS, TIMERS, DICE);
const WORLD = anyOf(CLOCKS, TIMERS, DICE, PROCESS);

const LONGEST_FILE = 400;

interface Source {
  /** Below src, e.g. `cli/demo/power.ts`. */
  readonly path: string;
  readonly text: string;
  readonly imports: readonly string[];
}

const sources: readonly Source[] = readdirSync('src', { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.ts') && !path.endsWith('.d.ts'))
  .sort()
  .map((path) => {
    const text = readFileSync(join('src', path), 'utf8');
    const found = withoutComments(text).matchAll(/(?:\bfrom|\bimport)\s*\(?\s*'([^']+)'/g);
    return { path, text, imports: [...found].map((match) => match[1] ?? '') };
  });

function withoutComments(text: string): string {
  // Blanks keep the offsets, so that line numbers stay right.
  return text.replaceAll(/\/\*[\s\S]*?\*\/|(?<![:'"`])\/\/.*/g, (comment) =>
    comment.replaceAll(/[^\n]/g, ' '),
  );
}

function anyOf(...patterns: readonly RegExp[]): RegExp {
  return new RegExp(patterns.map(({ source }) => source).join('|'), 'g');
}

function folderOf(path: string): string {
  return path.split('/')[0] ?? '';
}

/** The imported file below src, or undefined for a package or a module of node. */
function target(source: Source, name: string): string | undefined {
  if (name.startsWith('#src/')) return normalize(name.slice('#src/'.length));
  if (name.startsWith('.')) return normalize(join(dirname(source.path), name));
  return undefined;
}

function broken(rule: (source: Source) => readonly string[]): readonly string[] {
  return sources.flatMap((source) => rule(source).map((what) => `src/${source.path}: ${what}`));
}

describe('the house plan', () => {
  it('covers every folder of src', () => {
    expect(sources.length).toBeGreaterThan(0);
    expect(sources.map(({ path }) => folderOf(path)).filter((folder) => !(folder in MAY_IMPORT))).toEqual([]);
  });

  it('lets dependencies point downwards only', () => {
    const upward = broken((source) => {
      const own = folderOf(source.path);
      const allowed = [`${own}/`, ...(MAY_IMPORT[own] ?? [])];
      return source.imports
        .flatMap((name) => target(source, name) ?? [])
        .filter((path) => !allowed.some((prefix) => path.startsWith(prefix)));
    });
    expect(upward).toEqual([]);
  });

  it('lets dependencies between the folders of src/cluster point one way', () => {
    const upward = broken((source) => {
      const [top, own = '', file] = source.path.split('/');
      if (top !== 'cluster' || file === undefined) return [];
      const allowed = [own, ...(CLUSTER_MAY_IMPORT[own] ?? [])].map((folder) => `cluster/${folder}/`);
      return source.imports
        .flatMap((name) => target(source, name) ?? [])
        .filter((path) => path.startsWith('cluster/') && !allowed.some((prefix) => path.startsWith(prefix)));
    });
    expect(upward).toEqual([]);
  });

  it('keeps what the cluster decides about services apart from what one node does, and agents below fencing', () => {
    const found = broken((source) => {
      const targets = source.imports.flatMap((name) => target(source, name) ?? []);
      const across = APART.filter(([from]) => source.path.startsWith(from)).flatMap(([, to]) =>
        targets.filter((path) => path.startsWith(to)),
      );
      const up = BELOW.filter((folder) => source.path.startsWith(folder)).flatMap((folder) =>
        targets.filter((path) => folderOf(path) === folderOf(folder) && !path.startsWith(folder)),
      );
      return [...across, ...up];
    });
    expect(found).toEqual([]);
  });

  it('has no files that import each other in a circle, not even for types', () => {
    const open = new Map(
      sources.map((source) => [
        source.path,
        new Set(source.imports.flatMap((name) => target(source, name) ?? [])),
      ]),
    );
    // Files whose imports are all done go first; what is left stands in a circle or above one.
    for (let before = -1; before !== open.size; ) {
      before = open.size;
      for (const [path, imports] of open) if (![...imports].some((one) => open.has(one))) open.delete(path);
    }
    expect([...open.keys()]).toEqual([]);
  });

  it('lets nothing outside src/host and src/daemon touch the world but through ports', () => {
    const worldly = broken((source) => {
      const allowed = Object.entries(MAY_USE).find(([prefix]) => source.path.startsWith(prefix))?.[1] ?? [];
      if (allowed.includes('*')) return [];
      return source.imports
        .filter((name) => name.startsWith('node:') || IO_PACKAGES.includes(name))
        .filter((name) => !allowed.includes(name));
    });
    expect(worldly).toEqual([]);
  });

  it('keeps clocks, timers and dice in src/host and src/daemon, and the process to programs', () => {
    const found = broken((source) => {
      const [folder, file] = [folderOf(source.path), basename(source.path)];
      if (WORLDLY.includes(folder)) return [];
      const world = PROGRAMS.includes(folder) || PROGRAMS.includes(file) ? CHANCE_AND_TIME : WORLD;
      const code = withoutComments(source.text);
      // Virtual time goes on when all promises are done, which only a turn of the event loop shows.
      const isTurn = (match: RegExpExecArray): boolean =>
        source.path.startsWith('sim/') && match[0] === 'setImmediate(';
      return [...code.matchAll(world)]
        .filter((match) => !isTurn(match))
        .map((match) => `line ${code.slice(0, match.index).split('\n').length}: ${match[0]}`);
    });
    expect(found).toEqual([]);
  });
});

it('names in tools/sources what the sources import, for checkouts without development packages', () => {
  const manifest = JSON.parse(readFileSync('tools/sources/package.json', 'utf8')) as { dependencies: object };
  const imported = sources.flatMap(({ imports }) => imports.filter((name) => /^[a-z][\w./-]*$/.test(name)));
  // What protobufjs has generated is no .ts.
  const needed = new Set([...imported, 'node', 'protobufjs']);
  expect(Object.keys(manifest.dependencies).sort()).toEqual([...needed].sort());
});

describe('the web page', () => {
  const files = readdirSync('src/web/page').filter((name) => /\.(js|css|html)$/.test(name));
  const texts = files.map((name) => [name, readFileSync(`src/web/page/${name}`, 'utf8')] as const);

  it('shows text as text, and needs nothing from elsewhere', () => {
    const foreign = /\b(?:inner|outer)HTML\b|insertAdjacentHTML|document\.write|\beval\(|https?:\/\//;
    expect(texts.flatMap(([name, text]) => (foreign.test(text) ? [name] : []))).toEqual([]);
    expect(files).toContain('index.html');
  });

  it('has its clock from the file that begins it', () => {
    const worldly = texts.filter(([, text]) => anyOf(CLOCKS, TIMERS, DICE).test(withoutComments(text)));
    expect(worldly.map(([name]) => name)).toEqual(['main.js']);
  });
});

describe('every file of src', () => {
  it('opens by saying what it is for', () => {
    expect(
      broken(({ text }) => (/^(#!.*\n)?\/\*\*/.test(text) ? [] : ['no doc comment at the top'])),
    ).toEqual([]);
  });

  it(`is at most ${LONGEST_FILE} lines long, without its imports`, () => {
    const long = broken(({ text }) => {
      const lines = text.replaceAll(/^import\b[^;]*;\n/gm, '').split('\n').length - 1;
      return lines > LONGEST_FILE ? [`${lines} lines`] : [];
    });
    expect(long).toEqual([]);
  });

  it('is finished', () => {
    expect(broken(({ text }) => text.match(/\b(TODO|FIXME|XXX)\b/g) ?? [])).toEqual([]);
  });
});

it('tests draw no unseeded random numbers', () => {
  const files = readdirSync('test', { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.ts'),
  );
  expect(files.filter((name) => /\bMath\.random\(/.test(readFileSync(`test/${name}`, 'utf8')))).toEqual([]);
});
