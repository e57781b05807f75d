/** Moves `role="replication"` to another `<link>` in the text of a cluster.xml. */
import { type EditedText, editCluster } from '#src/base/xml/edit.ts';
import type { Edit } from '#src/base/xml/version.ts';

const ATTRIBUTE = /\s+([\w:.-]+)\s*=\s*(?:"([^"]*)"|'([^']*)')/g;

export function withReplicationLink(text: string, link: string): EditedText | { readonly problem: string } {
  return editCluster(text, (body, places) => {
    const edits = places
      .filter(({ path }) => path.join('/') === 'cluster/heartbeat/link')
      .flatMap(({ start, inside }) =>
        [...body.slice(start, inside).matchAll(ATTRIBUTE)].flatMap((found): readonly Edit[] => {
          const [{ length }, name, double, single] = found;
          const at = start + found.index;
          if (name === 'role') return [{ at, remove: length, insert: '' }];
          const isWanted = name === 'name' && (double ?? single)?.trim() === link;
          return isWanted ? [{ at: at + length, remove: 0, insert: ' role="replication"' }] : [];
        }),
      );
    return edits.some(({ insert }) => insert !== '')
      ? edits
      : {
          problem: `link ${link} has no <link> element. Declare the links in <heartbeat> with: picket config edit`,
        };
  });
}
