/** A setup command resets a host for its drill only if the host is proven to be idle. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { PATH_LINE } from '#src/admin/setup/inventory.ts';
import { whyNoReset } from '#src/apps/cli/setup/watchdog-drills.ts';

const SECONDARY = "echo 'r0 role:Secondary'; echo '  peer role:Primary'";

/** `programs` are shell scripts. A directory replaces the host's PATH and /proc. */
function inspect(
  programs: Readonly<Record<string, string>>,
  hasModule: boolean,
): Promise<string | undefined> {
  const directory = mkdtempSync(`${tmpdir()}/picket-idle-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const name of ['grep', 'tr', 'timeout']) symlinkSync(`/usr/bin/${name}`, `${directory}/${name}`);
  for (const [name, script] of Object.entries({ systemctl: 'echo enabled', ...programs }))
    writeFileSync(`${directory}/${name}`, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  if (hasModule) writeFileSync(`${directory}/drbd`, '');
  return whyNoReset({
    async run(lines) {
      const script = lines.replace(PATH_LINE, `PATH=${directory}\n`).replaceAll('/proc/', `${directory}/`);
      return { code: 0, stdout: execFileSync('/bin/sh', ['-c', script], { encoding: 'utf8' }) };
    },
    close() {},
  });
}

test.each([
  ['neither program is installed', {}, true, undefined],
  ['nothing runs', { virsh: 'echo Domain-0; echo', drbdsetup: SECONDARY }, true, undefined],
  ['the DRBD module is not loaded', { drbdsetup: 'exit 20' }, false, undefined],
  ['a guest runs', { virsh: 'echo web' }, false, 'it runs guests'],
  ['a device is Primary', { drbdsetup: "echo 'r0 role:Primary'" }, true, 'a DRBD device in use'],
  ['virsh fails', { virsh: 'exit 1' }, false, 'guests cannot be listed'],
  ['virsh times out', { virsh: 'exit 124' }, false, 'guests cannot be listed'],
  ['drbdsetup fails', { drbdsetup: `${SECONDARY}; exit 10` }, true, 'devices cannot be listed'],
  ['drbdsetup times out', { drbdsetup: 'exit 124' }, true, 'devices cannot be listed'],
])('%s', async (_, programs, hasModule, obstacle) => {
  expect(await inspect(programs, hasModule)).toEqual(obstacle && expect.stringContaining(obstacle));
});
