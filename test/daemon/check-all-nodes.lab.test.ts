/** `picket check --all-nodes` with real daemons. Each checks its own host, and an unchecked host is not an error. */
import { readFile, rename, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { runCli } from '#test/cli/run-cli.ts';
import { createCluster, type Daemon, type TestCluster } from './harness.ts';

const DOMAIN = (node: string): string =>
  `<failoverdomain name="${node}" restricted="1"><failoverdomainnode name="${node}"/></failoverdomain>`;
const SERVICE = (node: string): string =>
  `<service name="${node}" domain="${node}" autostart="0"><script name="${node}" file="/opt/only-${node}"/></service>`;
const RM = `<failoverdomains>${DOMAIN('n1')}${DOMAIN('n2')}</failoverdomains>${SERVICE('n1')}
    ${SERVICE('n2')}<service name="p" autostart="0"><process name="p" command="/opt/shop --token=S3cretToken"/></service>`;

async function check(cluster: TestCluster, { node }: Daemon, ...options: readonly string[]) {
  const ran = await runCli('picket', ['check', '--all-nodes', ...options, `${cluster.directory}/next.xml`], {
    socket: cluster.socket(node),
  });
  expect(`${ran.stdout}${ran.stderr}`).not.toContain('S3cretToken');
  return ran;
}

/** Writes next.xml in the directory of the daemons' cluster.xml. */
async function writeNext(cluster: TestCluster): Promise<void> {
  const before = await readFile(cluster.config);
  await cluster.configure({ version: 2, rm: RM });
  await rename(cluster.config, `${cluster.directory}/next.xml`);
  await writeFile(cluster.config, before);
}

async function fileOf({ directory }: TestCluster, text: string): Promise<string> {
  await writeFile(`${directory}/pushed.xml`, text);
  return `${directory}/pushed.xml`;
}

test('lists the findings under the name of each node, and reports a node that is offline', async () => {
  const cluster = await createCluster();
  const [n1, n2] = await cluster.startPair();
  await writeNext(cluster);
  const path = `${cluster.directory}/next.xml`;
  const found = await check(cluster, n1);
  expect(found).toMatchObject({ code: 0, stdout: expect.stringContaining(`${path}: `) });
  const lines = found.stderr.split('\n').filter((line) => line !== '' && !line.includes('fencedevice'));
  expect(lines.slice(lines.indexOf('n2:') + 1)).toEqual([
    expect.stringMatching(
      /^ {2}\/.*next\.xml:\d+:\d+: warning: script "n2": program \/opt\/only-n2 does not exist \(install it on this host/,
    ),
    expect.stringMatching(
      /^ {2}\/.*next\.xml:\d+:\d+: warning: process "p": program \/opt\/shop does not exist \(install it on this host/,
    ),
    expect.stringMatching(
      /^ {2}\/.*cluster\.xml:1:1: warning: it contains passwords and .*: chmod 600 \/.*cluster\.xml$/,
    ),
  ]);
  const { nodes, ok } = JSON.parse((await check(cluster, n2, '--json')).stdout);
  expect({ ok, nodes }).toMatchObject({
    ok: true,
    nodes: [{ node: 'n1', reason: null, problems: expect.any(Array) }],
  });
  expect((await n1.status()).configVersion).toBe(1);

  // A push reports the same findings, but only for new items, regardless of which node receives it.
  for (const [version, daemon] of [
    [2, n1],
    [3, n2],
  ] as const) {
    const text = (await readFile(path, 'utf8')).replace(
      /config_version="\d+"/,
      `config_version="${version}"`,
    );
    const pushed = await runCli('picket', ['config', 'push', '-q', await fileOf(cluster, text)], {
      socket: cluster.socket(daemon.node),
    });
    const reported = [...pushed.stderr.matchAll(/^(n\d.*?): .*program (\S+) does not exist/gm)].map(
      ([, ...about]) => about,
    );
    const news = [
      ['n1', '/opt/only-n1'],
      ['n1, n2', '/opt/shop'],
      ['n2', '/opt/only-n2'],
    ];
    expect({ code: pushed.code, reported }).toEqual({ code: 0, reported: version === 2 ? news : [] });
  }

  n2.signal('SIGKILL');
  await n1.event('node.lost', { node: 'n2' });
  const alone = await check(cluster, n1);
  expect(alone).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/^n2: not checked: it is not a member/m),
  });
});
