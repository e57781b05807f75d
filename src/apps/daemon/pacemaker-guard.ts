/** After a migration, keeps Picket and Pacemaker from running together, because both would start the same services. */
import { dirname, join } from 'node:path';
import type { Commands, Files } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { REPLACES_PACEMAKER } from '#src/config/pacemaker-marker.ts';
import type { DaemonOptions } from './options.ts';
import { SettingsError } from './settings.ts';

const DROP_IN = '/run/systemd/system/pacemaker.service.d/50-replaced-by-picket.conf';
const SYSTEMCTL_MS = 20_000;

/** Throws SettingsError if Pacemaker is running. Otherwise systemd refuses to start it until this daemon has exited. */
export async function excludePacemaker(
  { files, commands }: { readonly files: Files; readonly commands: Commands },
  { config, run }: DaemonOptions,
): Promise<void> {
  if ((await files.stat(join(dirname(config), REPLACES_PACEMAKER.name))) === undefined) return;
  const systemctl = (...args: string[]) =>
    commands.run({ file: 'systemctl', args, env: { PATH: USUAL_PATH }, timeout: SYSTEMCTL_MS });
  if ((await files.stat(DROP_IN)) === undefined) {
    const text = `[Unit]\nDescription=Pacemaker (cannot start while picketd is running)\nAssertPathExists=!${run}/control.sock\n`;
    await files.makeDirectory(dirname(DROP_IN), 0o755);
    await files.writeDurably(DROP_IN, new TextEncoder().encode(text), 0o644);
    await systemctl('daemon-reload');
  }
  const outcome = await systemctl('is-active', 'pacemaker.service');
  if (outcome.kind === 'exited' && /^(?:active|activating|deactivating)/.test(outcome.stdout))
    throw new SettingsError([
      'Pacemaker is still running on this host, and manages the same services',
      'follow "Switch without downtime" in docs/migration-pacemaker.md',
    ]);
}
