/** A real Prometheus with examples/monitoring scrapes real daemons. The alerts and dashboard queries must work. */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '#test/lab/until.ts';
import { obtainPrometheus, prometheusMissing } from '#test/monitoring/prometheus.ts';
import { createCluster, type TestCluster } from './harness.ts';

const PORT = 9750;
const DASHBOARD = JSON.parse(readFileSync('examples/monitoring/picket-dashboard.json', 'utf8')) as {
  readonly panels: readonly {
    readonly title: string;
    readonly targets: readonly { readonly expr: string }[];
  }[];
};

interface Prometheus {
  /** Resolves with the labels and value of each sample. */
  query(text: string): Promise<readonly string[]>;
  /** Resolves with the console page that Prometheus serves. */
  dashboard(): Promise<string>;
}

/** Starts Prometheus with the example rules. It scrapes twice a second. */
async function startPrometheus({ directory, address }: TestCluster): Promise<Prometheus> {
  const config = {
    global: { scrape_interval: '500ms', evaluation_interval: '500ms' },
    rule_files: [resolve('examples/monitoring/picket.rules.yml')],
    scrape_configs: [
      {
        job_name: 'picket',
        static_configs: [{ targets: ['n1', 'n2'].map((node) => `${address(node)}:${PORT}`) }],
      },
    ],
  };
  // JSON is YAML.
  await writeFile(`${directory}/prometheus.yml`, JSON.stringify(config));
  const own = `${address('n9')}:9090`;
  const child = spawn(
    `${await obtainPrometheus()}/prometheus`,
    [
      ...[`--config.file=${directory}/prometheus.yml`, `--storage.tsdb.path=${directory}/tsdb`],
      ...[`--web.listen-address=${own}`, `--web.console.templates=${resolve('examples/monitoring')}`],
    ],
    { stdio: 'ignore' },
  );
  const ended = new Promise((done) => child.on('close', done));
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await ended;
  });
  return {
    dashboard: async () => (await fetch(`http://${own}/consoles/picket.tmpl`)).text(),
    async query(text) {
      const url = `http://${own}/api/v1/query?query=${encodeURIComponent(text)}`;
      const answer = await fetch(url).catch(() => undefined);
      if (answer?.status === 400) throw new Error(await answer.text());
      if (answer?.ok !== true) return [];
      const { data } = (await answer.json()) as {
        readonly data: {
          readonly result: readonly { readonly metric: object; readonly value: readonly [number, string] }[];
        };
      };
      return data.result.map(({ metric, value }) => `${Object.values(metric).join(' ')} ${value[1]}`);
    },
  };
}

test('Prometheus scrapes both nodes and alerts when one dies', async ({ skip }) => {
  const missing = await prometheusMissing();
  skip(missing !== undefined, missing);
  const cluster = await createCluster();
  const metrics = (node: string) => ({ env: { PICKET_METRICS: `${cluster.address(node)}:${PORT}` } });
  await Promise.all(['n1', 'n2'].map((node) => cluster.start(node, metrics(node))));
  const { query, dashboard } = await startPrometheus(cluster);
  const becomes = (text: string, wanted: readonly string[]): Promise<true> =>
    until(
      `${text} is ${wanted.join(', ')}`,
      async () => (String((await query(text)).toSorted()) === String(wanted) ? true : undefined),
      60_000,
      async () => `but ${String(await query(text))}`,
      200,
    );
  await becomes('min by (service) (picket_service_state{state="started"})', ['service:a 1', 'service:b 1']);
  const alerts = 'count by (alertname, node) (ALERTS{alertname="PicketNodeDown"})';
  expect(await query(alerts)).toEqual([]);

  await cluster.cutPower('n2');
  await becomes(alerts, ['PicketNodeDown n2 1']);
  await becomes('sum by (node) (picket_service_owner == 1)', ['n1 2']);
  await becomes('count by (node) (picket_last_failover_seconds)', ['n2 4']);

  async function emptyPanels(): Promise<readonly string[]> {
    const empty: string[] = [];
    for (const { title, targets } of DASHBOARD.panels) {
      for (const { expr } of targets) {
        const text = expr.replaceAll('$cluster', '.*').replaceAll('$__rate_interval', '1m');
        if ((await query(text)).length === 0) empty.push(title);
      }
    }
    return empty;
  }
  // After a scrape has timed out, the node's series are missing until the next one.
  await expect.poll(emptyPanels).toEqual(['Services not running']);

  const shown = async (): Promise<string> => (await dashboard()).replaceAll(/(<[^>]*>|\s)+/g, ' ');
  await expect.poll(shown).toMatch(/Alerts .*PicketNodeDown n2 .*Nodes n1 member n2 /);
  await expect.poll(shown).toMatch(/Services started n1 2 Services not running none Last failover n2 delay /);
});

test('the daemon starts with an invalid metrics address and shows a warning', async () => {
  const cluster = await createCluster();
  const daemon = await cluster.start('n1', { env: { PICKET_METRICS: 'yes' } });
  await daemon.statusWhere('the warning', ({ warnings }) =>
    warnings.some((text) => text.startsWith('cannot serve metrics at "yes". ')),
  );
});
