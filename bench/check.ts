/** bench:check measures `picket check` on a large cluster.xml, including process start-up. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clusterXml } from '#src/apps/cli/demo/cluster-xml.ts';
import { generateKey } from '#src/config/new-key.ts';
import { createRandom } from '#src/host/random.ts';
import { run } from '#test/lab/run.ts';
import { options } from './lib/args.ts';
import { installed } from './lib/installed.ts';
import { rmXml, SURVIVOR, VICTIM } from './lib/services.ts';
import { progress, report, spread } from './lib/stats.ts';

const HELP = `Usage: npm run bench:check -- [--runs N] [--services K] [--built-in]

Write a cluster.xml with K services (1000) and time \`picket check\` on it, from exec to exit. All times are in ms.
The file uses fence_ipmilan, which the check runs twice. With --built-in it uses fence_ipmi, which starts no process.`;

const { numbers, flags } = options(HELP, { runs: 5, services: 1_000 }, ['built-in']);
const agent = flags['built-in'] ? 'fence_ipmi' : 'fence_ipmilan';
const CLI = `${await installed()}/bin/picket`;
const directory = mkdtempSync(join(tmpdir(), 'picket-bench-check-'));
try {
  const key = join(directory, 'authkey');
  writeFileSync(key, generateKey(createRandom()), { mode: 0o600 });
  const xml = clusterXml({
    name: 'bench',
    version: 1,
    keyFile: key,
    port: 694,
    timing: { keepalive: '1s', warntime: '3s', deadtime: '10s', initdead: '20s' },
    fenceDaemon: '<fence_daemon/>',
    rm: rmXml(directory, numbers.services, false),
    nodes: [SURVIVOR, VICTIM].map((name, index) => ({
      name,
      ips: [`10.20.0.${index + 1}`, `10.10.0.${index + 1}`],
      fence: {
        agent,
        ip: `10.20.51.${index + 1}`,
        username: 'admin',
        passwd: 'bench',
        lanplus: '1',
      },
    })),
  });
  const file = join(directory, 'cluster.xml');
  writeFileSync(file, xml);
  const times: number[] = [];
  for (let index = 0; index < numbers.runs; index++) {
    const begin = performance.now();
    const { code, stdout, stderr } = await run([CLI, 'check', file]);
    if (code !== 0) throw new Error(`picket check: exit code ${code}\n${stdout}${stderr}`);
    times.push(performance.now() - begin);
    progress(`run ${index + 1}: ${times.at(-1)?.toFixed(1)}`);
  }
  report({
    bench: 'check',
    runs: numbers.runs,
    services: numbers.services,
    agent,
    bytes: xml.length,
    checkMs: spread(times),
  });
} finally {
  rmSync(directory, { recursive: true, force: true });
}
