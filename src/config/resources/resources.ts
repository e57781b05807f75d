/** Resources, either defined in `<resources>` and used through `ref`, or defined inline. */
import { suggestion } from '#src/base/suggest.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { REFERENCE_RULE } from '../grammar/resource-rules.ts';
import type { ResourceConfig } from '../model.ts';
import { type Attributes, readAttributes } from '../reading/attributes.ts';
import type { Problems } from '../reading/problems.ts';
import { mergeActions, readActions } from './actions.ts';
import { completeAttributes, type UniqueValues } from './agent-attributes.ts';
import type { Surroundings } from './inheritance.ts';
import { FORBIDDEN, SHAREABLE, sharingHint, TYPES_WITHOUT_AGENT } from './known-types.ts';
import { mergeMeta, readMeta, warnAboutCounters } from './meta-attributes.ts';
import { type ResourceDefaults, withDefaults } from './resource-defaults.ts';
import { isAction, type ResourceDefinition, readDefinition, typeOf } from './resource-definition.ts';

export interface ResourceReader {
  /** The children of `<resources>`. Call it before any service is read. */
  define(elements: readonly XmlElement[]): void;
  /** Reads the resources inside an element of a service. `service` is the label used in messages. */
  use(elements: readonly XmlElement[], service: string, around: Surroundings): readonly ResourceConfig[];
  /** Reports unresolved references. Call it after all services are read. */
  finish(): void;
}

/** The hint for a duplicate name. */
export const TAKEN_HINT = 'choose a unique name';

interface Reference {
  readonly attributes: Attributes;
  readonly type: string;
  readonly ref: string;
}

