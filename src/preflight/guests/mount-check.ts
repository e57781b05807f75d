/** Replaces the findings about a guest's files with their common cause, if that is a missing mount. */
import { error, type GuestFinding } from '#src/api/types/guest-checks.ts';
import type { DomainDefinition } from '#src/libvirt/domain-xml.ts';
import type { AskPorts } from '../ask-host.ts';
import { missingMounts } from '../mounts.ts';
import { inspectPaths } from '../paths.ts';

/** `images` lists the paths of the disks and their backing files. Never rejects. */
export async function withMissingMounts(
  ports: AskPorts,
  { files, hostPaths }: Pick<DomainDefinition, 'files' | 'hostPaths'>,
  images: readonly string[],
  findings: readonly GuestFinding[],
): Promise<readonly GuestFinding[]> {
  const isAbout = ({ severity, text }: GuestFinding, path: string): boolean =>
    severity === 'error' && text.includes(path);
  const faulty = [...images, ...[...files, ...hostPaths].map(({ path }) => path)].filter((path) =>
    findings.some((finding) => isAbout(finding, path)),
  );
  // A shared directory that is itself the mount point exists without the mount, but is empty.
  const shared = hostPaths.flatMap(({ what, path }) =>
    what.startsWith('shared directory') ? `${path.replace(/\/$/, '')}/.` : [],
  );
  // Only a path inside the directory triggers its automount.
  await inspectPaths(ports, shared);
  const missing = [...(await missingMounts(ports, [...faulty, ...shared]))].filter(
    ([path, { point }]) => faulty.includes(path) || path === `${point}/.`,
  );
  const mounts = new Set(missing.map(([, mount]) => mount));
  return [
    ...[...mounts].map(({ message, fix }) => ({ ...error(message, fix.text), steps: fix.steps })),
    ...findings.filter((finding) => !missing.some(([path]) => isAbout(finding, path))),
  ];
}
