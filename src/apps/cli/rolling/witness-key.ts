/** Installs the witness's new key. Its datagrams lack forward secrecy, so the key is sent over SSH. */
import { KEY_FILE } from '#src/admin/setup/cluster-files.ts';
import { PATH_LINE } from '#src/admin/setup/inventory.ts';
import { placeFiles } from '#src/admin/setup/place-files.ts';
import { readWitnessFacts, witnessKeyFile } from '#src/admin/setup/witness-host.ts';
import type { StepResult } from '#src/api/types/rolling.ts';
import { HostError, type Millis, type Shell } from '#src/base/ports.ts';
import { loadKey } from '#src/config/key-file.ts';
import { createFiles } from '#src/host/files.ts';
import { fitsKeys } from '#src/wire/witness-key-file.ts';

const RESTART = 'systemctl restart picket-witness';
const RESTART_MS: Millis = 120_000;

interface Rotation {
  readonly cluster: string;
  /** This node's key file, whose first key is the new one. */
  readonly file: string;
}

export async function updateWitness(shell: Shell, address: string, rotation: Rotation): Promise<StepResult> {
  const cause = await install(shell, rotation).catch((error: unknown) => {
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
      `to continue without SSH, run picket witness key FILE here, and copy that file to ${KEY_FILE} on the witness`,
      `then run ${RESTART} on the witness, and picket key rotate here`,
    ],
  };
}

/** Returns the cause of a failure, or rejects with HostError. */
async function install(shell: Shell, { cluster, file }: Rotation): Promise<string | undefined> {
  const { key: old, unusable } = await readWitnessFacts(shell);
  if (unusable !== undefined) return `${unusable.why} there`;
  const ours = await loadKey(createFiles(), file, process.getuid?.() ?? 0);
  if (!ours.ok) return ours.summary;
  // The host may run the witnesses of several clusters.
  if (old === undefined || !fitsKeys(old, ours.keys))
    return `its ${KEY_FILE} does not contain the key of this cluster`;
  const placed = await placeFiles(shell, [{ ...witnessKeyFile(cluster, ours.keys), instead: old }]);
  if (placed.get(KEY_FILE) === 'other') return `its ${KEY_FILE} was changed concurrently`;
  const { code, stdout } = await shell.run(`${PATH_LINE}${RESTART} 2>&1`, RESTART_MS);
  return code === 0 ? undefined : `${RESTART} failed (${stdout.trim()})`;
}