export function createResourceReader(
  agents: AgentRegistry,
  defaults: ResourceDefaults,
  problems: Problems,
): ResourceReader {
  const defined = new Map<string, ResourceDefinition>();
  const inline = new Map<string, { readonly element: XmlElement; readonly service: string }>();
  const uses = new Map<string, { readonly line: number; readonly service: string }>();
  const unique: UniqueValues = new Map();
  const unresolved: Reference[] = [];

  /** Reports a missing or duplicate name and returns undefined for it. */
  function define(element: XmlElement): ResourceDefinition | undefined {
    const known = typeOf(element, agents, problems);
    if (known === undefined) return undefined;
    const definition = readDefinition(withDefaults(element, known.type, defaults), known, unique, problems);
    if (definition === undefined) return undefined;
    const first = defined.get(definition.id)?.element ?? inline.get(definition.id)?.element;
    if (first === undefined) return definition;
    const message = `the name is already used by the ${known.type} on line ${first.at.line}`;
    definition.reader.error(definition.primary, message, sharingHint(known.type) ?? TAKEN_HINT);
    return undefined;
  }

  function useOne(element: XmlElement, service: string, around: Surroundings): ResourceConfig | undefined {
    const isReference = element.attributes.has('ref');
    const found = isReference ? refer(element, service) : define(element);
    if (found === undefined) {
      // Still check the nested resources.
      useAll(element.children, service, around);
      return undefined;
    }
    if (!isReference) inline.set(found.id, { element, service });
    const { type, name, id, agent, actions, meta } = found;
    if (agent === undefined) {
      const hint = TYPES_WITHOUT_AGENT[type] || undefined;
      const message = `${service}: this version has no agent for type ${type}, so the service will not be started`;
      problems.warning(
        element,
        message,
        hint === undefined ? undefined : `${hint} may work as a replacement`,
      );
    }
    warnAboutCounters(found.at, meta);
    refuseForbidden(element, type, around);
    const attributes =
      agent === undefined
        ? found.attributes
        : completeAttributes(found.reader, agent, found.attributes, around, element, problems);
    const inner = [...around, { type, attributes: { name, ...attributes } }];
    const children = useAll(element.children, service, inner);
    return { ...meta, type, name, id, attributes, actions, children };
  }

  function refuseForbidden(element: XmlElement, type: string, around: Surroundings): void {
    const parent = around.at(-1)?.type ?? '';
    if (FORBIDDEN[parent]?.includes(type) !== true) return;
    const message = `<${type}> is not allowed inside <${parent}>; rgmanager silently ignored it`;
    const hint =
      parent === 'nfsserver'
        ? 'use one <nfsserver> with its <nfsclient> elements directly inside, which is what rgmanager started'
        : `put it next to <${parent}>, or inside the file system that it exports`;
    problems.error(element, message, hint);
  }

  function refer(element: XmlElement, service: string): ResourceDefinition | undefined {
    const known = typeOf(element, agents, problems);
    if (known === undefined) return undefined;
    const { type } = known;
    const label = `${type} ref "${element.attributes.get('ref')?.value ?? ''}"`;
    const attributes = readAttributes(element, label, problems, REFERENCE_RULE);
    const ref = attributes.required('ref');
    const meta = readMeta(attributes);
    const actions = readActions(element.children.filter(isAction), type, attributes.label, problems);
    for (const { name, nameAt } of attributes.rest()) {
      const place = { at: nameAt, path: element.path };
      const message = `${attributes.label}: ${name} is ignored when ref is used`;
      problems.warning(place, message, 'set it where the resource is defined');
    }
    if (ref === undefined) return undefined;
    const definition = defined.get(`${type}:${ref}`);
    if (definition === undefined) {
      unresolved.push({ attributes, type, ref });
      return undefined;
    }
    if (isSecondUse(attributes, definition, service)) return undefined;
    return {
      ...definition,
      at: attributes,
      actions: mergeActions(definition.actions, actions),
      meta: mergeMeta(definition.meta, meta),
    };
  }

  /**
   * Reports a resource that is already in use. rgmanager allows some types to be used by several services, or several
   * times under different parents in one service. For other types it skips the second use, and so do the Picket tools
   * that continue despite errors.
   */
  function isSecondUse(attributes: Attributes, { id, type }: ResourceDefinition, service: string): boolean {
    if (SHAREABLE.has(type)) return false;
    const first = uses.get(id);
    if (first === undefined) {
      uses.set(id, { line: attributes.element.at.line, service });
      return false;
    }
    const message = `the resource is already used by ${first.service} on line ${first.line}`;
    const hint = 'a resource can belong to only one service, because it could otherwise run on two nodes';
    attributes.error('ref', message, hint);
    return true;
  }

  function useAll(
    elements: readonly XmlElement[],
    service: string,
    around: Surroundings,
  ): readonly ResourceConfig[] {
    const resources: ResourceConfig[] = [];
    for (const element of elements) {
      if (isAction(element)) continue;
      if (element.name === 'service')
        problems.structural(element, `${service}: a service cannot contain another service`);
      else {
        const resource = useOne(element, service, around);
        if (resource !== undefined) resources.push(resource);
      }
    }
    return resources;
  }

  return {
    define(elements) {
      for (const element of elements) {
        const definition = define(element);
        if (definition !== undefined) defined.set(definition.id, definition);
        for (const child of element.children) {
          if (isAction(child)) continue;
          const message = `<${child.name}> is ignored inside <resources><${element.name}>`;
          problems.warning(child, message, 'nest resources where a service uses them');
        }
      }
    },
    use: useAll,
    finish() {
      const known = Map.groupBy(defined.values(), (each) => each.type);
      for (const { attributes, type, ref } of unresolved) {
        const other = inline.get(`${type}:${ref}`);
        if (other !== undefined) {
          const message = `"${ref}" is defined inside ${other.service} on line ${other.element.at.line} and belongs to that service`;
          attributes.error('ref', message, 'define it in <resources> to use it with ref');
          continue;
        }
        const names = (known.get(type) ?? []).map((each) => each.name);
        attributes.error('ref', `${type} "${ref}" is not defined in <resources>`, suggestion(ref, names));
      }
    },
  };
}
