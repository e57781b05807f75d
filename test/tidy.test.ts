/** The import rules, and the rules for access to the outside world. They are stated only here. */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { describe, expect, it } from 'vitest';

const BASE = [
  'host/ports.ts',
  'host/json.ts',
  'host/queue.ts',
  'host/time-slices.ts',
  'host/usual-path.ts',
  'conditions/',
];
const CORE = [...BASE, 'agents/agent.ts', 'config/', 'wire/'];

/** A path below src -> the paths that it may import, in addition to its own. The longest matching path applies. */
const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  'host/': [],
  'conditions/': ['host/ports.ts', 'config/elapsed-time.ts'],
  'conditions/derived/': [...BASE, 'api/types/', 'config/safe-text.ts'],
  'libvirt/': [
    'host/ports.ts',
    'host/changed-host-key.ts',
    'host/usual-path.ts',
    'config/xml/tree.ts',
    'config/secrets/abridged-output.ts',
  ],
  'config/': [...BASE, 'agents/agent.ts'],
  'wire/': [...BASE, 'config/', '../package.json'],
  'agents/': [...BASE, 'host/link-speed.ts', 'config/', 'libvirt/'],
  'membership/': CORE,
  'fencing/': CORE,
  'fencing/agents/': [...CORE, 'fencing/drivers/'],
  'fencing/drivers/': CORE,
  'resources/': CORE,
  'preflight/': [
    ...BASE,
    'host/link-speed.ts',
    'host/own-storage.ts',
    'agents/',
    'config/',
    'fencing/',
    'libvirt/',
    'resources/',
  ],
  'api/': [
    ...BASE,
    'config/',
    'wire/version.ts',
    'preflight/host-facts.ts',
    'preflight/guests/guest-types.ts',
    '../docs/openapi.json',
  ],
  'views/': [
    ...BASE,
    'api/types/',
    'config/',
    'preflight/drbd/peer-timeout.ts',
    'preflight/drbd/resync-rate.ts',
    'preflight/host-facts.ts',
    'preflight/host-problems.ts',
    'preflight/storage-problems.ts',
    'preflight/guests/guest-types.ts',
  ],
  'views/web/': [
    ...BASE,
    'api/types/',
    'config/',
    'views/',
    'reporting/alerts/planned-work.ts',
    'reporting/status/last-failover.ts',
    'cluster/ledger/records.ts',
    'resources/rules/memory.ts',
  ],
  'cluster/': [
    ...CORE,
    'agents/carrier.ts',
    'api/types/',
    'api/operation.ts',
    'api/operations.ts',
    'api/problem.ts',
    'libvirt/',
    'preflight/disks/',
    'preflight/drbd/copy-nodes.ts',
    'preflight/drbd/stranded-copies.ts',
    'preflight/guests/',
    'preflight/host-facts.ts',
    'preflight/paths.ts',
    'preflight/provided.ts',
    'preflight/service-fitness.ts',
    'membership/',
    'fencing/',
    'resources/',
  ],
  'reporting/': [
    ...CORE,
    'api/metrics/',
    'api/types/',
    'api/operation.ts',
    'api/operations.ts',
    'libvirt/',
    'preflight/',
    'membership/',
    'fencing/',
    'resources/',
    'cluster/',
  ],
  'sim/': [
    ...CORE,
    'agents/',
    'api/types/',
    'preflight/places.ts',
    'preflight/service-fitness.ts',
    'membership/',
    'fencing/',
    'resources/',
    'cluster/',
    'reporting/',
    'views/status/check.ts',
  ],
  'apps/daemon/': [''],
  'apps/witness/': ['host/', 'config/', 'wire/', 'membership/witness/', 'apps/cli/version.ts'],
  'apps/report/': [
    ...BASE,
    'agents/agent.ts',
    'api/types/',
    'config/',
    'fencing/agents/',
    'fencing/drivers/',
    'reporting/status/last-failover.ts',
    'views/columns.ts',
  ],
  'apps/setup/': [
    ...BASE,
    'agents/interfaces.ts',
    'agents/umbrella-unit.ts',
    'api/types/',
    'config/',
    'fencing/agents/',
    'fencing/drivers/',
    'fencing/watchdog-suitability.ts',
    'host/watchdog-driver.ts',
    'cluster/fence-devices/',
    'preflight/drbd/copy-nodes.ts',
    'preflight/drbd/stranded-copies.ts',
    'preflight/link-use.ts',
    'wire/witness-key-file.ts',
  ],
  // Only the CLI imports the storage commands, so they cannot affect a failover.
  'apps/storage/': [
    ...BASE,
    'host/link-speed.ts',
    'host/remote/port.ts',
    'agents/drbd/holders.ts',
    'agents/drbd/status-text.ts',
    'agents/mapped/block-device.ts',
    'api/client.ts',
    'api/client-error.ts',
    'api/types/',
    'config/',
    'libvirt/',
    'preflight/drbd/',
    'wire/checksum.ts',
    'apps/setup/remove-service.ts',
    'preflight/guests/console-passwords.ts',
    'preflight/link-use.ts',
  ],
  'apps/backup/': [
    ...BASE,
    'host/',
    'api/client.ts',
    'api/client-error.ts',
    'api/types/',
    'config/',
    'libvirt/',
    'apps/storage/',
    'agents/registry.ts',
    'agents/drbd/status-text.ts',
    'agents/vm/',
    'agents/mapped/block-device.ts',
    'agents/mapped/mount-table.ts',
    'apps/setup/remove-service.ts',
    'preflight/disks/identity.ts',
    'preflight/mounts.ts',
    'preflight/provided.ts',
    'preflight/resource-requirements.ts',
    'preflight/guests/console-passwords.ts',
    'preflight/guests/firmware-state.ts',
    'resources/rules/dependents.ts',
    'wire/checksum.ts',
  ],
  // The CLI reaches the daemon through the API. Only commands that work without a daemon need the rest.
  'apps/cli/': [
    ...BASE,
    'api/',
    'config/',
    'wire/version.ts',
    'wire/witness-key-file.ts',
    'host/',
    'agents/registry.ts',
    'agents/vm/settings.ts',
    'agents/vm/viewer-command.ts',
    'libvirt/',
    'preflight/',
    'resources/node/',
    'views/',
    'sim/whatif/',
    'apps/report/',
    'apps/setup/',
    'apps/storage/',
    'apps/backup/',
  ],
  'apps/web/': [
    ...BASE,
    'host/',
    'api/',
    'config/',
    'wire/version.ts',
    'wire/checksum.ts',
    'agents/registry.ts',
    'agents/vm/viewer-command.ts',
    'libvirt/host-uri.ts',
    'views/',
    'apps/cli/',
  ],
  // This code runs in the browser.
  'apps/web/page/': ['views/web/model.ts'],
};

