/** The message for a service that is not defined in cluster.xml. */
import { nearest } from '#src/base/suggest.ts';

/** `id` includes the type: `service:web`. */
export function noSuchService(id: string, services: readonly Named[]): string {
  const meant = serviceNear(id, services);
  return `${id} is not defined in cluster.xml${meant === undefined ? '' : `; did you mean ${meant}?`}`;
}

/** Suggests a service for a name that is misspelled, has the wrong type, or has none (`web0` for `vm:web0`). */
export function serviceNear(id: string, services: readonly Named[]): string | undefined {
  const ids = services.map((one) => one.instanceOf ?? one.id);
  const byName = new Map(ids.map((one) => [nameOf(one), one]));
  const name = nameOf(id);
  return byName.get(name) ?? nearest(id, ids) ?? byName.get(nearest(name, byName.keys()) ?? '');
}

interface Named {
  readonly id: string;
  readonly instanceOf?: string | undefined;
}

function nameOf(id: string): string {
  return id.slice(id.indexOf(':') + 1);
}

/** A name without a type, such as `web`, means `service:web`. */
export function serviceId(name: string): string {
  return name.includes(':') ? name : `service:${name}`;
}

/** On the command line, a name without a type refers to a guest if no service has that name. */
export function candidateIds(name: string): readonly string[] {
  return name.includes(':') ? [name] : [`service:${name}`, `vm:${name}`];
}
