/** Installs the new cluster key on the witness. Its datagrams lack forward secrecy, so the key is sent over SSH. */
import type { StepResult } from '#src/api/types/rolling.ts';
import { KEY_FILE } from '#src/apps/setup/cluster-files.ts';
import { PATH_LINE } from '#src/apps/setup/inventory.ts';
import { fetchFiles, placeFiles } from '#src/apps/setup/place-files.ts';
import { sharesKey, witnessKeyFile } from '#src/apps/setup/witness-host.ts';
import { loadKey } from '#src/config/key-file.ts';
import { createFiles } from '#src/host/files.ts';
import { HostError, type Millis, type Shell } from '#src/host/ports.ts';

const RESTART = 'systemctl restart picket-witness';
const RESTART_MS: Millis = 120_000;

/** `file` is this node's key file, whose first key is the new one. */
export async function updateWitness(shell: Shell, address: string, file: string): Promise<StepResult> {
  const cause = await install(shell, file).catch((error: unknown) => {
    if (error instanceof HostError) return error.message;
    throw error;
  });
  if (cause === undefined)
    return { state: 'progress', message: 'restarted the witness with the new key', problems: [] };
  return {
    state: 'refused',
    message: `cannot update the witness (${address}) as root over SSH: ${cause}`,
    problems: [
      'the nodes and the witness keep working, and the old key is still valid',
      `to continue without SSH, replace the content of the witness's key file with the line marked "new key" in ${file}`,
      `then run ${RESTART} on the witness, and picket key rotate here`,
    ],
  };
}

/** Returns the cause of a failure, or rejects with HostError. */
async function install(shell: Shell, file: string): Promise<string | undefined> {
  const [old] = await fetchFiles(shell, [KEY_FILE]);
  const ours = await loadKey(createFiles(), file, process.getuid?.() ?? 0);
  if (!ours.ok) return ours.summary;
  // The host may run the witnesses of several clusters.
  if (old === undefined || !sharesKey(old.text, ours.keys))
    return `its ${KEY_FILE} does not contain the key of this cluster`;
  const placed = await placeFiles(shell, [{ ...witnessKeyFile(ours.keys), instead: old.text }]);
  if (placed.get(KEY_FILE) === 'other') return `its ${KEY_FILE} was changed concurrently`;
  const { code, stdout } = await shell.run(`${PATH_LINE}${RESTART} 2>&1`, RESTART_MS);
  return code === 0 ? undefined : `${RESTART} failed (${stdout.trim()})`;
}
