/** Checks the files that a guest's disk images are based on. It reads only headers, and takes no lock. */
import type { GuestFinding, HostDisk } from '#src/api/types/guest-checks.ts';
import { descendants, find, type XmlNode } from '#src/base/xml/tree.ts';
import { diskOf } from '#src/libvirt/domain-xml.ts';
import { runScript } from '#src/libvirt/shell.ts';
import { QUERY_MS } from '#src/libvirt/virsh.ts';
import type { HostPorts } from './disk-check.ts';
import { error } from './findings.ts';
import type { Inspected } from './host-resources.ts';
import { unverified } from './unverified.ts';

/**
 * Prints each file of the chain, and whether it exists. The arguments are the image and its declared backing files, and
 * with `follow` the header of the last one continues the chain, as in libvirt. A block device is never opened, because
 * that could prevent DRBD's promotion on the peer. `unread` marks a chain that may continue there or on a server.
 */
const CHAIN = `follow=$1 file=$2
shift 2
show() { if [ -e "$1" ]; then printf 'found %s\\n' "$1"; else printf 'missing %s\\n' "$1"; exit; fi; }
for file; do show "$file"; done
depth=0
while [ "$follow" ] && [ $((depth += 1)) -le 200 ] && [ -f "$file" ] && [ "$(head -c 3 -- "$file")" = QFI ]; do
  offset=$(od -An --endian=big -tu8 -j8 -N8 -- "$file") && length=$(od -An --endian=big -tu4 -j16 -N4 -- "$file") || exit 1
  [ $offset -gt 0 ] && [ $length -lt 1024 ] || break
  name=$(tail -c +$(($offset + 1)) -- "$file" | head -c $length)
  case $name in /*) file=$name ;; *:*) echo unread; break ;; *) file=$(dirname -- "$file")/$name ;; esac
  show "$file"
done
[ -z "$follow" ] || [ ! -b "$file" ] || echo unread`;

/** `disks` has the resolved path of each disk to check. `isOwn` excludes what the guest's service provides. Never rejects. */
export async function inspectBackingFiles(
  { commands }: HostPorts,
  domain: XmlNode | undefined,
  disks: readonly HostDisk[],
  isOwn: (path: string) => boolean,
): Promise<Inspected & { readonly omitted: readonly string[] }> {
  const findings: GuestFinding[] = [];
  const paths: string[] = [];
  const omitted: string[] = [];
  for (const node of find(domain, 'devices', 'disk')) {
    const disk = disks.find(({ target }) => target === diskOf(node).target);
    const stores = descendants(node, 'backingStore');
    const declared = stores.map((store) => diskOf(store).source).filter((path) => path.startsWith('/'));
    const last = stores.length === 0 ? find(node, 'driver')[0] : find(stores.at(-1), 'format')[0];
    const follows = last?.attributes['type'] === 'qcow2' && declared.length === stores.length;
    // A disk of size 0 is absent, or is not a path.
    if (disk === undefined || disk.size === 0 || (!follows && declared.length === 0)) continue;
    const args = [follows ? 'follow' : '', disk.source, ...declared];
    const chain = await runScript(commands, { script: CHAIN, args, timeout: QUERY_MS });
    if (chain instanceof Error) {
      findings.push(unverified(`the backing files of ${disk.source}`, chain.message));
      // The other disks are probably on the same storage, and each would cost another timeout.
      break;
    }
    if (/^unread$/m.test(chain)) omitted.push(`any backing files of disk ${disk.target}`);
    for (const [, state, path = ''] of chain.matchAll(/^(found|missing) (.+)$/gm)) {
      if (!isOwn(path)) continue;
      paths.push(path);
      const fix = 'copy the file to this host under the same path, or keep it on shared storage';
      if (state === 'missing')
        findings.push(
          error(`disk ${disk.target}: its backing file ${path} does not exist`, fix, { subject: path }),
        );
    }
  }
  return { findings, paths, omitted };
}
