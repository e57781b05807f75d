/** The hidden commands with which libvirt's hook asks whether a guest may start. */
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { GuestVerdict } from '#src/api/types/guest-results.ts';
import { pause, readTextOrEmpty } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { readTree, textAt } from '#src/base/xml/tree.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { outputOf } from '#src/host/text-tools.ts';
import { type DiskUse, diskUsesAtBoot, guestDiskUses } from '#src/libvirt/disk-uses.ts';
import { type DiskUser, findConflicts, refusalText, sourcesOf } from '#src/preflight/disks/conflicts.ts';
import { createDiskIdentities } from '#src/preflight/disks/identity.ts';
import { CliError } from './shared/run.ts';
import { printError } from './shared/terminal.ts';

const MAY_START_ATTEMPTS = 10;
const MAY_START_PAUSE_MS = 1_000;
const IMAGE_TIMEOUT_MS = 10_000;
/** The hook distinguishes a conflict from a failure of this program, which can also exit with 1. */
const CONFLICT = 10;

/** Exits with code 3 if the daemon does not respond, which the hook distinguishes from a denial. */
export async function mayStart(
  client: ControlClient,
  name: string,
  { coming = false, wait = false }: { readonly coming?: boolean; readonly wait?: boolean },
): Promise<number> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return exitCode(await client.guests.mayStart(name, coming));
    } catch (error) {
      if (!(error instanceof ControlError && ['no-daemon', 'gone', 'timeout'].includes(error.kind)))
        throw error;
      if (!wait || attempt === MAY_START_ATTEMPTS) throw new CliError(unreachableText(error), 3);
      await pause(createClock(), MAY_START_PAUSE_MS);
    }
  }
}

/** Starting picketd is the wrong remedy on a host where Pacemaker manages the guests. */
function unreachableText({ kind, message }: ControlError): string {
  return kind === 'no-daemon' &&
    /^active/.test(outputOf('systemctl', ['is-active', 'pacemaker.service'], 4_096).stdout)
    ? 'Pacemaker is running on this host, but Picket still protects its guests. If Picket is disabled on all nodes, follow step 2 of "Switch back" in docs/migration-pacemaker.md'
    : message;
}

/** Reads the guest's definition from standard input. `list` is the file in which picketd stores the users of disks. */
export async function claimDisks(client: ControlClient, name: string, list: string): Promise<number> {
  const xml = Buffer.concat(await process.stdin.toArray()).toString();
  const all = await diskUsesAtBoot(createCommands(), xml, IMAGE_TIMEOUT_MS);
  // libvirt's security policy may deny the programs that read the images.
  const disks = all instanceof Error ? guestDiskUses(xml) : all;
  try {
    return exitCode(await client.guests.claimDisks(name, disks), CONFLICT);
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    return exitCode(await withoutDaemon(name, disks, list), CONFLICT);
  }
}

/** Any service may be running on another node, but a guest with its own disks must not depend on picketd. */
async function withoutDaemon(name: string, disks: readonly DiskUse[], list: string): Promise<GuestVerdict> {
  const refused = (reason: string) => ({ allowed: false, message: `Cannot start ${name}: ${reason}` });
  const ports = { clock: createClock(), commands: createCommands(), files: createFiles() };
  const owners = await ports.files
    .read(list)
    .then(
      (json) =>
        (JSON.parse(new TextDecoder().decode(json)) as { readonly users?: readonly DiskUser[] }).users,
    )
    .catch(() => undefined);
  if (owners === undefined)
    return refused(`${list} is unreadable. Start picketd, which rewrites it: systemctl start picket`);
  const user: DiskUser = { id: `vm:${name}`, stage: 'claiming', disks };
  const identities = createDiskIdentities({ ...ports, nodeName: '', volumePath });
  await identities.refresh(sourcesOf([user, ...owners]), 0);
  const [conflict] = findConflicts([user], owners, identities.of);
  return conflict === undefined ? { allowed: true, message: '' } : refused(refusalText(conflict));
}

/** The hook must not call libvirt. In a pool of files or logical volumes, a volume is in the pool's directory. */
async function volumePath(pool: string, volume: string): Promise<string | undefined> {
  const xml = await readTextOrEmpty(createFiles(), `/etc/libvirt/storage/${pool}.xml`);
  const directory = textAt(readTree(xml), 'target', 'path');
  return directory === '' ? undefined : `${directory}/${volume}`;
}

function exitCode({ allowed, message }: GuestVerdict, denial = 1): number {
  if (!allowed) printError(oneLine(message));
  return allowed ? 0 : denial;
}
