/** A context for testing one part on node n1 with vitest's fake timers. Each name is a guest on its own DRBD resource. */
import type { Command } from '#src/base/ports.ts';
import { NO_LOG } from '#src/base/ports.ts';
import type { PartContext } from '#src/reporting/part.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { entry } from '#test/resources/service-samples.ts';

/** `run` returns the output of a command, or an Error for a command that fails. */
export function fakeContext(names: readonly string[], run: (line: string) => string | Error) {
  const texts = new Map<string, string>();
  const ledger = new Map<string, { value: unknown }>();
  const memos = new Map<string, unknown>();
  const state = { mayAct: true, operations: [] as unknown[], leavers: [], configDigest: 'a' };
  const config = {
    verifyInterval: undefined as number | undefined,
    nodes: [1, 2].map((id) => ({ id, name: `n${id}`, addresses: [] })),
    services: names.map((name) => ({
      id: `service:${name}`,
      resources: ['drbd', 'vm'].map((type) => ({ type, name, attributes: {}, children: [] })),
    })),
  };
  const clock = {
    now: () => Date.now(),
    wall: () => Date.now(),
    after(delay: number, work: () => void) {
      const timer = setTimeout(work, delay);
      return () => clearTimeout(timer);
    },
  };
  const files = {
    read: async (path: string) => Buffer.from(texts.get(path) ?? ''),
    writeDurably: async (path: string, data: Uint8Array) =>
      void texts.set(path, Buffer.from(data).toString()),
    list: async (path: string) =>
      [...texts.keys()]
        .filter((key) => key.startsWith(`${path}/`))
        .map((key) => key.slice(path.length).split('/')[1]),
  };
  const commands = {
    async run({ file, args }: Command) {
      const result = run([file, ...args].join(' '));
      return result instanceof Error
        ? { kind: 'exited', code: 1, stdout: '', stderr: result.message }
        : { kind: 'exited', code: 0, stdout: result, stderr: '' };
    },
  };
  const setState = (name: string, to: ServiceEntry['state']) =>
    ledger.set(`service:${name}`, { value: entry(to, { owner: 1 }) });
  for (const name of names) setState(name, 'started');
  const context = {
    self: 1,
    boot: 'b',
    hasLibvirt: true,
    verifyPath: '/verify.json',
    log: NO_LOG,
    state,
    clock,
    ports: { clock, files, commands },
    config: () => config,
    ledger: () => ledger,
    nodeName: (id: number) => `n${id}`,
    use: () => undefined,
    memo: (key: string) => ({ get: () => memos.get(key), set: (value: unknown) => memos.set(key, value) }),
  } as unknown as PartContext;
  return { context, texts, ledger, state, config, setState };
}
