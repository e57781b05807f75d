/** A node's `<fence>` and `<unfence>`. Methods are tried in order, and all devices in a method must succeed. */
import { suggestion } from '#src/base/suggest.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { DEVICE, FENCE, METHOD, UNFENCE, UNFENCE_DEVICE } from '../grammar/nodes.ts';
import type { FenceDevice, FenceMethod } from '../model.ts';
import { readAttributes } from '../reading/attributes.ts';
import { expectNoChildren, readChildren, together } from '../reading/children.ts';
import type { Problems } from '../reading/problems.ts';
import {
  type FenceDeviceTemplate,
  readAction,
  readAgentAttributes,
  readUnfenceAction,
} from './fence-devices.ts';
import type { DeviceUse } from './fence-places.ts';
import { SELF_METHOD } from './watchdog.ts';

export interface FenceContext {
  readonly devices: ReadonlyMap<string, FenceDeviceTemplate>;
  readonly allowNone: boolean;
  readonly problems: Problems;
  /** Collects the names of the devices in use. */
  readonly used: Set<string>;
  /** Every use of a device that could be parsed. */
  readonly uses: DeviceUse[];
  /** The node that each BMC belongs to, keyed by the agent and all its parameters. */
  readonly controllers: Map<string, string>;
}

/** Agents for BMCs. A BMC can control only the host that it is built into. */
export const CONTROLLER = /^fence_(ipmi|ipmilan(plus)?|ilo\w*|idrac|drac\w*|imm|rsa|rsb|redfish(_builtin)?)$/;

/** `elements`: the `<fence>` elements of the node. */
export function readFence(
  node: XmlElement,
  name: string,
  elements: readonly XmlElement[],
  context: FenceContext,
): readonly FenceMethod[] {
  const { problems } = context;
  const fence = together(elements, problems);
  const methods: FenceMethod[] = [];
  if (fence !== undefined) {
    readAttributes(fence, '<fence>', problems, FENCE).finish();
    for (const element of readChildren(fence, FENCE, problems).method) {
      const method = readMethod(element, name, context);
      if (method === undefined) continue;
      if (methods.some((other) => other.name === method.name)) {
        const remedy = `rename this one to "${method.name}-2"`;
        problems.error(
          element,
          `node "${name}": two fence methods are named "${method.name}"`,
          `${remedy}; methods are tried in file order`,
        );
      }
      methods.push(method);
    }
  }
  if ((fence?.children.length ?? 0) === 0) reportNone(fence ?? node, name, context);
  return methods;
}

function reportNone(place: XmlElement, name: string, { allowNone, problems }: FenceContext): void {
  const message = `node "${name}" has no fence method`;
  if (allowNone) {
    problems.warning(
      place,
      message,
      'if the node is lost, its services are not recovered until an operator confirms that it is off',
    );
  } else {
    problems.error(
      place,
      message,
      'add <fence><method ...>, or set allow_none="yes" on <fence_daemon> and recover manually',
    );
  }
}

function readMethod(element: XmlElement, node: string, context: FenceContext): FenceMethod | undefined {
  const { problems } = context;
  const attributes = readAttributes(element, `fence method of node "${node}"`, problems, METHOD);
  const name = attributes.labelled();
  attributes.finish();
  const { device } = readChildren(element, METHOD, problems);
  const devices = device.map((child) => readDevice(child, node, context));
  if (name === SELF_METHOD) {
    const message = `fence method "self" of node "${node}" has a device`;
    if (device.length > 0)
      problems.error(
        element,
        message,
        'this method uses the watchdog of the node; remove the device, or rename the method',
      );
    return { name, devices: [], self: true };
  }
  if (device.length === 0) {
    problems.error(
      element,
      `fence method "${name ?? ''}" of node "${node}" has no device`,
      'add <device name="..."/>',
    );
  }
  const good = devices.filter((found) => found !== undefined);
  if (good.length > 0 && good.length === devices.length && good.every(({ action }) => action === 'on')) {
    problems.error(
      element,
      `fence method "${name}" of node "${node}" never powers off the node`,
      'use action="reboot", or put a device with action="off" first',
    );
  }
  return name === undefined ? undefined : { name, devices: good };
}

/** `elements`: the `<unfence>` elements of the node. */
export function readUnfence(
  name: string,
  elements: readonly XmlElement[],
  context: FenceContext,
): readonly FenceDevice[] {
  const { problems } = context;
  const unfence = together(elements, problems);
  if (unfence === undefined) return [];
  readAttributes(unfence, '<unfence>', problems, UNFENCE).finish();
  const { device } = readChildren(unfence, UNFENCE, problems);
  if (device.length === 0) {
    const message = `<unfence> of node "${name}" has no device`;
    problems.warning(unfence, message, 'add <device name="..."/>, or remove it');
  }
  return device.map((child) => readDevice(child, name, context, 'on')).filter((found) => found !== undefined);
}

/** `only` overrides the action of the fencedevice. */
function readDevice(
  element: XmlElement,
  node: string,
  context: FenceContext,
  only?: 'on',
): FenceDevice | undefined {
  const { problems, devices } = context;
  const label = `device "${element.attributes.get('name')?.value ?? ''}" of node "${node}"`;
  const attributes = readAttributes(element, label, problems, only === undefined ? DEVICE : UNFENCE_DEVICE);
  const name = attributes.labelled();
  const action = only === undefined ? readAction(attributes) : readUnfenceAction(attributes);
  const timeout = attributes.duration('timeout', undefined);
  const own = readAgentAttributes(attributes);
  expectNoChildren(element, problems);
  const template = name === undefined ? undefined : devices.get(name);
  if (name === undefined) return undefined;
  if (template === undefined) {
    attributes.error('name', `unknown fencedevice "${name}"`, suggestion(name, [...devices.keys()]));
    return undefined;
  }
  context.used.add(name);
  const merged = merge(template.attributes, own);
  if (CONTROLLER.test(template.agent)) refuseSharedController(element, node, template.agent, merged, context);
  const found: FenceDevice = {
    name,
    agent: template.agent,
    action: action ?? template.action ?? 'reboot',
    attributes: merged,
    timeout: timeout ?? template.timeout,
  };
  const unfences = only === undefined ? {} : { unfences: true as const };
  context.uses.push({ node, device: found, element, template: template.element, ...unfences });
  return found;
}

/** `<device>` attributes come last, because agents use the last of two synonyms such as `port` and `plug`. */
function merge(
  template: Readonly<Record<string, string>>,
  own: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  const others = Object.entries(template).filter(([name]) => !Object.hasOwn(own, name));
  return { ...Object.fromEntries(others), ...own };
}

/** Rejects a BMC that two nodes share (usually a copy-and-paste error), because the wrong node would be fenced. */
function refuseSharedController(
  element: XmlElement,
  node: string,
  agent: string,
  attributes: Readonly<Record<string, string>>,
  { controllers, problems }: FenceContext,
): void {
  const key = JSON.stringify([agent, ...Object.entries(attributes).sort(([a], [b]) => (a < b ? -1 : 1))]);
  const owner = controllers.getOrInsert(key, node);
  if (owner === node) return;
  const message = `node "${node}" is fenced by the same BMC as node "${owner}"`;
  problems.error(element, message, 'give each node its own BMC, or the wrong node will be powered off');
}
