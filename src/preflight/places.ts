/** Finds the position of a resource, or one of its attributes, in cluster.xml. */
import type { AgentRegistry } from '#src/config/agent.ts';
import { primaryOf } from '#src/config/grammar/resource-rules.ts';
import type { Place } from '#src/config/reading/problems.ts';
import type { XmlElement } from '#src/config/xml/element.ts';

/** Returns the position of the first listed attribute that is present, or else of the resource's element. */
export type PlaceOf = (id: string, ...attributes: readonly string[]) => Place;

export const WHOLE_FILE: Place = { at: { line: 1, column: 1 }, path: '/' };

export function resourcePlaces(cluster: XmlElement, agents: AgentRegistry): PlaceOf {
  const elements = new Map<string, XmlElement>();
  const learn = (element: XmlElement): void => {
    const type = element.name;
    const name = element.attributes.get(primaryOf(type, agents.find(type)))?.value.trim();
    const isDefined = name !== undefined && !element.attributes.has('ref');
    if (isDefined && !elements.has(`${type}:${name}`)) elements.set(`${type}:${name}`, element);
    for (const child of element.children) learn(child);
  };
  for (const { name, children } of cluster.children)
    if (name === 'rm') for (const child of children) learn(child);
  return (id, ...attributes) => placeIn(elements.get(id) ?? cluster, ...attributes);
}

export function placeIn(element: XmlElement, ...attributes: readonly string[]): Place {
  const written = attributes.flatMap((name) => element.attributes.get(name) ?? []);
  return { at: written[0]?.at ?? element.at, path: element.path };
}
