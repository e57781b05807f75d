/** `<action name="status" depth="*" interval="30" timeout="10"/>`: overrides the agent's default timing. */
import { didYouMean } from '#src/base/suggest.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { ACTION, CALLED_ACTIONS, UNCALLED_ACTIONS } from '../grammar/services.ts';
import type { ActionOverride } from '../model.ts';
import { oneOf } from '../reading/attribute-values.ts';
import { type Attributes, readAttributes } from '../reading/attributes.ts';
import type { Problems } from '../reading/problems.ts';

export function readActions(
  elements: readonly XmlElement[],
  type: string,
  label: string,
  problems: Problems,
): readonly ActionOverride[] {
  return elements.flatMap((element) => readAction(element, type, `${label}, <action>`, problems));
}

/** Timing set where a resource is used overrides the timing in its definition, action by action. */
export function mergeActions(
  defined: readonly ActionOverride[],
  used: readonly ActionOverride[],
): readonly ActionOverride[] {
  const kept = defined.filter(
    (action) => !used.some((other) => other.name === action.name && other.depth === action.depth),
  );
  return [...kept, ...used];
}

function readAction(
  element: XmlElement,
  type: string,
  label: string,
  problems: Problems,
): readonly ActionOverride[] {
  const attributes = readAttributes(element, label, problems, ACTION);
  const name = readName(attributes);
  if (type === 'ocf' && (name === 'promote' || name === 'demote'))
    attributes.warning(
      'name',
      `action "${name}" is ignored: promotable OCF agents require Pacemaker`,
      'run one instance on shared storage or on a <drbd> resource',
    );
  // As in rgmanager, a missing depth means every depth.
  const everyDepth = (attributes.text('depth') ?? '*') === '*';
  const depth = everyDepth ? '*' : attributes.integer('depth', 0);
  const interval = attributes.duration('interval', undefined);
  // A timeout of 0 selects the agent's default. In rgmanager it meant no timeout.
  const timeout = attributes.duration('timeout', undefined) || undefined;
  attributes.finishLeaf();
  if (name === undefined) return [];
  return [{ name: name === 'status' ? 'monitor' : name, depth, interval, timeout }];
}

/** Reports an action name that is missing, unknown or never called, and returns undefined for it. */
function readName(attributes: Attributes): string | undefined {
  const name = attributes.required('name')?.toLowerCase();
  if (name === undefined || CALLED_ACTIONS.some((action) => action === name)) return name;
  if (UNCALLED_ACTIONS.some((action) => action === name)) {
    attributes.warning('name', `action "${name}" is ignored: Picket never calls it`);
  } else {
    const hint = didYouMean(name, CALLED_ACTIONS);
    attributes.wrong('name', `name must be ${oneOf(CALLED_ACTIONS)}, not "${name}"`, hint);
  }
  return undefined;
}
