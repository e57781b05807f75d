/** Runs a storage command against the model in virtual time, and injects faults. */
import { setImmediate } from 'node:timers/promises';
import { createNode, fail } from '#src/admin/storage/node.ts';
import { execute } from '#src/admin/storage/plan.ts';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import { type Clock, HostError } from '#src/base/ports.ts';
import type { RemoteHost } from '#src/base/remote-port.ts';
import { createRandom } from '#src/host/random.ts';
import { configOf, createClient } from './daemon.ts';
import { DRBD_CHANGES, DRBD_QUERIES } from './drbd.ts';
import { LIBVIRT_CHANGES, LIBVIRT_QUERIES } from './libvirt.ts';
import { LVM_CHANGES, LVM_QUERIES } from './lvm.ts';
import { parseCall, Refusal } from './program.ts';
import { kernelFile, replicate } from './replication.ts';
import { filesFor, type Host, putFile, type World } from './state.ts';
import { SYSTEM_CHANGES, SYSTEM_QUERIES } from './system.ts';

const CHANGES = { ...LVM_CHANGES, ...DRBD_CHANGES, ...LIBVIRT_CHANGES, ...SYSTEM_CHANGES };
const PROGRAMS = new Map(
  Object.entries({ ...CHANGES, ...LVM_QUERIES, ...DRBD_QUERIES, ...LIBVIRT_QUERIES, ...SYSTEM_QUERIES }),
);

export interface Faults {
  /** Every call fails after this many changes. */
  readonly crashAfter?: number;
  /** Every call fails while this is set. */
  readonly isDisconnected?: boolean;
  /** Only the change with this index fails. */
  readonly failAt?: number;
  /** A shutdown begins during the first change that matches, and that change never finishes. */
  readonly shutdownDuring?: RegExp;
  /** picketd makes the first change that matches at the same time, so the command's program fails. */
  readonly collision?: RegExp;
  /** This node begins its part of a concurrent step after its peer has finished. */
  readonly slow?: string;
  /** The background copy of a snapshot is running, for as long as it has its permit. */
  readonly isCopying?: boolean;
  /** Called before each change, and whenever time passes. */
  readonly observe?: () => void;
}

export interface Outcome {
  readonly ok: boolean;
  readonly message: string;
  /** The calls that could have changed something, as `NODE: COMMAND`. */
  readonly changes: readonly string[];
  readonly output: readonly string[];
  readonly time?: string;
  readonly destroys?: string | undefined;
  readonly warnings?: readonly string[] | undefined;
}

export async function run(world: World, planner: Planner, faults: Faults = {}): Promise<Outcome> {
  const changes: string[] = [];
  const output: string[] = [];
  // The command would report these errors as ordinary failures, which many tests expect.
  const gaps: unknown[] = [];

  const shutdown = new AbortController();

  async function admit(node: string, change?: string): Promise<void> {
    // A request to picketd is never part of a concurrent step, and virtual time would race ahead while it waits.
    if (change?.startsWith('picket ') === false && node === faults.slow) await setImmediate();
    if (faults.isDisconnected || changes.length === faults.crashAfter) fail('injected crash');
    if (change === undefined) return;
    faults.observe?.();
    if (changes.push(`${node}: ${change}`) - 1 === faults.failAt) fail('injected failure');
    if (faults.shutdownDuring?.test(change) !== true) return;
    void setImmediate().then(() => shutdown.abort(new HostError('ECANCELED', 'injected shutdown')));
    await new Promise(() => {});
  }

  const remote = (host: Host): RemoteHost => ({
    async run([file = '', ...args]) {
      if (file === 'flock' && args[0] === '--wait') {
        await admit(host.name);
        const isHeld =
          faults.isCopying === true && host.files.has(String(args[2]).replace(/lock$/, 'permit'));
        return { code: isHeld ? 1 : 0, stdout: '', stderr: '' };
      }
      if (file === 'flock') {
        // Each command of `withExtentLock` can fail or be interrupted separately.
        for (const line of String(args.at(-1)).replace(' || exit 1', '').split(' && ')) {
          const exit = await remote(host).run(line.split(' '), {});
          if (exit.code !== 0) return exit;
        }
        return { code: 0, stdout: '', stderr: '' };
      }
      const verb = args.find((one) => PROGRAMS.has(`${file} ${one}`));
      const key = verb === undefined ? file : `${file} ${verb}`;
      const text = [file, ...args].join(' ');
      await admit(host.name, key in CHANGES ? text : undefined);
      try {
        const program = PROGRAMS.get(key) ?? fail(`the model does not implement: ${text}`);
        const result = program(
          parseCall(
            world,
            host,
            args.filter((one) => one !== verb),
          ),
        );
        if (key in CHANGES) replicate(world);
        if (faults.collision?.test(text) && changes.filter((one) => one.endsWith(text)).length === 1)
          return { code: 1, stdout: '', stderr: 'injected collision' };
        return { code: 0, stdout: typeof result === 'string' ? result : '', stderr: '' };
      } catch (error) {
        if (error instanceof Refusal) return { code: 1, stdout: '', stderr: error.message };
        gaps.push(error);
        throw error;
      }
    },
    async read(path, offset) {
      await admit(host.name);
      const content = filesFor(world, host, path).get(path)?.content ?? kernelFile(world, host, path);
      return content === undefined ? undefined : Buffer.from(content.slice(offset), 'latin1');
    },
    async write(path, data, mode) {
      await admit(host.name, `write ${path}`);
      putFile(filesFor(world, host, path), path, Buffer.from(data).toString('latin1'), mode);
    },
    async append(path, data) {
      await admit(host.name, `append ${path}`);
      const files = filesFor(world, host, path);
      const { content = '', mode } = files.get(path) ?? {};
      putFile(files, path, content + Buffer.from(data).toString('latin1'), mode);
    },
  });

  let now = 0;
  const clock: Clock = {
    now: () => now,
    wall: () => now,
    after(delay, callback) {
      now += delay;
      if (now > 86_400_000) throw new Error('the command is still waiting after a day');
      faults.observe?.();
      replicate(world, delay);
      queueMicrotask(callback);
      return () => {};
    },
  };
  const config = configOf(world.clusterXml);
  const absent = config.nodes.filter(({ name }) => name === world.away);
  const nodes = config.nodes
    .filter((node) => !absent.includes(node))
    .map((node) => createNode(node, remote(world.hosts[node.id - 1] ?? world.hosts[1])));
  const local = nodes[0] ?? fail('there are no nodes');
  const client = createClient(world, (text) => admit(local.name, text));
  const result = await planner({
    config,
    nodes,
    absent,
    local,
    client,
    applyWithRestarts: async (text, why) => void (await client.config.push({ text, name: '', who: '', why })),
    clock,
    random: createRandom(),
    who: 'root',
  })
    .then(async (plan) => {
      await execute(plan, (line) => output.push(line), undefined, shutdown.signal);
      return { ...plan.result(), destroys: plan.destroys, warnings: plan.warnings };
    })
    .catch((error: unknown) => {
      if (!(error instanceof HostError)) throw error;
      return { ok: false, message: error.message };
    });
  if (gaps.length > 0) throw gaps[0];
  return { ...result, changes, output };
}
