/** What reaches the journal, and what never does. The log writes to a real descriptor. */
import { execFileSync, spawnSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, readFileSync, readSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, test } from 'vitest';
import { HostError, type Log } from '#src/base/ports.ts';
import { createLog, logForm } from '#src/host/log.ts';
import { flushLogs } from '#src/host/log-sink.ts';

let directory = '';
let fd = 0;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'picket-log-'));
  fd = openSync(join(directory, 'log'), 'w');
});
afterEach(() => {
  closeSync(fd);
  rmSync(directory, { recursive: true });
});

function written(): string {
  flushLogs();
  return readFileSync(join(directory, 'log'), 'utf8');
}

function lines(): readonly Record<string, unknown>[] {
  return written()
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Record<string, unknown>);
}

function openLog(): Log {
  return createLog({ level: 'info', journal: false, fd });
}

describe('the log', () => {
  it('is one JSON object per line with level, time and message', () => {
    openLog().child({ component: 'fencing' }).info({ node: 'node2' }, 'fence started');
    expect(lines()).toEqual([
      {
        level: 'info',
        time: expect.stringMatching(/^\d{4}-\d\d-\d\dT[\d:.]+Z$/),
        component: 'fencing',
        node: 'node2',
        msg: 'fence started',
      },
    ]);
  });

  it('omits messages below its level', () => {
    const log = openLog();
    log.debug({}, 'quiet');
    log.error({}, 'loud');
    expect(lines().map((line) => line['msg'])).toEqual(['loud']);
  });

  it('never shows a secret: at the top, one and two levels down, in lists, in a child', () => {
    const log = openLog();
    for (const name of ['password', 'passwd', 'passphrase', 'secret', 'key', 'psk', 'token']) {
      log.info({ [name]: 'hunter2', shown: 1 }, 'a');
      log.info({ device: { [name]: 'hunter2' } }, 'b');
      log.info({ fence: { device: { [name]: 'hunter2' } } }, 'c');
      log.info({ devices: [{ [name]: 'hunter2' }] }, 'd');
      log.child({ device: { [name]: 'hunter2' } }).info({}, 'e');
      log
        .child({ [name]: 'hunter2' })
        .child({ more: 1 })
        .info({}, 'f');
    }
    expect(lines().length).toBe(42);
    expect(lines()[0]).toMatchObject({ password: '***', shown: 1 });
    expect(written()).not.toContain('hunter2');
  });

  it('neither modifies nor fails on its arguments', () => {
    const fields = Object.freeze({ device: Object.freeze({ passwd: 'hunter2' }) });
    openLog().info(fields, 'frozen');
    expect(fields.device.passwd).toBe('hunter2');
    expect(written()).not.toContain('hunter2');
  });

  it('logs an error as its message, without a stack trace', () => {
    openLog().warn({ error: new HostError('ENOSPC', 'cannot write x: no space') }, 'failed');
    expect(lines()[0]).toMatchObject({
      error: { name: 'HostError', code: 'ENOSPC', message: 'cannot write x: no space' },
    });
    expect(written()).not.toContain('log.test.ts');
  });

  it('carries journald priorities when it goes to the journal', () => {
    const log = createLog({ level: 'debug', journal: true, fd });
    log.debug({}, 'd');
    log.info({}, 'i');
    log.child({ a: 1 }).warn({}, 'w');
    log.error({}, 'e');
    const prefixes = written()
      .trimEnd()
      .split('\n')
      .map((line) => line.slice(0, 4));
    expect(prefixes).toEqual(['<7>d', '<6>i', '<4>w', '<3>e']);
  });

  it('does not block when its reader hangs, and later reports how many lines were lost', async () => {
    const path = join(directory, 'pipe');
    execFileSync('mkfifo', [path]);
    const { O_RDONLY, O_NONBLOCK, O_WRONLY } = constants;
    const reader = openSync(path, O_RDONLY | O_NONBLOCK);
    const log = createLog({ level: 'info', journal: false, fd: openSync(path, O_WRONLY) });
    const took = (): string => {
      const buffer = Buffer.alloc(1 << 20);
      try {
        return buffer.toString('utf8', 0, readSync(reader, buffer));
      } catch {
        return '';
      }
    };
    log.info({}, 'first');
    expect(took()).toContain('"msg":"first"');

    const long = 'x'.repeat(100_000);
    for (let count = 0; count < 100; count++) log.info({ count }, long);
    const parts: string[] = [];
    while (!parts.slice(-2).join('').includes('log lines were dropped')) {
      parts.push(took());
      await new Promise(setImmediate);
    }
    const text = parts.join('');
    const counts = [...text.matchAll(/"count":(\d+)/g)].map(([, count]) => Number(count));
    const lost = Number(/"lines":(\d+)/.exec(text)?.[1]);
    expect(counts).toEqual(Array.from({ length: 100 - lost }, (_, count) => count));
    expect(lost).toBeGreaterThan(0);
    closeSync(reader);
  });
});