/** A directory of src/cluster -> the siblings that it may import, in addition to `base`. node.ts and `wiring` connect them. */
const CLUSTER_MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  health: ['ledger'],
  services: ['ledger'],
  'fence-devices': ['ledger'],
  config: ['ledger', 'services'],
  fencing: ['ledger', 'fence-devices'],
  quorum: ['ledger', 'fencing'],
  disks: ['ledger'],
  lockspaces: ['ledger'],
  guests: ['ledger', 'disks', 'services', 'fence-devices', 'config', 'reporter'],
  reporter: ['ledger', 'services', 'config', 'fence-devices', 'fencing'],
  events: ['ledger', 'services', 'config', 'fencing'],
  operations: [
    'health',
    'ledger',
    'services',
    'config',
    'reporter',
    'fence-devices',
    'fencing',
    'quorum',
    'lockspaces',
  ],
  coordinator: ['ledger', 'health', 'services', 'config', 'fencing', 'quorum', 'operations'],
  commands: ['ledger', 'services', 'fencing', 'reporter', 'operations', 'coordinator'],
  drbd: ['ledger', 'fencing', 'commands'],
  calls: ['ledger', 'services', 'fencing', 'lockspaces', 'coordinator'],
};

/** Exceptions: imports that the table above would allow. */
const MUST_NOT_IMPORT: readonly (readonly [from: string, to: string])[] = [
  ['apps/daemon/', 'apps/storage/'],
  ['apps/daemon/', 'apps/backup/'],
  ['resources/node/', 'resources/rules/'],
  ['resources/rules/', 'resources/node/'],
];

