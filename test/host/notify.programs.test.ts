/** Notifications to systemd, with the real systemd-notify and a real Unix datagram socket. */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Commands, Log, Notify } from '#src/base/ports.ts';
import { createCommands } from '#src/host/commands.ts';
import { createNotify } from '#src/host/notify.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { until } from '#test/host/until.ts';

/** Prints each datagram as one line of JSON: the assignments and the pid of the sender. */
const RECEIVER = `
import json, socket, struct, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
s.bind(sys.argv[1])
while True:
    data, creds, _, _ = s.recvmsg(4096, 256)
    pid = struct.unpack('iii', creds[0][2])[0]
    print(json.dumps([data.decode(), pid]), flush=True)
`;

let directory = '';
let socket = '';
let receiver: ChildProcess;
let heard = '';

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'picket-notify-'));
  socket = join(directory, 'socket');
  heard = '';
  receiver = spawn('python3', ['-c', RECEIVER, socket], { stdio: ['ignore', 'pipe', 'inherit'] });
  receiver.stdout?.on('data', (piece: Buffer) => {
    heard += piece.toString();
  });
  await until('the receiver listens', () => existsSync(socket));
});
afterEach(() => {
  receiver.kill('SIGKILL');
  rmSync(directory, { recursive: true });
});

const warnings: string[] = [];
const log: Log = { ...SILENT, warn: (_, message) => warnings.push(message), child: () => log };

function open(env: Record<string, string>, commands: Commands = createCommands()): Notify {
  return createNotify({ env, pid: process.pid, commands, log });
}

function messages(): readonly (readonly [string, number])[] {
  return heard
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as [string, number])
    .map(([text, pid]) => [text.trim().replace(`MAINPID=${process.pid}\n`, ''), pid] as const);
}

describe('systemd', () => {
  it('receives readiness, status and stopping in order, attributed to the daemon', async () => {
    const run = vi.fn();
    const notify = open({ NOTIFY_SOCKET: socket }, { ...createCommands(), run });
    notify.ready();
    notify.status('2 nodes,\n5 services');
    notify.reloading();
    notify.stopping();
    await until('four messages', () => messages().length === 4);
    const texts = messages().map(([text]) => text.replace(/MONOTONIC_USEC=\d+/, 'MONOTONIC_USEC=n'));
    expect(texts).toEqual([
      'READY=1',
      'STATUS=2 nodes, 5 services',
      'RELOADING=1\nMONOTONIC_USEC=n',
      'STOPPING=1',
    ]);
    expect(run).not.toHaveBeenCalled();
    expect(messages().every(([, pid]) => pid === process.pid)).toBe(true);
  });

  it('receives watchdog notifications three times per period', async () => {
    const notify = open({ NOTIFY_SOCKET: socket, WATCHDOG_USEC: '9000000', WATCHDOG_PID: `${process.pid}` });
    expect(notify.watchdogInterval).toBe(3000);
    notify.watchdog();
    await until('one message', () => messages().length === 1);
    expect(messages()[0]?.[0]).toBe('WATCHDOG=1');
  });

  it('receives no watchdog notifications if it expects them from another process', () => {
    expect(open({ WATCHDOG_USEC: '9000000', WATCHDOG_PID: '1' }).watchdogInterval).toBeUndefined();
    expect(open({}).watchdogInterval).toBeUndefined();
  });

  it('is not notified if it is absent', async () => {
    const run = vi.fn();
    const silent = open({}, { ...createCommands(), run });
    silent.ready();
    silent.watchdog();
    open({ NOTIFY_SOCKET: socket }).ready();
    await until('the other one was heard', () => messages().length === 1);
    expect(run).not.toHaveBeenCalled();
  });

  it('receives all messages in order after its queue was full, even if systemd-notify timed out once', async () => {
    receiver.kill('SIGSTOP');
    const real = createCommands();
    let calls = 0;
    const run: Commands['run'] = (command, cancel) => {
      calls += 1;
      if (calls === 1) return Promise.resolve({ kind: 'timed-out', stdout: '', stderr: '' });
      receiver.kill('SIGCONT');
      return real.run(command, cancel);
    };
    const before = warnings.length;
    const notify = open({ NOTIFY_SOCKET: socket }, { ...real, run });
    const count = Number(readFileSync('/proc/sys/net/unix/max_dgram_qlen', 'utf8')) + 5;
    const texts = Array.from({ length: count }, (_, index) => String(index));
    for (const text of texts) notify.status(text);
    await until('all messages', () => messages().length === count);
    expect(messages().map(([text]) => text)).toEqual(texts.map((text) => `STATUS=${text}`));
    expect(calls).toBeGreaterThan(1);
    expect(warnings.length).toBe(before);
  });

  it('is logged once if it does not respond, and causes no failure', async () => {
    const notify = open({ NOTIFY_SOCKET: join(directory, 'missing') });
    notify.ready();
    notify.status('a');
    notify.stopping();
    await until('a warning', () => warnings.length > 0);
    expect(warnings).toEqual([
      'systemd-notify failed; systemd is not receiving notifications from this daemon',
    ]);
  });
});
