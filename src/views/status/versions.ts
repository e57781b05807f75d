/** The builds that the nodes run. A difference is not a condition, because a rolling upgrade must cause no alert. */

import type { NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import { buildText, listed } from '#src/conditions/format.ts';

/** Empty if the node has not reported its version. */
export function nodeBuild({ version, commit }: NodeStatus): string {
  return version === undefined ? '' : buildText(version, commit);
}

/** `n1 runs 0.2.0 (commit fe60613f); n2 and n3 run 0.1.0`; undefined unless the builds differ. */
export function mixedVersions({ nodes }: StatusDocument): string | undefined {
  const builds = [...Map.groupBy(nodes, nodeBuild)].filter(([build]) => build !== '');
  if (builds.length < 2) return undefined;
  return builds
    .map(
      ([build, on]) => `${listed(on.map(({ name }) => name))} ${on.length === 1 ? 'runs' : 'run'} ${build}`,
    )
    .join('; ');
}