describe('a log that is not a pipe', () => {
  /** Runs the script in a separate process, with `log` writing to the descriptor that the expression returns. */
  function run(descriptor: string, script: string): string {
    const program = `import fs from 'node:fs';
      import { createLog } from '#src/host/log.ts';
      const log = createLog({ level: 'info', journal: false, fd: ${descriptor} });
      ${script}`;
    return spawnSync(process.execPath, ['--input-type=module', '-e', program], {
      stdio: ['ignore', 'pipe', 'ignore', fd],
      encoding: 'utf8',
      timeout: 20_000,
      killSignal: 'SIGKILL',
    }).stdout;
  }

  it('does not block the event loop when a write blocks', () => {
    // A terminal without a reader blocks writes, as a file on a stalled disk does.
    const script = `for (let count = 0; count < 10_000; count++) log.info({ count }, 'x'.repeat(100));
      for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate);
      fs.writeSync(1, 'running');
      process.kill(process.pid, 'SIGKILL');`;
    expect(run("fs.openSync('/dev/ptmx', 'r+')", script)).toBe('running');
  });

  it.each(['process.exit(0)', 'throw new Error()'])('is flushed by %s', (end) => {
    run('3', `log.info({}, 'first'); log.error({}, 'last'); ${end}`);
    expect(lines().map((line) => line['msg'])).toEqual(['first', 'last']);
  });

  it('keeps the order of lines, limits its buffer, and reports how many lines were dropped', () => {
    run('3', "for (let count = 0; count < 100; count++) log.info({ count }, 'x'.repeat(100_000));");
    const all = [...lines()];
    const lost = Number(all.pop()?.['lines']);
    expect(lost).toBeGreaterThan(0);
    expect(all.map((line) => line['count'])).toEqual(Array.from({ length: 100 - lost }, (_, count) => count));
  });
});

test('journal lines are human-readable unless JSON is requested', () => {
  const log = createLog({ level: 'info', ...logForm({ JOURNAL_STREAM: '8:1' }), fd });
  log.info({ event: 'node.lost', node: 'n2', ms: 12 }, 'n2 is lost');
  log.error(
    { password: 'hunter2', error: new HostError('ENOSPC', 'the disk\nis full'), file: 'a.xml' },
    'a.xml is not read',
  );
  createLog({ level: 'info', ...logForm({ JOURNAL_STREAM: '8:1', PICKET_LOG_FORMAT: 'json' }), fd }).warn(
    {},
    'x',
  );
  const [lost, failed, asked = ''] = written().trimEnd().split('\n');
  expect(lost).toBe('<6>n2 is lost [node.lost]');
  expect(failed).toMatch(/^<3>a\.xml is not read \(password: \*\*\*, error: the disk is full\)$/);
  expect(JSON.parse(asked.slice(3))).toMatchObject({ level: 'warn', msg: 'x' });
});
