/** `picket witness key`: writes the key for a witness that is set up manually. It needs no daemon. */
import { CLUSTER_FILE, good, KEY_FILE } from '#src/admin/setup/cluster-files.ts';
import type { ControlClient } from '#src/api/client.ts';
import { readConfig } from '#src/apps/cli/shared/given-file.ts';
import { CliError } from '#src/apps/cli/shared/run.ts';
import { print, printJson } from '#src/apps/cli/shared/terminal.ts';
import { loadKey } from '#src/config/key-file.ts';
import { createFiles } from '#src/host/files.ts';
import { witnessKeyText } from '#src/wire/witness-key-file.ts';

export interface WitnessKeyOptions {
  readonly json?: boolean;
  readonly config?: string;
}

/** Never replaces a file, because that could be the cluster key. */
export async function witnessKeyCommand(
  _: ControlClient,
  path: string,
  options: WitnessKeyOptions,
): Promise<number> {
  const files = createFiles();
  if ((await files.stat(path)) !== undefined)
    throw new CliError(`${path} already exists. Specify a new file`);
  const { name, heartbeat } = good(await readConfig(files, options.config ?? CLUSTER_FILE));
  const loaded = await loadKey(files, heartbeat.auth, process.getuid?.() ?? 0);
  if (!loaded.ok) throw new CliError(loaded.problem);
  await files.writeDurably(path, Buffer.from(witnessKeyText(name, loaded.keys)), 0o600);
  if (options.json === true) return printJson({ ok: true, file: path });
  print(`Created ${path} for the cluster ${name}. Copy it to ${KEY_FILE} on the witness, with mode 0600.`);
  return 0;
}
