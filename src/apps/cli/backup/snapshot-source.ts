/** Reads a guest for its snapshot through the backup helper. */
import { type CaptureDeps, withExport } from '#src/admin/backup/capture/capture.ts';
import { connectTo } from '#src/admin/backup/helper-login.ts';
import { configuredScratch } from '#src/admin/backup/settings.ts';
import type { SnapshotSource } from '#src/admin/backup/snapshot/take.ts';
import { good } from '#src/admin/setup/cluster-files.ts';
import type { Cluster } from '#src/admin/storage/node.ts';
import { printError } from '../shared/terminal.ts';

export function snapshotSource(
  { client, clock }: Cluster,
  guest: string,
  scratch: string | undefined,
): SnapshotSource {
  const deps: CaptureDeps = {
    client,
    clock,
    scratch: scratch ?? configuredScratch(),
    incremental: 0,
    connect: connectTo,
    report: (line) => printError(line),
    interrupted: new AbortController().signal,
    async readConfig() {
      const { text } = await client.config.show();
      return { text, config: good(text) };
    },
  };
  return {
    preview: () => withExport(deps, guest, true, async () => {}),
    read: (work, report, interrupted = deps.interrupted) =>
      withExport({ ...deps, report, interrupted }, guest, false, work),
  };
}
