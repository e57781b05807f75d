/** Verifies the contents of the archive that `picket report` creates on a real pair, using the system's tar. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { runCli } from '#test/cli/run-cli.ts';
import { pretendedTools } from '#test/report/pretended-tools.ts';
import { expectNoSecret, HARMLESS, KNOWN, LOG, xml } from '#test/report/secrets.ts';
import { createCluster, type TestCluster } from './harness.ts';

/** Installs fake tools that all leak secrets. `cat` is unchanged because other programs need it. */
function carelessTools(directory: string, log = LOG): string {
  writeFileSync(`${directory}/leak`, log);
  const script = `[ "$0" = "\${0%/cat}" ] || exec /bin/cat "$@"\n/bin/cat ${directory}/leak`;
  return pretendedTools(`${directory}/tools`, script);
}

function unpack(archive: string, into: string): { readonly top: string; readonly names: readonly string[] } {
  mkdirSync(into);
  execFileSync('tar', ['-xzf', archive, '-C', into]);
  const [top = ''] = readdirSync(into);
  const names = readdirSync(`${into}/${top}`, { recursive: true, encoding: 'utf8' });
  return { top: `${into}/${top}`, names: names.toSorted() };
}

async function startWithSecrets(): Promise<{ readonly cluster: TestCluster; readonly path: string }> {
  const secrets = KNOWN.map((secret, index) => `passwd${index}="${xml(secret)}"`).join(' ');
  // A dollar sign is special in a replacement string.
  const device = `<fencedevice ${secrets} name="f-n1"`.replaceAll('$', '$$$$');
  const cluster = await createCluster({
    spoil: [['<fencedevice name="f-n1"', device]],
  });
  return { cluster, path: carelessTools(cluster.directory) };
}

test('the archive covers both nodes, contains no secrets, and shows the command for an offline node', async () => {
  const { cluster, path } = await startWithSecrets();
  const [, n2] = await cluster.startPair({ env: { PATH: path } });
  const report = (output: string) =>
    runCli('picket', ['report', '-o', output], {
      socket: cluster.socket('n1'),
      env: { PATH: path },
      deadline: 120_000,
    });
  const first = `${cluster.directory}/first.tar.gz`;
  const ran = await report(first);
  expect(ran).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/first\.tar\.gz \(\d+ KiB\): n1, n2\n$/),
  });
  expect(statSync(first).mode & 0o777).toBe(0o600);
  const { top, names } = unpack(first, `${cluster.directory}/unpacked`);
  const texts = names.filter((name) => statSync(`${top}/${name}`).isFile());
  for (const name of texts) expectNoSecret(readFileSync(`${top}/${name}`, 'utf8'));
  for (const node of ['n1', 'n2']) {
    for (const name of ['events.jsonl', 'ledger.txt', 'cluster.xml', 'status.json', 'journal/picket.log'])
      expect(texts).toContain(`${node}/${name}`);
    expect(readFileSync(`${top}/${node}/journal/kernel.log`, 'utf8')).toContain(HARMLESS);
    expect(JSON.parse(readFileSync(`${top}/${node}/status.json`, 'utf8'))).toMatchObject({ node });
  }
  expect(readFileSync(`${top}/timeline.txt`, 'utf8')).toMatch(/\[n1 n2\] {2}service:a/);

  expect(await report(first)).toMatchObject({ code: 1, stderr: expect.stringContaining('already exists') });
  n2.signal('SIGKILL');
  await n2.ended;
  const second = await report(`${cluster.directory}/second.tar.gz`);
  expect(second).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/no data from n2: .*picket report --local/),
  });
  const { top: half } = unpack(`${cluster.directory}/second.tar.gz`, `${cluster.directory}/half`);
  expect(readFileSync(`${half}/README.txt`, 'utf8')).toMatch(
    /n2 {2}MISSING: .*\n\n.*requires no daemon:\n {2}picket report --local/,
  );
  expect(readdirSync(cluster.directory).filter((name) => name.startsWith('.'))).toEqual([]);
});

test('the secrets of alert targets that fail appear in no archive, log, status or error', async () => {
  const server = createServer((request, response) => {
    if (request.url?.includes('reset')) request.socket.destroy();
    else
      response.writeHead(302, { location: request.url }).end(JSON.stringify([request.url, request.headers]));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const urls = [
    `http://${host}/services/T0/planted-1`,
    `http://${host}/reset/planted-2?key=planted-3&x=planted-4`,
    `https://${host}/planted-5`,
    `http://${host}/ping/planted-6`,
  ];
  const [slack, json, ntfy, ping] = urls.map(xml);
  const targets = `<alert url="${slack}" format="slack"/><alert url="${json}" format="json"/>
    <alert url="${ntfy}" format="ntfy" token="tk_planted-7"/><alert ping="${ping}"/>`;
  const cluster = await createCluster({ spoil: [['</cluster>', `${targets}</cluster>`]] });
  const leaks = [...urls, ...urls.map(encodeURIComponent), 'tk_planted-7'];
  const env = { PATH: carelessTools(cluster.directory, leaks.map((leak) => `tried ${leak}\n`).join('')) };
  const daemons = await cluster.startPair({ env }, { env });
  async function picket(...args: string[]): Promise<string> {
    const options = { socket: cluster.socket('n1'), env, deadline: 120_000 };
    const { stdout, stderr } = await runCli('picket', args, options);
    return stdout + stderr;
  }
  await daemons[0].statusWhere('the failed ping', ({ warnings }) => warnings.join().includes('status 302'));

  const invalid = `${cluster.directory}/invalid.xml`;
  const text = readFileSync(cluster.config, 'utf8');
  writeFileSync(
    invalid,
    text.replace('"slack"', '"sms"').replace('https:', 'ftp:').replace('ping=', 'pong='),
  );
  const archive = `${cluster.directory}/report.tar.gz`;
  const shown = await Promise.all([
    picket('notify', 'test'),
    picket('config', 'push', invalid),
    picket('check', invalid),
    picket('notify', 'list', '--json'),
    picket('status', '--json'),
    picket('doctor', '--json'),
  ]);
  expect(shown[0].match(/FAILED/g)).toHaveLength(8);
  expect(shown[1]).toContain('cluster.xml has errors');
  await picket('report', '-o', archive);
  const { top, names } = unpack(archive, `${cluster.directory}/unpacked`);
  const files = names.map((name) => `${top}/${name}`).filter((path) => statSync(path).isFile());
  for (const node of ['n1', 'n2']) {
    expect(readFileSync(`${top}/${node}/cluster.xml`, 'utf8')).toContain(
      `<alert ping="http://${host}/***"/>`,
    );
    expect(readFileSync(`${top}/${node}/journal/picket.log`, 'utf8')).toContain(`tried http://${host}/***`);
  }
  const all = [...shown, ...daemons.map((one) => one.stdout()), ...files.map((path) => readFileSync(path))];
  expect(all.join('\n').match(/.{0,80}planted.*/g)).toBeNull();
});
