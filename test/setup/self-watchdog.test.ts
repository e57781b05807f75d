/** The script that inspects a watchdog, run by a real shell on a copy of the kernel's sysfs layout. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { checkSelfWatchdog } from '#src/admin/setup/self-watchdog.ts';
import type { Shell } from '#src/base/ports.ts';
import { openShell } from '#src/host/shell.ts';

test('each device is judged by its own attributes, and a watchdog that Picket has armed is not in use', async () => {
  const root = mkdtempSync(`${tmpdir()}/picket-watchdog-`);
  const real = openShell({ file: '/bin/sh', args: [], env: {} });
  onTestFinished(() => {
    real.close();
    rmSync(root, { recursive: true });
  });
  const shell: Shell = {
    close() {},
    run: (script, timeout) =>
      real.run(
        script.replaceAll(/ \/(sys|run)\//g, ` ${root}/$1/`).replace('systemd-detect-virt', 'false'),
        timeout,
      ),
  };
  const drivers = [
    { identity: 'iTCO_wdt', state: 'inactive', nowayout: '0', options: '0x8180' },
    { identity: 'Software Watchdog', state: 'active', nowayout: '0' },
  ];
  for (const [index, attributes] of drivers.entries()) {
    const directory = `${root}/sys/class/watchdog/watchdog${index}`;
    mkdirSync(directory, { recursive: true });
    for (const [name, value] of Object.entries(attributes))
      writeFileSync(`${directory}/${name}`, `${value}\n`);
  }
  for (const name of ['watchdog', 'watchdog1']) writeFileSync(`${root}/${name}`, '');
  symlinkSync('watchdog1', `${root}/my dog`);
  const why = async (name: string): Promise<string | undefined> =>
    (await checkSelfWatchdog(shell, `${root}/${name}`))?.why;
  expect(await why('watchdog')).toBeUndefined();
  expect(await why('watchdog2')).toContain('it has no');
  expect(await why('my dog')).toContain('another program');
  mkdirSync(`${root}/run/picket`, { recursive: true });
  writeFileSync(`${root}/run/picket/watchdog.json`, '');
  expect(await why('my dog')).toContain('softdog');
});
