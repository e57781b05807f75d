/**
 * Stores the SSH destination with which the operator has set up a host, such as an alias in ~/.ssh/config or a management
 * address. It is valid only on this host, so it is not part of cluster.xml.
 */
import { canonicalIp } from '#src/base/address.ts';
import type { Files, Millis, Shell } from '#src/base/ports.ts';
import { commandLine } from '#src/conditions/step.ts';

/** Each file is named after the host's first address in cluster.xml. */
const DIRECTORY = '/var/lib/picket/ssh';
const WITHIN: Millis = 30_000;

/** `shell` is on this host. A failure is ignored, because the addresses in cluster.xml usually work too. */
export async function storeDestination(
  shell: Shell,
  ips: readonly string[],
  destination: string | undefined,
): Promise<void> {
  const [first] = ips;
  if (first === undefined || destination === undefined || ips.includes(destination)) return;
  const print = commandLine({ command: ['printf', '%s\\n', destination] });
  await shell.run(`umask 077; mkdir -p ${DIRECTORY} && ${print} >${DIRECTORY}/${first}`, WITHIN);
}

export async function readDestination(
  files: Pick<Files, 'read'>,
  [first = '']: readonly string[],
): Promise<string | undefined> {
  if (canonicalIp(first) === undefined) return undefined;
  const data = await files.read(`${DIRECTORY}/${first}`).catch(() => undefined);
  return new TextDecoder().decode(data).trim() || undefined;
}
