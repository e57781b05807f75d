/** The import rules, and the rules for access to the outside world. They are stated only here. */
import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { importedBy, type Source, sources, target, withoutComments } from './sources.ts';

/**
 * The entries of each directory, from the bottom up. A file may import only from its own entry and from earlier ones, and
 * entries in the same string never import each other. `host` is late, so that all code before it can use only ports.
 */
const LAYERS: Readonly<Record<string, readonly string[]>> = {
  '': [
    'base',
    'libvirt',
    'conditions',
    'config',
    'drbd',
    'wire',
    'api',
    'membership fencing resources agents',
    'preflight',
    'cluster',
    'views',
    'reporting',
    'sim',
    'host',
    'admin',
    'apps',
  ],
  'cluster/': [
    'base',
    'ledger',
    'health services fence-devices disks lockspaces',
    'config fencing',
    'quorum reporter events',
    'guests operations',
    'coordinator',
    'commands calls',
    'drbd',
    'wiring',
    'node.ts',
  ],
  'admin/': ['import', 'setup report', 'storage', 'backup'],
};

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
  'admin/storage/images/qcow.ts': ['node:zlib'],
  'admin/storage/copies/firmware-files.ts': ['node:path', 'node:zlib'],
  'admin/storage/': ['node:path'],
  'admin/backup/restore/': ['node:path'],
  'admin/backup/snapshot/': [],
  // A backup streams whole disks through local files, sockets and programs.
  'admin/backup/': ['*'],
  'api/': ['node:http', 'node:stream'],
  'base/checksum.ts': ['node:crypto'],
  'wire/messages.ts': ['node:fs'],
  'wire/': ['node:crypto'],
  'fencing/drivers/ipmi/lan/': ['node:crypto'],
};
const IO_PACKAGES = ['execa', 'pino'];

/** Only this code may read clocks, set timers or generate random numbers. All other code receives ports. */
const WORLDLY = ['host/', 'apps/daemon/', 'apps/web/page/main.tsx'];
/** Only command-line tools and standalone programs may also access `process`. */
const PROGRAMS = ['apps/cli/', 'admin/backup/open.ts', 'apps/witness/', 'apps/web/picket-web.ts'];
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
  'host/watchdog/resident-process.ts':
    'Atomics.wait closeSync fstatSync openSync readFileSync readSync writeFileSync writeSync',
  'host/watchdog/reset-timer.ts': 'fstatSync openSync readSync statSync writeSync',
  'host/watchdog/watchdog-feeder.ts': 'node:child_process openSync readFileSync readSync writeSync',
  // /proc, sysfs and configfs.
  'host/lock-manager.ts': 'existsSync mkdirSync readdirSync rmdirSync writeFileSync',
  'host/process-table.ts': 'readFileSync readdirSync',
  'host/watchdog/watchdog-driver.ts': 'existsSync readFileSync',
  // Only at startup and on exit.
  'apps/daemon/lock-code.ts': 'readFileSync',
  'host/kernel.ts': 'readFileSync',
  'wire/messages.ts': 'readFileSync',
  'host/log-sink.ts': 'Atomics.wait fstatSync writeFileSync',
  // These calls run in other threads. commands.ts names `spawnGroup` as the default for other programs.
  'host/commands.ts': 'spawnGroup',
  'host/device-thread.ts': 'closeSync openSync readlinkSync realpathSync statSync writeSync',
  'host/ipmi-thread.ts': 'closeSync existsSync openSync readlinkSync statSync',
  'host/spawn.ts': 'execa node:child_process readFileSync spawnGroup writeFileSync',
};
const BLOCKING =
  /\b(?:\w+Sync|node:child_process|execa|spawnGroup|networkInterfaces|Atomics\.wait)\b|\bcreateCommands\(\)/g;

function anyOf(...patterns: readonly RegExp[]): RegExp {
  return new RegExp(patterns.map(({ source }) => source).join('|'), 'g');
}

function isBelow(path: string, prefixes: readonly string[]): boolean {
  return prefixes.some((prefix) => path.startsWith(prefix));
}

function entryOf(path: string, directory: string): string | undefined {
  return path.startsWith(directory) ? path.slice(directory.length).split('/')[0] : undefined;
}

function pointsUpward(from: string, to: string): boolean {
  return Object.entries(LAYERS).some(([directory, layers]) => {
    const [own, other] = [entryOf(from, directory), entryOf(to, directory)];
    const rank = (entry: string): number => layers.findIndex((layer) => layer.split(' ').includes(entry));
    if (own === undefined || other === undefined || own === other) return false;
    return rank(other) < 0 || rank(other) >= rank(own);
  });
}

