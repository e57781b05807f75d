/** Takes a service or guest out of a cluster.xml. Pure. */
import { type EditedText, editCluster, removal } from '#src/config/xml/edit.ts';
import type { Problem } from './answers.ts';
import { nameOf } from './edit-nodes.ts';

/** `id`: `service:web` or `vm:web0`. */
export function removeService(text: string, id: string): EditedText | Problem {
  const [type = '', ...rest] = id.split(':');
  const name = rest.join(':');
  return editCluster(text, (body, places) => {
    const found = places.find(
      (place) => place.name === type && place.path.at(-2) === 'rm' && nameOf(body, place) === name,
    );
    return found === undefined ? { problem: `it has no ${id} of its own` } : [removal(body, found)];
  });
}
