/** Adds the witness and self-fencing to cluster.xml, or removes them. A text that needs no change keeps its version. */
import { SELF_METHOD } from '#src/config/fencing/watchdog.ts';
import { elementLines, type XmlText } from '#src/config/import/xml-text.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { RECOMMENDED_ATTRIBUTES } from '#src/config/recommended.ts';
import {
  type Edit,
  type EditedText,
  editCluster,
  insertion,
  insertionAfter,
  removal,
} from '#src/config/xml/edit.ts';
import type { ElementPlace } from '#src/config/xml/places.ts';
import type { Problem } from './answers.ts';
import { nameOf } from './edit-nodes.ts';

const METHODS = 'clusternodes/clusternode/fence/method';

export function hasSelfMethod({ fence }: NodeConfig): boolean {
  return fence.some(({ self }) => self === true);
}

/** `config` is the parsed text. With `selfFencing`, every node must have a fence method. */
export function addWitness(
  text: string,
  { nodes, quorum, watchdog }: ClusterConfig,
  address: string,
  selfFencing: boolean,
): EditedText | Problem {
  return edit(text, (body, find) => {
    const isNew = quorum.witness === undefined;
    const optional = nodes.length === 2 ? { optional: 'yes' } : {};
    const undecided = find('witness').filter(
      ({ start, inside }) => !/\soptional\s*=/.test(body.slice(start, inside)),
    );
    const [anchor] = [...find('heartbeat'), ...find('clusternodes')];
    const policy =
      selfFencing && quorum.noQuorumPolicy === 'freeze' ? { no_quorum_policy: 'stop' } : undefined;
    const added: readonly XmlText[] = [
      ...(isNew ? [{ name: 'witness', attributes: { address, ...optional } }] : []),
      ...(selfFencing && watchdog === undefined
        ? [{ name: 'watchdog', attributes: RECOMMENDED_ATTRIBUTES.watchdog }]
        : []),
      ...(policy && find('cman').length === 0 ? [{ name: 'cman', attributes: policy }] : []),
    ];
    const lastMethods = (selfFencing ? find('clusternodes/clusternode/fence') : []).flatMap((fence) => {
      const methods = find(METHODS).filter(({ start }) => start > fence.start && start < fence.after);
      return methods.some((method) => nameOf(body, method) === SELF_METHOD) ? [] : methods.slice(-1);
    });
    return [
      ...(anchor && added.length > 0 ? [insertionAfter(body, anchor, added.flatMap(elementLines))] : []),
      ...attributeEdits(body, find('cman'), { ...(isNew && DERIVED), ...policy }),
      ...attributeEdits(body, undecided, optional),
      // The witness replaces the ping targets, which would only cause a warning.
      ...(isNew ? find('heartbeat/ping').map((ping) => removal(body, ping)) : []),
      ...lastMethods.map((method) => insertionAfter(body, method, [`<method name="${SELF_METHOD}"/>`])),
    ];
  });
}

/** `<watchdog>` stays, because an armed watchdog keeps running until the next boot. */
export function removeSelfFencing(text: string, { quorum }: ClusterConfig): EditedText | Problem {
  return edit(text, (body, find) => {
    const methods = find(METHODS).filter((method) => nameOf(body, method) === SELF_METHOD);
    const isRequired = methods.length > 0 && quorum.noQuorumPolicy === 'stop';
    return [
      ...methods.map((method) => removal(body, method)),
      ...(isRequired ? attributeEdits(body, find('cman'), { no_quorum_policy: undefined }) : []),
    ];
  });
}

/** `ping` is a router that replaces the witness in detecting which of two nodes is isolated. */
export function removeWitness(text: string, ping: string | undefined): EditedText | Problem {
  return edit(text, (body, find, places) => {
    const [witness] = find('witness');
    if (witness === undefined) return [];
    const target =
      ping === undefined || find('heartbeat/ping').length > 0
        ? undefined
        : insertion(body, places, 'heartbeat', [], [`<ping address="${ping}"/>`]);
    return [
      removal(body, witness),
      ...attributeEdits(body, find('cman'), DERIVED),
      ...(target ? [target] : []),
    ];
  });
}

/** The defaults of these attributes follow from the nodes and the witness. */
const DERIVED = { two_node: undefined, expected_votes: undefined };

/** Sets the attributes on the first element, and removes those that are undefined. An emptied `<cman>` is removed. */
function attributeEdits(
  text: string,
  elements: readonly ElementPlace[],
  attributes: Readonly<Record<string, string | undefined>>,
): readonly Edit[] {
  return elements.flatMap((element, index) => {
    const before = text.slice(element.start, element.inside);
    let tag = before;
    for (const [name, value] of Object.entries(attributes)) {
      tag = tag.replace(new RegExp(`\\s+${name}\\s*=\\s*(["']).*?\\1`, 's'), '');
      if (value !== undefined && index === 0) tag = tag.replace(/\s*\/?>$/, ` ${name}="${value}"$&`);
    }
    if (tag === before) return [];
    return /^<cman\s*\/>$/.test(tag)
      ? removal(text, element)
      : { at: element.start, remove: before.length, insert: tag };
  });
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
    const found = edits(
      body,
      (wanted) => places.filter(({ path }) => path.slice(1).join('/') === wanted),
      places,
    );
    isChanged = found.length > 0;
    return found;
  });
  return isChanged ? edited : { text, diff: [] };
}
