/** picket-reporter with a bug in every part. Creating the file RUN/bug-PART with the name of a bug triggers it once. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { BUILD } from '#src/apps/daemon/reporter/protocol.ts';
import { PART_NAMES } from '#src/cluster/reporter/contract.ts';
import type { PartContext } from '#src/reporting/part.ts';
import { REGISTRY } from '#src/reporting/registry.ts';

const leaked: unknown[] = [];

const BUGS: Record<string, (context: PartContext) => unknown> = {
  exception() {
    throw new TypeError('planted');
  },
  async rejection({ ports }) {
    await ports.files.list('/');
    throw new TypeError('planted');
  },
  loop() {
    // The wait leaves the CPU to the other tests.
    for (;;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
  },
  leak: () => setInterval(() => leaked.push(new Array(8_000_000).fill(0.5))),
  buffers: () => setInterval(() => leaked.push(Buffer.alloc(64_000_000, 1))),
  flood: ({ core }) => setInterval(() => Array.from({ length: 500 }, () => core.peerKeys())),
  record: ({ write }) => write(new Map([['node:2', null]])),
  call: ({ rpc }) => rpc().forward('fence', { node: 'n2' } as never),
};

for (const name of PART_NAMES) {
  const create = REGISTRY[name];
  const file = `${process.argv.at(-1)}/bug-${name}`;
  Object.assign(REGISTRY, {
    [name](context: PartContext) {
      const timer = setInterval(() => {
        if (!existsSync(file)) return;
        const bug = readFileSync(file, 'utf8');
        if (bug === '') return;
        clearInterval(timer);
        rmSync(file);
        BUGS[bug]?.(context);
      }, 100);
      return create(context);
    },
  });
}

process.argv[2] = BUILD;
await import('#src/apps/daemon/picket-reporter.ts');
