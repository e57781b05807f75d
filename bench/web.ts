/** bench:web measures how quickly the table of services responds in a browser. */
import { createControlClient } from '#src/api/client.ts';
import { prepareCluster } from '#src/apps/cli/demo/cluster.ts';
import { createClock } from '#src/host/clock.ts';
import { createRandom } from '#src/host/random.ts';
import { until } from '#test/lab/until.ts';
import { launchBrowser, serveWeb } from '#test/vm/browser/web.ts';
import { options } from './lib/args.ts';
import { report, spread } from './lib/stats.ts';

const HELP = `Usage: npm run bench:web -- [--services N] [--runs R]

Run two real daemons with N services (300), and open the table of services in Chromium. Report the time from each action
until the next frame has been painted, in ms, over R runs (20).`;

const { numbers } = options(HELP, { services: 300, runs: 20 });
const services = Array.from(
  { length: numbers.services },
  (_, index) =>
    `<service name="s${index}" autostart="0"><process name="p${index}" command="sleep 100000"/></service>`,
);

const type = (text: string): string =>
  `const field = document.querySelector('input[type=search]'); field.value = '${text}'; field.dispatchEvent(new Event('input'))`;
const ACTIONS = {
  search: type('s1'),
  'clear the search': type(''),
  sort: "document.querySelector('.column-name button').click()",
  'select all': "document.querySelector('thead input').click()",
};

const cleanUps: (() => void | Promise<void>)[] = [];
try {
  const timing = { keepalive: '1s', warntime: '5s', deadtime: '20s', initdead: '60s' };
  const cluster = await prepareCluster(
    {
      name: 'web',
      nodes: ['n1', 'n2'],
      timing,
      fenceDaemon: '',
      rm: () => `<rm>${services.join('\n')}</rm>`,
    },
    { clock: createClock(), random: createRandom() },
  );
  cleanUps.push(cluster.end);
  for (const node of cluster.nodes) node.start();
  const socket = cluster.nodes[0]?.socket ?? '';
  const client = createControlClient(socket);
  await until(
    'a view',
    async () => (await client.status().catch(() => undefined))?.view ?? undefined,
    120_000,
  );
  const browser = await launchBrowser();
  cleanUps.push(() => browser.close());
  const { page, open } = await serveWeb(browser, socket, (cleanUp) => cleanUps.push(cleanUp))('command');
  await open('/services');
  const times = new Map(Object.keys(ACTIONS).map((name) => [name, [] as number[]]));
  for (let run = 0; run < numbers.runs; run++)
    for (const [name, script] of Object.entries(ACTIONS)) {
      const measured = `new Promise((done) => { const begin = performance.now(); ${script};
        requestAnimationFrame(() => setTimeout(() => done(performance.now() - begin))); })`;
      times.get(name)?.push(await page.evaluate<number>(measured));
    }
  report({
    services: numbers.services,
    ...Object.fromEntries([...times].map(([name, all]) => [name, spread(all)])),
  });
} finally {
  for (const cleanUp of cleanUps.toReversed()) await cleanUp();
}
