/** This host's name, with its domain if it is set so: a node of cluster.xml, mostly. */
import type { Files } from '#src/host/ports.ts';

export async function readHostname(files: Pick<Files, 'read'>): Promise<string> {
  return new TextDecoder().decode(await files.read('/proc/sys/kernel/hostname')).trim();
}
