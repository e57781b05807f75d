/**
 * Checks that QEMU's user may open a guest's disks, without opening them. With `dynamic_ownership`, libvirt gives each
 * file to that user at the start. It never changes a directory or a mode, and it ignores a refused chown(2).
 */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import { find, type XmlNode } from '#src/base/xml/tree.ts';
import { runScript } from '#src/libvirt/shell.ts';
import { QUERY_MS } from '#src/libvirt/virsh.ts';
import type { HostPorts } from './disk-check.ts';
import { error, warning } from './findings.ts';
import { unverified } from './unverified.ts';

/**
 * The arguments are pairs of an access (`r` or `w`) and a path. libvirt gives its own directory to QEMU's user. Root can
 * change the owner of a file unless it is squashed or the mount is read-only, and then it cannot write the file either.
 * QEMU has a private /dev, so the directories there are irrelevant.
 */
const SCRIPT = `[ -d /var/lib/libvirt/qemu ] || exit 0
ids=$(stat -L --format='--reuid=%u --regid=%g' /var/lib/libvirt/qemu) && user=$(stat -Lc %U /var/lib/libvirt/qemu) || exit 1
qemu() { setpriv $ids --init-groups sh -c 'test "$@"' sh "$@"; }
qemu -e / || exit 1
chowns=$1
shift
grep -Eqs '^[[:space:]]*dynamic_ownership[[:space:]]*=[[:space:]]*0' /etc/libvirt/qemu.conf && chowns=
closed() {
  directory=\${1%/*}
  while [ "$directory" ]; do
    [ -e "$directory" ] && ! qemu -x "$directory" && qemu -e "$directory" && return
    directory=\${directory%/*}
  done
  false
}
case $(getenforce 2>&1):$(getsebool virt_use_nfs 2>&1) in Enforcing:*off) denied=nfs ;; *) denied= ;; esac
check() {
  real=$(realpath -e -- "$2" 2>/dev/null) || return 0
  [ "$denied" ] && [ "$(stat -fc %T -- "$real")" = nfs ] && echo selinux
  case $2 in /dev/*) file=$real ;; *) file=$2 ;; esac
  qemu -r "$file" -a "-$1" "$file" && return
  if [ ! -b "$real" ] && { closed "$real" || closed "$2"; }; then echo "$user enter $directory"; return; fi
  case $chowns:$1:$(stat -c %A -- "$real") in yes:r:?r* | yes:w:?rw*) [ -w "$real" ] && return ;; esac
  if [ "$1" = w ]; then echo "$user write $2"; else echo "$user read $2"; fi
}
while [ $# -gt 0 ]; do check "$1" "$2"; shift 2; done`;

/** `files` maps each path to whether the guest writes to it. Never rejects. */
export async function accessFindings(
  { commands }: HostPorts,
  domain: XmlNode | undefined,
  files: ReadonlyMap<string, boolean>,
): Promise<readonly GuestFinding[]> {
  const isDac = ({ attributes }: XmlNode): boolean => attributes['model'] === 'dac';
  const hasOwnUser = find(domain, 'seclabel').some(
    (one) => isDac(one) && one.attributes['type'] === 'static',
  );
  if (files.size === 0 || hasOwnUser || domain?.attributes['type'] === 'xen') return [];
  const keepsOwner = find(domain, 'seclabel').some((one) => isDac(one) && one.attributes['relabel'] === 'no');
  const args = [
    keepsOwner ? '' : 'yes',
    ...[...files].flatMap(([path, writes]) => [writes ? 'w' : 'r', path]),
  ];
  const output = await runScript(commands, { script: SCRIPT, args, timeout: QUERY_MS });
  if (output instanceof Error) return [unverified("the access of QEMU's user to the disks", output.message)];
  const denied = new Map(
    [...output.matchAll(/^(\S+) (enter|read|write) (.+)$/gm)].map((one) => [one[0], one]),
  );
  const found = [...denied.values()].map(([, user, verb, path = '']) =>
    error(
      `QEMU's user ${user} cannot ${verb} ${path}`,
      verb === 'enter'
        ? 'give that user execute permission on the directory, for example with chmod o+x'
        : 'correct the owner and the mode of the file. On NFS, that user needs the same ID on all nodes',
      { subject: path },
    ),
  );
  // QEMU may be configured to run unconfined.
  const nfs = warning('start', 'SELinux denies guests access to NFS', 'run: setsebool -P virt_use_nfs on');
  return /^selinux$/m.test(output) ? [...found, nfs] : found;
}