function importsOf(source: Source): readonly string[] {
  return source.imports
    .flatMap((name) => target(source, name) ?? [])
    .filter((path) => !path.endsWith('.json'));
}

function broken(rule: (source: Source) => readonly string[]): readonly string[] {
  return sources.flatMap((source) => rule(source).map((what) => `src/${source.path}: ${what}`));
}

describe('the architecture', () => {
  it('lets dependencies point downward only', () => {
    expect(sources.length).toBeGreaterThan(0);
    expect(broken((source) => importsOf(source).filter((path) => pointsUpward(source.path, path)))).toEqual(
      [],
    );
  });

  it('keeps the rules of resources and their execution apart', () => {
    const sideOf = (path: string) => /^resources\/(rules|node)\//.exec(path)?.[1];
    const crossing = broken((source) => {
      const own = sideOf(source.path);
      return own === undefined ? [] : importsOf(source).filter((path) => (sideOf(path) ?? own) !== own);
    });
    expect(crossing).toEqual([]);
  });

  it('gives the browser only the model of the page', () => {
    const foreign = broken((source) =>
      source.path.startsWith('apps/web/page/')
        ? importsOf(source).filter((path) => !isBelow(path, ['apps/web/page/', 'views/web/model.ts']))
        : [],
    );
    expect(foreign).toEqual([]);
  });

  it('keeps the reporting code out of picketd, and the running core out of the reporter', () => {
    const among = (program: string, prefixes: readonly string[]) =>
      importedBy(`apps/daemon/${program}.ts`)
        .map(({ path }) => path)
        .filter((path) => isBelow(path, prefixes));
    expect(among('picketd', ['views/', 'reporting/', 'sim/', 'admin/', 'cluster/node.ts'])).toEqual([
      'cluster/node.ts',
    ]);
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
    for (let before = -1; before !== open.size;) {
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
      const calls = isBelow(path, [...WORLDLY, 'wire/messages.ts'])
        ? withoutComments(source.text).match(BLOCKING)
        : null;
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
  it("does not match the daemon's own messages", () => {
    const message =
      '(?:why|reasons?|message|summary|cause|lastError|problems?|evidence|stoppedFor|statement|fix|hint)';
    const matching = anyOf(
      new RegExp(
        `\\b${message}\\??\\.(?:includes|startsWith|endsWith|replace(?:All)?|split|match(?:All)?|indexOf)\\(`,
      ),
      new RegExp(`\\.(?:test|exec)\\([\\w.]*\\b${message}\\)`),
      /[!=]== '[^'\n]*\w \w[^'\n]*'/,
    );
    const daemon = [
      'agents/',
      'cluster/',
      'conditions/',
      'drbd/',
      'fencing/',
      'membership/',
      'preflight/',
      'reporting/',
      'resources/',
      'views/',
    ];
    // This file explains libvirt's errors.
    const exempt = ['preflight/guests/trial-errors.ts'];
    const found = broken(({ path, text }) =>
      isBelow(path, daemon) && !isBelow(path, exempt) ? (withoutComments(text).match(matching) ?? []) : [],
    );
    expect(found.toSorted()).toEqual([
      // The output of IPaddr2 and libvirt.
      'src/agents/mapped/address-agent.ts: reason.includes(',
      'src/agents/vm/end-migration.ts: reason.startsWith(',
      'src/agents/vm/monitor.ts: reason.startsWith(',
      "src/agents/vm/switchover.ts: === 'shutting down, reason=migrated'",
      // `mentions` searches for a name, not for a phrase.
      'src/conditions/format.ts: message.split(',
      // The output of a fence agent.
      'src/fencing/agents/check-agents.ts: .test(reason)',
      // The errors of ssh.
      'src/preflight/guests/connection.ts: .test(why)',
      'src/preflight/guests/connection.ts: why.includes(',
      // The identity of a disk has a frozen format.
      "src/preflight/guests/disk-check.ts: !== 'read only'",
      // The errors of libvirt and of the XML parser.
      'src/reporting/guests/edit-rules.ts: message.matchAll(',
      'src/reporting/guests/edit-rules.ts: message.replace(',
      'src/reporting/trials/fits-here.ts: message.replace(',
      'src/reporting/trials/network-disks.ts: .test(cause)',
      'src/reporting/trials/trial-start.ts: cause.match(',
      // This tests for a resource ID, so that the message does not name the resource twice.
      'src/resources/node/subtree-recovery.ts: why.startsWith(',
      // An errno code.
      'src/views/derived/redundancy.ts: why?.includes(',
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
