/**
 * `npm run lab DESIGN`: runs a guest on two virtual hosts for manual experiments. Prints the duration of each step, offers a
 * shell on each host, and removes everything at the end.
 */
import { createInterface } from 'node:readline/promises';
import { installPackages } from '#test/runner/packages.ts';
import { createBareHosts } from './bare-hosts.ts';
import { DESIGNS, type DesignName } from './designs.ts';
import { createDrbdGuest } from './drbd-guest.ts';
import { HOST_PACKAGES } from './image/packages.ts';
import type { VmLab } from './lab.ts';
import { createVirtualPair, type Setup as PairSetup } from './virtual-pair.ts';

type Setup = PairSetup | 'stock';

/** The arguments of `npm run test:lab` for a test on each kind of hosts that tests can reuse. */
const SAMPLE_TESTS: Readonly<Record<Setup, string>> = {
  pair: "reference-pair -t 'row 4:'",
  witness: 'witness-crash',
  stock: "vm/stock -t 'step [1-4]:'",
};

async function create(design: DesignName | Setup, step: (what: string) => void): Promise<VmLab> {
  if (design === 'stock') return createBareHosts({ stock: true, recommended: true });
  return (await (isSetup(design) ? createVirtualPair(design, step) : createDrbdGuest(design, step))).lab;
}

async function show(design: DesignName | Setup): Promise<void> {
  const began = performance.now();
  let last = began;
  const step = (what: string): void => {
    const now = performance.now();
    console.log(`${((now - last) / 1_000).toFixed(1).padStart(7)} s  ${what}`);
    last = now;
  };
  console.log(
    'Creating two virtual hosts. QEMU emulates them, so everything is about ten times slower than on real hosts.',
  );
  const lab = await create(design, step);
  const over = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, () => over.abort());
  try {
    console.log(
      isSetup(design)
        ? `\nTo run a test: PICKET_LAB_PAIR=${lab.directory} npm run test:lab -- ${SAMPLE_TESTS[design]}`
        : '\nThe guest web0 runs on n1.',
    );
    console.log('A shell on each host, from another terminal of this machine (as root):\n');
    for (const node of lab.nodes) console.log(`  ${node}:  ${lab.shell(node)}\n`);
    console.log('To try: picket status; picket migrate web0 n2; drbdadm status; picket fence n1 (from n2).');
    const terminal = createInterface({ input: process.stdin, output: process.stdout });
    await terminal
      .question('\nPress Enter to stop and remove everything. ', { signal: over.signal })
      .catch(() => '');
    terminal.close();
  } finally {
    await lab.destroy();
  }
}

function isDesign(word: string): word is DesignName {
  return Object.hasOwn(DESIGNS, word);
}

function isSetup(word: string): word is Setup {
  return Object.hasOwn(SAMPLE_TESTS, word);
}

const [name = '', ...more] = process.argv.slice(2);
if (!(isDesign(name) || isSetup(name)) || more.length > 0) {
  console.error(`usage: npm run lab ${Object.keys({ ...DESIGNS, ...SAMPLE_TESTS }).join('|')}`);
  process.exitCode = 2;
} else if (process.getuid?.() !== 0) {
  console.error('npm run lab requires root to create network namespaces and virtual machines');
  process.exitCode = 1;
} else {
  installPackages(HOST_PACKAGES);
  await show(name);
}
