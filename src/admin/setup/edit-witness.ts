/** Adds the witness and self-fencing to cluster.xml, or removes them. A text that needs no change keeps its version. */
import { elementLines, type XmlText } from '#src/admin/import/xml-text.ts';
import { type EditedText, editCluster, insertionAfter, removal } from '#src/base/xml/edit.ts';
import type { ElementPlace } from '#src/base/xml/places.ts';
import type { Edit } from '#src/base/xml/version.ts';
import { voteEdits } from '#src/config/edit/node-votes.ts';
import { SELF_METHOD } from '#src/config/fencing/watchdog.ts';
import { pairOf } from '#src/config/membership/pair.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Problem } from './answers.ts';
import { nameOf, withoutVote } from './edit-nodes.ts';
import { elementsAt, hasSelfMethod, quorumEdits } from './edit-quorum.ts';

const METHODS = 'clusternodes/clusternode/fence/method';

/** `config` is the parsed text. With `selfFencing`, every node must have a fence method. */
export function addWitness(
  text: string,
  config: ClusterConfig,
  address: string,
  selfFencing: boolean,
): EditedText | Problem {
  const { quorum, watchdog } = config;
  return edit(text, (body, find, places) => {
    const isNew = quorum.witness === undefined;
    const [anchor] = [...find('heartbeat'), ...find('clusternodes')];
    const added: readonly XmlText[] = [
      ...(isNew ? [{ name: 'witness', attributes: { address } }] : []),
      ...(selfFencing && watchdog === undefined ? [{ name: 'watchdog' }] : []),
    ];
    const lastMethods = (selfFencing ? find('clusternodes/clusternode/fence') : []).flatMap((fence) => {
      const methods = find(METHODS).filter(({ start }) => start > fence.start && start < fence.after);
      return methods.some((method) => nameOf(body, method) === SELF_METHOD) ? [] : methods.slice(-1);
    });
    return [
      ...(anchor && added.length > 0 ? [insertionAfter(body, anchor, added.flatMap(elementLines))] : []),
      ...quorumEdits(body, places, config, {
        hasWitness: true,
        ...(selfFencing && { hasSelfFencing: true }),
      }),
      ...lastMethods.map((method) => insertionAfter(body, method, [`<method name="${SELF_METHOD}"/>`])),
    ];
  });
}

/** `<watchdog>` stays, because an armed watchdog keeps running until the next boot. */
export function removeSelfFencing(text: string, config: ClusterConfig): EditedText | Problem {
  return edit(text, (body, find, places) => {
    const methods = find(METHODS).filter((method) => nameOf(body, method) === SELF_METHOD);
    const wasRequired = methods.length > 0 && config.quorum.noQuorumPolicy === 'stop';
    const change = { hasSelfFencing: false, policy: undefined };
    return [
      ...methods.map((method) => removal(body, method)),
      ...(wasRequired ? quorumEdits(body, places, config, change) : []),
    ];
  });
}

/** `router` replaces the witness in detecting which of two nodes is isolated. */
export function removeWitness(
  text: string,
  config: ClusterConfig,
  router: string | undefined,
): EditedText | Problem {
  // The other nodes of a pair replace the witness's vote if self-fencing needs a majority.
  const isPromoted = pairOf(config.nodes).length > 0 && config.nodes.some(hasSelfMethod);
  const promoted = isPromoted ? withoutVote(config.nodes) : [];
  const change = { hasWitness: false, ...(promoted.length > 0 && { voters: config.nodes.length }) };
  return edit(text, (body, find, places) =>
    find('witness').flatMap((witness) => [
      removal(body, witness),
      ...voteEdits(body, places, promoted, true),
      ...quorumEdits(body, places, config, change, router),
    ]),
  );
}

/** `find` returns the elements at a path below `<cluster>`. */
function edit(
  text: string,
  edits: (
    body: string,
    find: (path: string) => readonly ElementPlace[],
    places: readonly ElementPlace[],
  ) => readonly Edit[],
): EditedText | Problem {
  let isChanged = true;
  const edited = editCluster(text, (body, places) => {
    const found = edits(body, (wanted) => elementsAt(places, wanted), places);
    isChanged = found.length > 0;
    return found;
  });
  return isChanged ? edited : { text, diff: [] };
}
