/** Users' scripts and dashboards depend on the names in released output. See test/released/README.md. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { createOcfAgent } from '#src/agents/ocf.ts';
import { makeFixture } from '#test/agents/fixture.ts';
import { memoryCluster } from '#test/api/memory-cluster.ts';
import { reporting, worded, wounded } from '#test/api/sample-status.ts';
import { serve } from '#test/api/serve.ts';
import { PICKET_HOME } from '#test/lab/install.ts';
import { run } from '#test/lab/run.ts';
import { until } from '#test/lab/until.ts';
import { declaredNames, fieldsOf, formatNames, named, parseNames } from '#test/released/names.ts';
import { createCluster, type TestCluster } from './harness.ts';
import { TOLERANT } from './settings.ts';

const PINNED = 'test/released/names.txt';

/** A depth omits the fields that the API's schemas declare. */
type Command = readonly [line: string, depth?: number];

const WITHOUT_DAEMON: readonly Command[] = [
  ['status'],
  ['keygen new.key'],
  ['check invalid.xml'],
  ['test noop start cluster.xml a'],
  ['test delta cluster.xml next.xml'],
  ['test start --run "$PWD" --node n1 failing.xml a'],
  ['test status --run "$PWD" --node n1 failing.xml a'],
  ['simulate --fresh cluster.xml "power off n1"'],
  ['simulate --fresh --all cluster.xml'],
];
const WITH_DAEMON: readonly Command[] = [
  ['fence --test n2', 1],
  ['disable a', 1],
  ['why a'],
  ['explain a', 1],
  ['config diff next.xml', 1],
  ['config push next.xml', 1],
  ['config history', 1],
];

/** With a real daemon, the results would depend on the state of this machine. */
const WITH_SAMPLE: readonly Command[] = [['status --check'], ['doctor'], ['guest list'], ['service list', 1]];

async function commandNames(
  cluster: TestCluster,
  commands: readonly Command[],
  socket = cluster.socket('n1'),
): Promise<string[]> {
  const picket = [`${PICKET_HOME}/bin/picket`, '--socket', socket];
  const names: string[] = [];
  for (const [line, depth] of commands) {
    const { stdout, stderr } = await run(['sh', '-c', `exec "$@" ${line} --json`, 'sh', ...picket], {
      cwd: cluster.directory,
      timeout: 60_000,
    });
    expect(stdout, `${line}: ${stderr}`).not.toBe('');
    names.push(...fieldsOf(`picket ${line} --json`, JSON.parse(stdout), depth));
  }
  return names;
}

/** Writes a program that collects the environments of its calls in a file, which appears after the first call. */
function writeRecorder(path: string, before = '', after = ''): Promise<void> {
  return writeFile(
    path,
    `#!/bin/sh\n${before}\nenv >>"$0.all"; ln -f "$0.all" "$0.env" 2>/dev/null\n${after}\n`,
    { mode: 0o755 },
  );
}

async function variablesOf(subject: string, path: string): Promise<string[]> {
  const text = await until(`a call of ${path}`, () => readFile(`${path}.env`, 'utf8').catch(() => undefined));
  return named(`environment of ${subject}`, text.match(/^(?!PWD|OLDPWD|SHLVL)[A-Z]\w+(?==)/gm) ?? []);
}

async function ocfNames(): Promise<string[]> {
  const fixture = makeFixture();
  onTestFinished(() => fixture.clear());
  const provider = fixture.path('ocf/resource.d/heartbeat');
  await mkdir(provider, { recursive: true });
  await writeRecorder(`${provider}/Recorder`);
  await createOcfAgent(fixture.path('ocf')).monitor(
    fixture.operation({ attributes: { agent: 'Recorder', parameter: '1' } }),
    10,
  );
  return variablesOf('<ocf>', `${provider}/Recorder`);
}

async function observedNames(): Promise<string[]> {
  const cluster = await createCluster();
  const at = (name: string): string => `${cluster.directory}/${name}`;
  await writeRecorder(at('notify'), '[ -e "$0.json" ] || cat >"$0.json"');
  await writeRecorder(at('process'), '', 'exec sleep 100000');
  await writeRecorder(
    at('script'),
    'on="$0.$PICKET_NODE"',
    'case $1 in start) touch "$on";; stop) rm -f "$on";; *) [ -e "$on" ] || exit 3;; esac',
  );
  await cluster.configure({
    // The simulations take less CPU time with fewer heartbeats.
    heartbeat: TOLERANT.replace('200ms', '2s'),
    rm: `<service name="a"><script name="a" file="${at('script')}"/></service>
      <service name="b"><process name="b" command="exec ${at('process')}"/></service>`,
    spoil: [['</cluster>', `<notify program="${at('notify')}" events="service.disabled"/></cluster>`]],
  });
  const xml = await readFile(cluster.config, 'utf8');
  await writeFile(
    at('next.xml'),
    xml.replace('config_version="1"', 'config_version="2"').replace('"exec ', '"exec  '),
  );
  await writeFile(at('failing.xml'), xml.replace(at('script'), '/bin/false'));
  await writeFile(at('invalid.xml'), xml.replace('deadtime', 'deadtme'));
  const offline = await commandNames(cluster, WITHOUT_DAEMON);
  const steps = [{ command: ['ip', 'link'], condition: { kind: 'repaired', what: 'it works' } }] as const;
  const conditions = [worded('legacy.wait', 'a wait', { since: 0, steps }), ...(wounded().conditions ?? [])];
  const sample = await serve({ cluster: memoryCluster({ ...wounded(), ...reporting(...conditions) }) });
  await cluster.startPair();
  return [
    ...offline,
    ...(await commandNames(cluster, WITH_SAMPLE, sample.socketPath)),
    ...(await ocfNames()),
    ...(await commandNames(cluster, WITH_DAEMON)),
    ...(await variablesOf('<script>', at('script'))),
    ...(await variablesOf('<process>', at('process'))),
    ...(await variablesOf('<notify>', at('notify'))),
    ...fieldsOf('notification', JSON.parse(await readFile(at('notify.json'), 'utf8')), 1),
  ];
}

test('the output contains every name that has been released', async () => {
  const current = new Set([...declaredNames(), ...(await observedNames())]);
  const pinned = parseNames(await readFile(PINNED, 'utf8'));
  if (process.env['PICKET_PIN_NAMES'] !== undefined)
    await writeFile(PINNED, formatNames([...pinned, ...current]));
  expect(pinned).not.toEqual([]);
  expect(pinned.filter((name) => !current.has(name))).toEqual([]);
});
