/** Commands for thirty real guests, and the history of one of them. */
import { readFile, writeFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { createGuestHosts } from '#test/lab/guest-hosts.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { DEADTIME } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';

const missing = await libvirtMissing();
const NAMES = Array.from({ length: 30 }, (_, index) => `g${String(index).padStart(2, '0')}`);
/** Only these are started, because a small machine cannot emulate thirty guests. */
const RUNNING = NAMES.slice(0, 5);

test.skipIf(missing)(
  'guests are added, enabled, moved and disabled together',
  { timeout: 280_000 },
  async () => {
    const hosts = await createGuestHosts({ db0: { home: 'n1' } }, { deadtime: DEADTIME });
    onTestFinished(() => hosts.destroy());
    const picket = async (...args: readonly string[]) => {
      const began = Date.now();
      const ran = await hosts.picket('n2', ...args);
      const lines = `${ran.stdout}${ran.stderr}`.split('\n');
      const shown = lines.length > 45 ? [...lines.slice(0, 15), '...', ...lines.slice(-12)] : lines;
      console.log(`# picket ${args.join(' ')} (${ran.code}, ${Date.now() - began} ms)\n${shown.join('\n')}`);
      return ran;
    };
    const owners = async () =>
      (await hosts.status('n2')).services
        .filter(({ id }) => RUNNING.includes(id.slice('vm:'.length)))
        .map(({ owner }) => owner);

    for (const name of NAMES) await (await hosts.libvirt.addGuest(name)).define('n1');
    const clone = await hosts.libvirt.addGuest('twin');
    const xml = await readFile(clone.xmlFile, 'utf8');
    await writeFile(clone.xmlFile, xml.replace('/run/luns/twin', '/run/luns/g29'));
    await clone.define('n2');

    const options = ['--yes', '--set', 'migrate_transport=tcp', 'autostart=0'];
    const typo = await picket('guest', 'add', 'g00', 'g0l', ...options);
    expect.soft(typo.stderr).toContain('unknown guest g0l; nothing was changed');
    const added = await picket('guest', 'add', '--all', '--force', ...options);
    expect.soft(added.code).toBe(1);
    expect.soft(added.stderr).toContain('disk /run/luns/g29 belongs to vm:g29');
    expect.soft(added.stderr).toMatch(/30 guests added.* Not added: twin/);
    expect.soft((await hosts.status('n2')).services).toHaveLength(31);

    expect.soft((await picket('enable', ...RUNNING, 'n1')).code).toBe(0);
    expect.soft(await owners()).toEqual(RUNNING.map(() => 'n1'));
    await picket('freeze', 'g00');
    expect.soft((await picket('move', ...RUNNING, '--to', 'n2')).code).toBe(1);
    expect.soft(await owners()).toEqual(['n1', 'n2', 'n2', 'n2', 'n2']);
    await picket('thaw', 'g00');
    expect.soft((await picket('node', 'list')).stdout).toMatch(/^n2 \(this node\) +member +4 /m);
    expect.soft((await picket('disable', ...NAMES)).code).toBe(0);
    expect.soft(await owners()).toEqual(RUNNING.map(() => null));
    await picket('events', '--service', 'g01');

    await picket('move', 'db0', 'n2');
    await hosts.libvirt.signalGuest('n2', 'db0', 'KILL');
    await until('the second boot', async () => (await hosts.boots('db0')) === 2 || undefined, 60_000);
    await hosts.started('db0', 'n2');
    await picket('why', 'db0');
    await picket('move', 'db0', 'n1');
    await hosts.lab.powerOff('n1');
    await hosts.started('db0', 'n2');
    const history = await picket('events', '--service', 'db0', '--since', '-1h');
    await picket('why', 'db0');
    const messages = history.stdout.split('\n').filter((line) => / (service|node|resource)\./.test(line));
    expect
      .soft(messages.map((line) => line.replace(/.*? vm:db0 /, '')))
      .toEqual(
        [
          /^started on n1 in [\d.]+ s: /,
          /^migrated from n1 to n2 /,
          /^failed on n2: /,
          /^restarted on n2 in [\d.]+ s$/,
          /^migrated from n2 to n1 /,
          /^was on n1 when that node was lost: /,
          /^started on n2 in [\d.]+ s: /,
        ].map((pattern) => expect.stringMatching(pattern)),
      );
    const all = await picket('events');
    console.log(
      all.stdout
        .split('\n')
        .filter((line) => line.includes('db0'))
        .join('\n'),
    );
    expect.soft(all.stdout).not.toMatch(/vm:db0 of vm:db0|stopped: stopped/);
    await hosts.neverTwice();
  },
);
