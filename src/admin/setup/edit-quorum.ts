/** Adapts `<cman>` and the ping targets in cluster.xml to a change of the nodes or the witness. */
import { elementLines } from '#src/admin/import/xml-text.ts';
import { insertion, insertionBefore, removal } from '#src/base/xml/edit.ts';
import type { ElementPlace } from '#src/base/xml/places.ts';
import type { Edit } from '#src/base/xml/version.ts';
import { defaultPolicy } from '#src/config/membership/quorum.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { type ClusterShape, deriveQuorum } from './quorum-settings.ts';

export function hasSelfMethod({ fence }: NodeConfig): boolean {
  return fence.some(({ self }) => self === true);
}

export function shapeOf({ nodes, quorum }: ClusterConfig): ClusterShape {
  return {
    nodes: nodes.length,
    voters: nodes.filter(({ votes }) => votes > 0).length,
    hasWitness: quorum.witness !== undefined,
    hasSelfFencing: nodes.some(hasSelfMethod),
  };
}

/** Returns the elements at a path below `<cluster>`. */
export function elementsAt(places: readonly ElementPlace[], wanted: string): readonly ElementPlace[] {
  return places.filter(({ path }) => path.slice(1).join('/') === wanted);
}

/** `config` is the parsed text. `router` becomes the ping target if the cluster needs one and has none. */
export function quorumEdits(
  text: string,
  places: readonly ElementPlace[],
  config: ClusterConfig,
  change: Partial<ClusterShape>,
  router?: string,
): readonly Edit[] {
  const find = (path: string): readonly ElementPlace[] => elementsAt(places, path);
  const has = ({ start, inside }: ElementPlace, name: string): boolean =>
    new RegExp(`\\s${name}\\s*=`).test(text.slice(start, inside));
  const before = shapeOf(config);
  const current = config.quorum.noQuorumPolicy;
  const written = find('cman').some((one) => has(one, 'no_quorum_policy')) ? current : undefined;
  // A pair whose services survive a switch restart must not begin to stop them because it has grown.
  const after = { ...before, policy: current === 'freeze' ? current : written, ...change };
  const { policy, needsPingTarget } = deriveQuorum(after);
  const changesVotes = after.nodes !== before.nodes || after.hasWitness !== before.hasWitness;
  const cman = {
    // The defaults of these attributes follow from the nodes and the witness, unless a pair has further nodes.
    ...(changesVotes && {
      two_node: needsPingTarget && after.nodes > 2 ? 'yes' : undefined,
      expected_votes: undefined,
    }),
    ...(written !== (policy ?? defaultPolicy(after.nodes)) && { no_quorum_policy: policy }),
  };
  const [nodes] = find('clusternodes');
  const created = {
    ...(cman.two_node && { two_node: cman.two_node }),
    ...(policy && { no_quorum_policy: policy }),
  };
  const pings = find('heartbeat/ping');
  const addsPing = needsPingTarget && router !== undefined && pings.length === 0;
  return [
    ...attributeEdits(text, find('cman'), cman),
    // A third vote replaces the ping targets, which would only cause a warning.
    ...(changesVotes && !needsPingTarget ? pings.map((ping) => removal(text, ping)) : []),
    addsPing ? insertion(text, places, 'heartbeat', [], [`<ping address="${router}"/>`]) : undefined,
    nodes && Object.keys(created).length > 0 && find('cman').length === 0
      ? insertionBefore(text, nodes, elementLines({ name: 'cman', attributes: created }))
      : undefined,
  ].filter((edit) => edit !== undefined);
}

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
