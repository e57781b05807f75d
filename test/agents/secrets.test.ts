/** No agent leaks a secret, even if every attribute contains one and programs print all of their input. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { type Clock, type Command, type CommandOutcome, HostError, type Log } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import { redactingAgents } from '#src/config/secrets/redacting-agents.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { SILENT } from '#test/host/silent-log.ts';

/** A clock on which every wait ends immediately. */
function hastyClock(): Clock {
  let now = 0;
  return {
    now: () => now,
    wall: () => now,
    after(delay, fn) {
      const timer = setImmediate(() => {
        now += delay;
        fn();
      });
      return () => clearImmediate(timer);
    },
  };
}

/** A program that prints its input. Reasons are truncated, so a different secret comes first on each call. */
function talkative(): (command: Command) => Promise<CommandOutcome> {
  let calls = 0;
  return async ({ args, env, input }) => {
    const variables = Object.entries(env).filter(([, value]) => value.includes('planted'));
    const first = calls++ % Math.max(1, variables.length);
    const rest = Object.fromEntries([...variables.slice(first), ...variables.slice(0, first)]);
    const all = JSON.stringify({ rest, args, input, env });
    // A long reason is redacted before it is cut, so only a short one tests the wrapper.
    const reason = calls % 2 === 1 && variables.length > 0 ? JSON.stringify(variables[first]) : all;
    return { kind: 'exited', code: 1, stdout: all, stderr: `ocf-exit-reason:${reason}` };
  };
}

function operation(type: string, attributes: Readonly<Record<string, string>>, log: Log): Operation {
  const refused = (): Promise<never> => Promise.reject(new HostError('EACCES', JSON.stringify(attributes)));
  return {
    resource: { type, name: 'it', attributes },
    service: 'service:web',
    nodeName: 'node1',
    clusterName: 'lab',
    runDirectory: '/run/picket',
    ports: {
      clock: hastyClock(),
      commands: {
        run: talkative(),
        follow: () => () => {},
        dial: () => ({ send: () => {}, end: () => {} }),
        connect: refused,
        launch: refused,
        alive: () => false,
        groupAlive: () => false,
        signalGroup: () => false,
      },
      files: {
        read: async () => undefined,
        writeDurably: refused,
        reserve: refused,
        writeReserved: refused,
        append: refused,
        rename: refused,
        rotate: refused,
        remove: async () => {},
        list: async () => [],
        makeDirectory: async () => {},
        stat: async () => undefined,
      },
    },
    log,
    timeout: 5_000,
    cancel: new AbortController().signal,
    started: () => {},
  };
}

/** The number of secrets that each type leaks without redaction. */
const seen = new Map<string, number>();

test.each(agents.types)('%s', async (type) => {
  const reports: unknown[] = [];
  const format = (fields: object, ...args: readonly unknown[]): void =>
    void reports.push(Object.values(fields).map(String), args);
  const log: Log = { debug: format, info: format, warn: format, error: format, child: () => log };
  const names = (agents.find(type)?.attributes ?? []).filter((one) => /string|path/.test(one.type));
  const planted = names.map(({ name }, index) => [
    name,
    `/x --password=planted-${index} A_TOKEN=planted-a${index}`,
  ]);
  const ofAgent = {
    agent: 'mysql',
    passwd: 'planted-b',
    replication_pw: 'planted-c',
    options: 'token=planted-d',
  };
  const attributes: Readonly<Record<string, string>> = type === 'ocf' ? ofAgent : Object.fromEntries(planted);
  const find = (registry: typeof agents) => registry.find(type) ?? expect.fail('no agent');
  for (const [agent, hidden] of [
    [find(agents), false],
    [find(redactingAgents(agents, createRedactor())), true],
  ] as const) {
    reports.length = 0;
    const asked = operation(type, attributes, log);
    reports.push(await agent.start(asked), await agent.stop(asked), await agent.monitor(asked, 0));
    reports.push(await agent.monitor({ ...asked, probe: true }, 20), await agent.objection?.(asked));
    if (agent.migration !== undefined) {
      const target = { nodeName: 'node2', addresses: ['10.0.0.2'] };
      reports.push(
        await agent.migration.prepare(asked),
        await agent.migration.migrate(asked, target, format),
      );
    }
    const found = JSON.stringify(reports).match(/.{0,60}planted/g) ?? [];
    if (hidden) expect(found).toEqual([]);
    else seen.set(type, found.length);
  }
});

test('without redaction, agents do leak secrets', () => {
  const silent = [...seen].filter(([, found]) => found === 0).map(([type]) => type);
  expect(silent).toEqual([]);
});

test('secrets are redacted even if an agent throws', async () => {
  const agent = agents.find('ocf') ?? expect.fail('no agent');
  const start = () => Promise.reject(new HostError('EIO', 'cannot read planted-b'));
  const broken = { types: ['ocf'], find: () => ({ ...agent, start }) };
  const asked = operation('ocf', { passwd: 'planted-b' }, SILENT);
  const args = redactingAgents(broken, createRedactor()).find('ocf')?.start(asked);
  await expect(args).rejects.toThrow(/^cannot read \*\*\*$/);
});