/** A path prefix below src -> the Node.js modules that it may use. `*` allows all, and `IO_PACKAGES`. The first match applies. */
const MAY_USE: Readonly<Record<string, readonly string[]>> = {
  'host/': ['*'],
  'apps/daemon/': ['*'],
  'apps/witness/': ['*'],
  'apps/web/picket-web.ts': ['*'],
  'apps/web/': ['node:crypto', 'node:http', 'node:https'],
  // The demo simulates two hosts. This prefix also matches cli/demo.ts.
  'apps/cli/demo': ['*'],
  'apps/cli/': ['node:path', 'node:readline', 'node:util'],
  'apps/storage/images/qcow.ts': ['node:zlib'],
  'apps/storage/copies/firmware-files.ts': ['node:path', 'node:zlib'],
  'apps/storage/': ['node:path'],
  'apps/backup/restore/': ['node:path'],
  'apps/backup/snapshot/': [],
  // A backup streams whole disks through local files, sockets and programs.
  'apps/backup/': ['*'],
  'api/': ['node:http', 'node:stream'],
  'wire/': ['node:crypto'],
  'fencing/drivers/ipmi/lan/': ['node:crypto'],
};
const IO_PACKAGES = ['execa', 'pino'];

/** Only this code may read clocks, set timers or generate random numbers. All other code receives ports. */
const WORLDLY = ['host/', 'apps/daemon/', 'apps/web/page/main.tsx'];
/** Only command-line tools and standalone programs may also access `process`. */
const PROGRAMS = ['apps/cli/', 'apps/backup/open.ts', 'apps/witness/', 'apps/web/picket-web.ts'];
const CLOCKS = /\bDate\.now\b|\bnew Date\(\)|\bperformance\.now\b|\bprocess\.hrtime\b|\bnode:perf_hooks\b/;
const TIMERS =
  /(?<![.\w])(?:globalThis\.)?set(?:Timeout|Interval|Immediate)\(|\bnode:timers\b|\bAbortSignal\.timeout\b/;
const DICE = /\bMath\.random\b|\bgetRandomValues\b|\brandom(?:Bytes|Int|UUID|Fill|FillSync)\b/;
// `pid` is excluded because a ProcessId variable is often named `process`.
const PROCESS =
  /\bprocess\.(?:env|argv|exit|exitCode|kill|on|once|cwd|chdir|platform|get\w+|std\w+|memoryUsage|nextTick)\b/;
const CHANCE_AND_TIME = anyOf(CLOCKS, TIMERS, DICE);
const WORLD = anyOf(CLOCKS, TIMERS, DICE, PROCESS);

/**
 * The blocking calls in the code that the daemon's main thread loads. That thread sends the heartbeats, so each entry
 * needs a reason why it does not wait for a disk or a device.
 */
const MAY_BLOCK: Readonly<Record<string, string>> = {
  // Command output in /dev/shm.
  'host/capture.ts': 'accessSync closeSync fstatSync openSync readSync unlinkSync',
  'host/output-keeper.ts': 'closeSync fstatSync ftruncateSync openSync statSync',
  // The runtime directory, which is a tmpfs.
  'apps/daemon/crashes.ts': 'appendFileSync',
  'host/files.ts': 'closeSync fstatSync ftruncateSync openSync readSync',
  'host/memory-files.ts':
    'closeSync fchmodSync lstatSync openSync readFileSync readdirSync renameSync statfsSync trySync unlinkSync writeFileSync',
  // The daemon accesses only the runtime directory. The other calls run in the resident processes.
  'host/resident-process.ts':
    'Atomics.wait closeSync fstatSync openSync readFileSync readSync writeFileSync writeSync',
  'host/reset-timer.ts': 'fstatSync openSync readFileSync readSync statSync writeSync',
  'host/watchdog-feeder.ts': 'node:child_process openSync readFileSync readSync writeSync',
  // /proc, sysfs and configfs.
  'host/lock-manager.ts': 'existsSync mkdirSync readdirSync rmdirSync writeFileSync',
  'host/process-table.ts': 'readFileSync readdirSync',
  'host/watchdog-driver.ts': 'existsSync readFileSync',
  // Only at startup and on exit.
  'apps/daemon/lock-code.ts': 'readFileSync',
  'host/log-sink.ts': 'Atomics.wait fstatSync writeFileSync',
  // These calls run in other threads. commands.ts names `spawnGroup` as the default for other programs.
  'host/commands.ts': 'spawnGroup',
  'host/device-thread.ts': 'closeSync openSync readlinkSync realpathSync statSync writeSync',
  'host/ipmi-thread.ts': 'closeSync existsSync openSync readlinkSync statSync',
  'host/kernel.ts': 'existsSync networkInterfaces readFileSync readdirSync',
  'host/spawn.ts': 'execa node:child_process readFileSync spawnGroup writeFileSync',
};
const BLOCKING =
  /\b(?:\w+Sync|node:child_process|execa|spawnGroup|networkInterfaces|Atomics\.wait)\b|\bcreateCommands\(\)/g;

interface Source {
  /** Below src, e.g. `cli/demo/power.ts`. */
  readonly path: string;
  readonly text: string;
  readonly imports: readonly string[];
}

const sources: readonly Source[] = readdirSync('src', { recursive: true, encoding: 'utf8' })
  .filter((path) => /(?<!\.d)\.tsx?$/.test(path))
  .sort()
  .map((path) => {
    const text = readFileSync(join('src', path), 'utf8');
    const found = withoutComments(text).matchAll(/(?:\bfrom|\bimport)\s*\(?\s*'([^']+)'/g);
    return { path, text, imports: [...found].map((match) => match[1] ?? '') };
  });

function withoutComments(text: string): string {
  // Spaces preserve the offsets, so that line numbers remain correct.
  return text.replaceAll(/\/\*[\s\S]*?\*\/|(?<![:'"`])\/\/.*/g, (comment) =>
    comment.replaceAll(/[^\n]/g, ' '),
  );
}

function anyOf(...patterns: readonly RegExp[]): RegExp {
  return new RegExp(patterns.map(({ source }) => source).join('|'), 'g');
}

function isBelow(path: string, prefixes: readonly string[]): boolean {
  return prefixes.some((prefix) => path.startsWith(prefix));
}

function ownerOf(path: string): string | undefined {
  const matches = Object.keys(MAY_IMPORT).filter((prefix) => path.startsWith(prefix));
  return matches.sort((a, b) => b.length - a.length)[0];
}

/** The imported file below src, or undefined for a package or a Node.js module. */
function target(source: Source, name: string): string | undefined {
  if (name.startsWith('#src/')) return normalize(name.slice('#src/'.length));
  if (name.startsWith('.')) return normalize(join(dirname(source.path), name));
  return undefined;
}

function broken(rule: (source: Source) => readonly string[]): readonly string[] {
  return sources.flatMap((source) => rule(source).map((what) => `src/${source.path}: ${what}`));
}

function importedBy(program: string): readonly Source[] {
  const byPath = new Map(sources.map((source) => [source.path, source]));
  const loaded = new Set(sources.filter(({ path }) => path === program));
  for (const source of loaded)
    for (const name of source.imports) loaded.add(byPath.get(target(source, name) ?? '') ?? source);
  return [...loaded];
}

describe('the architecture', () => {
  it('covers every file of src', () => {
    expect(sources.length).toBeGreaterThan(0);
    expect(sources.map(({ path }) => path).filter((path) => ownerOf(path) === undefined)).toEqual([]);
  });

  it('lets dependencies point downward only', () => {
    const upward = broken((source) => {
      const own = ownerOf(source.path) ?? '';
      const allowed = [own, ...(MAY_IMPORT[own] ?? [])];
      const forbidden = MUST_NOT_IMPORT.filter(([from]) => source.path.startsWith(from)).map(([, to]) => to);
      return source.imports
        .flatMap((name) => target(source, name) ?? [])
        .filter((path) => !isBelow(path, allowed) || isBelow(path, forbidden));
    });
    expect(upward).toEqual([]);
  });

  it('lets dependencies between the directories of src/cluster point one way', () => {
    const upward = broken((source) => {
      const [top, own = '', file] = source.path.split('/');
      if (top !== 'cluster' || file === undefined || own === 'wiring') return [];
      const allowed = [own, 'base', ...(CLUSTER_MAY_IMPORT[own] ?? [])].map(
        (directory) => `cluster/${directory}/`,
      );
      return source.imports
        .flatMap((name) => target(source, name) ?? [])
        .filter((path) => path.startsWith('cluster/') && !allowed.some((prefix) => path.startsWith(prefix)));
    });
    expect(upward).toEqual([]);
  });

  it('keeps the reporting code out of picketd, and the running core out of the reporter', () => {
    const among = (program: string, prefixes: readonly string[]) =>
      importedBy(`apps/daemon/${program}.ts`)
        .map(({ path }) => path)
        .filter((path) => isBelow(path, prefixes));
    expect(among('picketd', ['reporting/', 'views/', 'cluster/node.ts'])).toEqual(['cluster/node.ts']);
    expect(among('picket-reporter', ['cluster/node.ts', 'cluster/wiring/', 'reporting/runner.ts'])).toEqual([
      'reporting/runner.ts',
    ]);
  });

  it('lets only select.ts import from the directory of a fence driver', () => {
    const leaks = broken((source) => {
      if (source.path === 'fencing/drivers/select.ts') return [];
      return source.imports
        .flatMap((name) => target(source, name) ?? [])
        .filter((path) => !source.path.startsWith(/^fencing\/drivers\/[^/]+\//.exec(path)?.[0] ?? ''));
    });
    expect(leaks).toEqual([]);
  });

  it('has no import cycles, not even for types', () => {
    const open = new Map(
      sources.map((source) => [
        source.path,
        new Set(source.imports.flatMap((name) => target(source, name) ?? [])),
      ]),
    );
    // Files without remaining imports are removed first. The rest are part of a cycle or depend on one.
    for (let before = -1; before !== open.size; ) {
      before = open.size;
      for (const [path, imports] of open) if (![...imports].some((one) => open.has(one))) open.delete(path);
    }
    expect([...open.keys()]).toEqual([]);
  });

  it('restricts code outside src/host and src/apps/daemon to ports for I/O', () => {
    const worldly = broken((source) => {
      const allowed = Object.entries(MAY_USE).find(([prefix]) => source.path.startsWith(prefix))?.[1] ?? [];
      if (allowed.includes('*')) return [];
      return source.imports
        .filter((name) => name.startsWith('node:') || IO_PACKAGES.includes(name))
        .filter((name) => !allowed.includes(name));
    });
    expect(worldly).toEqual([]);
  });

  it("allows only the listed blocking calls on the daemon's main thread", () => {
    const found: Record<string, string> = {};
    for (const source of importedBy('apps/daemon/picketd.ts')) {
      const { path } = source;
      // Other code cannot import the modules that have such calls.
      const calls = isBelow(path, WORLDLY) ? withoutComments(source.text).match(BLOCKING) : null;
      if (calls !== null) found[path] = [...new Set(calls)].sort().join(' ');
    }
    expect(found).toEqual(MAY_BLOCK);
  });

  it('confines clocks, timers and randomness to src/host and src/apps/daemon, and `process` to programs', () => {
    const found = broken((source) => {
      if (isBelow(source.path, WORLDLY)) return [];
      const world = isBelow(source.path, PROGRAMS) ? CHANCE_AND_TIME : WORLD;
      const code = withoutComments(source.text);
      // Virtual time advances once all promises have settled, which takes a turn of the event loop to detect.
      const isTurn = (match: RegExpExecArray): boolean =>
        source.path.startsWith('sim/') && match[0] === 'setImmediate(';
      return [...code.matchAll(world)]
        .filter((match) => !isTurn(match))
        .map((match) => `line ${code.slice(0, match.index).split('\n').length}: ${match[0]}`);
    });
    expect(found).toEqual([]);
  });
});

describe('the web page', () => {
  it('never renders text as HTML, and loads no external resources', () => {
    const files = readdirSync('src/apps/web/page', { recursive: true, encoding: 'utf8' }).filter((name) =>
      /\.(tsx?|css|html)$/.test(name),
    );
    const foreign = /(?:inner|outer)HTML\b|insertAdjacentHTML|document\.write|\beval\(|https?:\/\//i;
    expect(files.filter((name) => foreign.test(readFileSync(`src/apps/web/page/${name}`, 'utf8')))).toEqual(
      [],
    );
    expect(files).toContain('index.html');
  });
});

describe('every file of src', () => {
  it('starts with a doc comment', () => {
    expect(
      broken(({ text }) => (/^(#!.*\n)?\/\*\*/.test(text) ? [] : ['no doc comment at the top'])),
    ).toEqual([]);
  });

  // This finds the usual forms by the variable's name. It cannot prove that no code depends on a message.
  it("does not match the daemon's own messages, except in conditions/legacy.ts", () => {
    const message = '(?:why|reasons?|message|summary|cause|lastError|problems?|evidence|stoppedFor)';
    const matching = anyOf(
      new RegExp(
        `\\b${message}\\??\\.(?:includes|startsWith|endsWith|replace(?:All)?|split|match(?:All)?|indexOf)\\(`,
      ),
      new RegExp(`\\.(?:test|exec)\\([\\w.]*\\b${message}\\)`),
      /[!=]== '[^'\n]*\w \w[^'\n]*'/,
    );
    const daemon = ['agents/', 'cluster/', 'conditions/', 'fencing/', 'membership/', 'resources/'];
    const found = broken(({ path, text }) =>
      isBelow(path, daemon) && path !== 'conditions/legacy.ts'
        ? (withoutComments(text).match(matching) ?? [])
        : [],
    );
    expect(found.toSorted()).toEqual([
      // The output of IPaddr2 and libvirt.
      'src/agents/mapped/address-agent.ts: reason.includes(',
      'src/agents/vm/end-migration.ts: reason.startsWith(',
      'src/agents/vm/monitor.ts: reason.startsWith(',
      "src/agents/vm/switchover.ts: === 'shutting down, reason=migrated'",
      // The errors of libvirt and of the XML parser.
      'src/cluster/guests/edit-rules.ts: message.matchAll(',
      'src/cluster/guests/edit-rules.ts: message.replace(',
      // An errno code.
      'src/conditions/derived/redundancy.ts: why?.includes(',
      // `mentions` searches for a name, not for a phrase.
      'src/conditions/format.ts: message.split(',
      // The output of a fence agent.
      'src/fencing/agents/check-agents.ts: .test(reason)',
      // This tests for a resource ID, so that the message does not name the resource twice.
      'src/resources/node/subtree-recovery.ts: why.startsWith(',
    ]);
  });

  it('has no TODO markers', () => {
    expect(broken(({ text }) => text.match(/\b(TODO|FIXME|XXX)\b/g) ?? [])).toEqual([]);
  });
});

it('tests draw no unseeded random numbers', () => {
  const files = readdirSync('test', { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.ts'),
  );
  expect(files.filter((name) => /\bMath\.random\(/.test(readFileSync(`test/${name}`, 'utf8')))).toEqual([]);
});
