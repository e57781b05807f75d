/** Finds the file systems that should contain a path, but are not mounted. */
import { isWithin, mountOf, parseMounts, unquoted } from '#src/agents/mapped/mount-table.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { POOL_RECORD } from '#src/libvirt/host-paths.ts';
import { SHARED } from '#src/libvirt/image-locks.ts';
import type { AskPorts } from './ask-host.ts';
import { askForPartialOutput } from './ask-outcome.ts';

export interface MissingMount {
  readonly point: string;
  /** It omits the path, so that all users of the file system share one warning. */
  readonly message: string;
  readonly fix: Advice;
}

/** The paths are resolved last, because an automount blocks while its server is unreachable. */
const SCRIPT = `cat /proc/self/mountinfo; printf '\\0'
cat "$1"; shift; printf '\\0'
grep -Hs '^Where *=' /etc/systemd/system/*.mount /run/systemd/system/*.mount; printf '\\0'
cat ${POOL_RECORD}*; printf '\\0'
realpath -mz -- "$@"`;

const VERIFY_FIRST = advise`mount it only if no other host has mounted the same disk, because a second mount corrupts the file system`;

/** The caller must have accessed the paths, which triggers their automounts. Never rejects. */
export async function missingMounts(
  ports: AskPorts,
  paths: readonly string[],
  fstabPath = '/etc/fstab',
): Promise<ReadonlyMap<string, MissingMount>> {
  const asked = [...new Set(paths)].filter((path) => /^\/(?!dev\/|sys\/)/.test(path));
  if (asked.length === 0) return new Map();
  const output = await askForPartialOutput(ports, 'sh', ['-c', SCRIPT, 'sh', fstabPath, ...asked]);
  const [table = '', fstab = '', units = '', pools = '', ...resolved] = output.split('\0').slice(0, -1);
  const mounts = parseMounts(table);
  const automounts = mounts.flatMap(({ type, path }) => (type === 'autofs' ? ofAutomounter(path) : []));
  // An outer file system must be mounted first.
  const configured = [...ofUnits(units), ...ofFstab(fstab, fstabPath), ...automounts].toSorted(
    (a, b) => a.point.length - b.point.length,
  );
  const unlisted = (pools.match(/^\/.+/gm) ?? []).map(ofPool);
  const mounted = mounts.filter(({ type }) => type !== 'autofs');
  return new Map(
    asked.flatMap((given, index) => {
      const path = (resolved.length === asked.length && resolved[index]) || given;
      const mount = mountOf(mounted, path);
      const depth = mount?.path.length ?? Infinity;
      const isLocal = mount !== undefined && !SHARED.includes(mount.type);
      const missing =
        configured.find(({ point }) => point.length > depth && isWithin(point, path)) ??
        unlisted.find(({ point }) => isLocal && isWithin(point, given));
      return missing === undefined ? [] : [[given, missing] as const];
    }),
  );
}

function ofFstab(text: string, file: string): readonly MissingMount[] {
  return [...text.matchAll(/^[ \t]*[^#\s]\S*[ \t]+(\/\S*[^\s/])\/*(.*)/gm)].map(
    ([, field = '', rest = '']) => {
      const missing = notMounted(unquoted(field), file, ['mount', unquoted(field)]);
      return mayBeMountedElsewhere(rest) ? { ...missing, fix: VERIFY_FIRST } : missing;
    },
  );
}

/** A file system on a shared disk is often listed with `noauto` on every host, although only one may mount it. */
function mayBeMountedElsewhere(fields: string): boolean {
  const [type = '', ...options] = fields.trim().split(/[\s,]+/);
  return !SHARED.includes(type) && options.includes('noauto') && !options.includes('x-systemd.automount');
}

function ofUnits(lines: string): readonly MissingMount[] {
  return [...lines.matchAll(/([^/\n]+\.mount):Where *= *(\/.*[^\s/])/g)].map(([, unit = '', point = '']) =>
    notMounted(point, unit, ['systemctl', 'start', unit]),
  );
}

function notMounted(point: string, file: string, command: readonly string[]): MissingMount {
  const fix = advise`make its server or device available, and run on this host: ${{ command }}`;
  return { point, message: `${point} is listed in ${file}, but is not mounted`, fix };
}

function ofPool(point: string): MissingMount {
  const fix = advise`mount it on this host, and add it to /etc/fstab`;
  return { point, message: `the pool ${point} is not mounted`, fix };
}

function ofAutomounter(point: string): MissingMount {
  const fix = advise`make its server available. For the cause, run on this host: ${{ command: ['journalctl', '-u', 'autofs'] }}`;
  return { point, message: `the automounter could not mount a file system in ${point}`, fix };
}
