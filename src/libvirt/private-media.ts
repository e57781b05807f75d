/** Limits the copies of CD images to root and QEMU, because an installer may contain passwords and keys. */
import type { Commands, Millis } from '#src/base/ports.ts';
import { MEDIA_DIRECTORY } from './host-paths.ts';
import { runScript } from './shell.ts';

export const MEDIA_MODE = 0o600;
/** libvirt gives this directory to QEMU's user. It does so for the images only with `dynamic_ownership`. */
export const QEMU_OWNER = '--reference=/var/lib/libvirt/qemu';

const TIMEOUT: Millis = 60_000;
const SCRIPT = `[ -d "$1" ] || exit 0
find -H "$1" -mindepth 2 -maxdepth 2 -type f -perm /077 \\( -name 'install.iso*' -o -name 'cdrom-*.iso*' \\) \\
  -exec sh -c 'chown ${QEMU_OWNER} "$0"; chmod 600 "$0"' {} \\;`;

/** Restricts the copies that other users can read. Returns the error, if any. Never rejects. */
export async function restrictMedia(
  commands: Pick<Commands, 'run'>,
  directory: string = MEDIA_DIRECTORY,
): Promise<Error | undefined> {
  const result = await runScript(commands, { script: SCRIPT, args: [directory], timeout: TIMEOUT });
  return result instanceof Error ? result : undefined;
}
