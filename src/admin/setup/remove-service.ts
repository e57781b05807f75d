/** Removes a service or guest from the text of a cluster.xml. */
import { type EditedText, editCluster, removal } from '#src/base/xml/edit.ts';
import type { Problem } from './answers.ts';
import { nameOf } from './edit-nodes.ts';

/** `id` includes the prefix, as in `service:web` or `vm:web0`. */
export function removeService(text: string, id: string): EditedText | Problem {
  const [type = '', ...rest] = id.split(':');
  const name = rest.join(':');
  return editCluster(text, (body, places) => {
    const found = places.find(
      (place) => place.name === type && place.path.at(-2) === 'rm' && nameOf(body, place) === name,
    );
    return found === undefined
      ? { problem: `${id} is not defined directly under <rm>` }
      : [removal(body, found)];
  });
}
