/** Runs the script that needrestart calls for picket.service, on a model of /proc. test/vm/stock.test.ts uses the real needrestart. */
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ROOT } from '#test/lab/install.ts';
import { run } from '#test/lab/run.ts';

const CURRENT = `7f00-7f01 r-xp 00028000 fe:00 12    /usr/lib/x86_64-linux-gnu/libc.so.6
7f02-7f03 r--p 00000000 fe:00 13    /usr/lib/locale/locale-archive (deleted)
7f04-7f05 r-xs 00000000 00:01 14    /memfd:code (deleted)
`;
const OUTDATED = CURRENT.replace('libc.so.6', 'libc.so.6 (deleted)');
const [DAEMON, CHILD] = [10, 11];

let directory: string;

async function putProcess(pid: number, name: string, maps: string, unit = 'picket'): Promise<void> {
  await mkdir(`${directory}/${pid}`, { recursive: true });
  const files = { maps, comm: `${name}\n`, cgroup: `0::/system.slice/${unit}.service\n` };
  for (const [file, text] of Object.entries(files)) await writeFile(`${directory}/${pid}/${file}`, text);
}

/** A restart keeps the daemon's PID, and ends its child. */
async function needrestart({ isActive = true, isRefused = false } = {}) {
  const script = (await readFile(`${ROOT}/packaging/needrestart/restart.d/picket.service`, 'utf8'))
    .replaceAll('/proc/', './')
    .replace('/run/picket/', './');
  const programs = `systemctl() { ${isActive}; }
    picket() { ${!isRefused} && echo "ran $*" && printf %s '${CURRENT}' >${DAEMON}/maps && rm -rf ${CHILD}; }`;
  const { code, stdout, stderr } = await run(['sh', '-c', `${programs}\n${script}`], { cwd: directory });
  expect(stderr).toBe('');
  return {
    code,
    restarted: stdout.includes('ran restart-daemon'),
    listed: stdout.match(/\S+\[\d+\]/g) ?? [],
  };
}

beforeEach(async () => {
  directory = await mkdtemp(`${tmpdir()}/picket-needrestart-`);
  await putProcess(DAEMON, 'picketd', CURRENT);
  await putProcess(99, 'cron', OUTDATED, 'cron');
});
afterEach(() => rm(directory, { recursive: true }));

test('each library update restarts the daemon once, and the processes that outlive it are listed', async () => {
  await putProcess(20, 'picket-feeder', OUTDATED);
  await putProcess(21, 'nginx', OUTDATED);
  const listed = ['picket-feeder[20]', 'nginx[21]'];
  for (let update = 0; update < 2; update++) {
    await putProcess(DAEMON, 'picketd', OUTDATED);
    expect(await needrestart()).toEqual({ code: 0, restarted: true, listed });
    expect(await needrestart()).toEqual({ code: 0, restarted: false, listed });
  }
});

test('the daemon is not restarted again after an upgrade of Picket', async () => {
  for (const [index, name] of ['feeder', 'keeper', 'reset'].entries())
    await putProcess(20 + index, `picket-${name}`, OUTDATED);
  expect(await needrestart()).toMatchObject({ code: 0, restarted: false });
});

test('an outdated child of a current daemon is replaced', async () => {
  await putProcess(CHILD, 'virsh', OUTDATED);
  expect(await needrestart()).toEqual({ code: 0, restarted: true, listed: [] });
});

test('a restart that is refused, or skipped while the daemon is leaving, is repeated later', async () => {
  await putProcess(DAEMON, 'picketd', OUTDATED);
  expect(await needrestart({ isRefused: true })).toMatchObject({ code: 1, restarted: false });
  expect(await needrestart({ isActive: false })).toMatchObject({ code: 0, restarted: false });
  expect(await needrestart()).toMatchObject({ code: 0, restarted: true });
});
