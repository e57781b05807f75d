/** Reports an unfinished upgrade. */

import type { StatusDocument } from '#src/api/types/status.ts';
import { mixedVersions } from '../status/versions.ts';
import type { Note } from './finding.ts';

export function versionNotes(status: StatusDocument): readonly Note[] {
  const versions = mixedVersions(status);
  if (versions === undefined) return [];
  const text = `the nodes run different builds of Picket: ${versions}`;
  const remedies = ['install the same package on all nodes. See docs/upgrading.md'];
  return [{ area: 'daemon', nodes: status.nodes.map(({ name }) => name), text, remedies }];
}
