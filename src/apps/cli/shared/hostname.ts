/** Reads the kernel's host name, which may include a domain and usually matches a node in cluster.xml. */
import type { Files } from '#src/base/ports.ts';

export async function readHostname(files: Pick<Files, 'read'>): Promise<string> {
  return new TextDecoder().decode(await files.read('/proc/sys/kernel/hostname')).trim();
}
