/** What `picket doctor` sees of this host without a daemon. */
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import type { Files } from '#src/host/ports.ts';
import type { HostFacts } from '#src/preflight/host-facts.ts';
import { lookAtHost } from '#src/preflight/look-at-host.ts';
import { lastEnd } from './last-end.ts';

const STATE = '/var/lib/picket';

/** Whether a version of cluster.xml was in force here: picketd starts with that one where the file is wrong or missing. */
export async function keepsVersion(files: Files): Promise<boolean> {
  return (await files.stat(`${STATE}/config/history.json`).catch(() => undefined)) !== undefined;
}

export function hostHere(files: Files): Promise<HostFacts> {
  return lookAtHost({ clock: createClock(), commands: createCommands(), files }, STATE);
}

export function lastEndHere(): Promise<string | undefined> {
  return lastEnd(createCommands());
}
