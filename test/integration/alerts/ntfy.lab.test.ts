/** A real ntfy server on loopback receives alerts. It comes from PATH, or from conda-forge if micromamba is installed. */
import { spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { createCommands } from '#src/host/commands.ts';
import { createWebhooks } from '#src/host/webhooks.ts';
import { deliver } from '#src/reporting/alerts/channels/deliver.ts';
import { bodyOf, subjectOf } from '#src/reporting/alerts/channels/text.ts';
import { must } from '#test/lab/run.ts';
import { until } from '#test/lab/until.ts';
import { ALERT, alertTarget } from '#test/reporting/alerts/sample-alert.ts';
import { cached } from '#test/vm/image/cache.ts';

const ADDRESS = '127.0.7.1:2586';

async function obtainNtfy(): Promise<string> {
  if (await must(['ntfy', 'serve', '--help']).then(Boolean, () => false)) return 'ntfy';
  const directory = await cached('ntfy', ['ntfy'], async (work) => {
    await must(['micromamba', 'create', '-y', '-p', `${work}/env`, '-c', 'conda-forge', 'ntfy'], {
      timeout: 120_000,
    });
  });
  return `${directory}/env/bin/ntfy`;
}

const ntfy = (await obtainNtfy().catch(() => undefined)) ?? '';

test.skipIf(ntfy === '')(
  'a protected topic receives titles, priorities and long texts as messages',
  async () => {
    const directory = await mkdtemp(`${tmpdir()}/picket-ntfy-`);
    const config = `${directory}/server.yml`;
    const settings = {
      'listen-http': ADDRESS,
      'auth-file': `${directory}/auth.db`,
      'auth-default-access': 'read-only',
    };
    await writeFile(config, JSON.stringify(settings));
    const server = spawn(ntfy, ['serve', '--config', config], { stdio: 'ignore' });
    onTestFinished(async () => {
      server.kill('SIGKILL');
      await rm(directory, { recursive: true, force: true, maxRetries: 10 });
    });
    await until('ntfy', () => fetch(`http://${ADDRESS}/v1/health`).catch(() => undefined));
    await must([ntfy, 'user', '--config', config, 'add', '--role=admin', 'picket'], {
      env: { NTFY_PASSWORD: 'lab' },
    });
    const created = await must(['sh', '-c', '"$0" token --config "$1" add picket 2>&1', ntfy, config]);
    const token = /tk_\w+/.exec(created)?.[0] ?? '';

    const ports = { commands: createCommands(), webhooks: createWebhooks() };
    const target = alertTarget('ntfy', `http://${ADDRESS}/alerts`);
    expect(await deliver(ports, target, ALERT)).toMatchObject({
      message: 'the server returned HTTP status 403',
      retry: false,
      remedy: expect.stringContaining('access token'),
    });
    const alerts = [
      ALERT,
      { ...ALERT, severity: 'warning', title: `${'Gäste 😀 '.repeat(9)}=?UTF-8?Q?x?=\r\nX-Click: y` },
      { ...ALERT, severity: 'ok', notes: ['ü'.repeat(5_000)] },
    ] as const;
    for (const alert of alerts) expect(await deliver(ports, { ...target, token }, alert)).toBeUndefined();

    const stored = await (await fetch(`http://${ADDRESS}/alerts/json?poll=1`)).text();
    const messages: unknown[] = stored
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(messages).toMatchObject([
      { title: subjectOf(ALERT), message: bodyOf(ALERT), priority: 5, tags: ['rotating_light'] },
      { title: subjectOf(alerts[1]), priority: 4 },
      { message: expect.stringMatching(/üü…$/), priority: 3 },
    ]);
    expect(stored).not.toMatch(/"(?:attachment|click|content_type)"/);
  },
);
