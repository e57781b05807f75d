/** `<fencedevices>` and `<fence_daemon>`: the devices that fence nodes, and the delays before fencing. */
import { durationHelp, parseDuration, SECOND } from '#src/base/duration.ts';
import type { Millis } from '#src/base/ports.ts';
import { FENCE_LOOP_LIMIT } from '#src/config/defaults.ts';
import { attributePlace, emptyElement, type XmlElement } from '#src/config/xml/element.ts';
import {
  FENCE_ACTIONS,
  FENCE_DAEMON,
  FENCEDEVICE,
  FENCEDEVICES,
  OLD_FENCE_ACTIONS,
} from '../grammar/nodes.ts';
import type { FencingConfig } from '../model.ts';
import { oneOf } from '../reading/attribute-values.ts';
import { type Attributes, readAttributes } from '../reading/attributes.ts';
import { expectNoChildren, readChildren } from '../reading/children.ts';
import type { Problems } from '../reading/problems.ts';
import { idleAgent } from './idle-agents.ts';
import { leavesRunning } from './storage-agents.ts';

export interface FenceDeviceTemplate {
  readonly element: XmlElement;
  readonly name: string;
  readonly agent: string;
  readonly action: string | undefined;
  readonly timeout: Millis;
  readonly attributes: Readonly<Record<string, string>>;
}

const DEFAULT_TIMEOUT: Millis = 60 * SECOND;
/** Password parameters. fence-agents also accepts each as `NAME_script`, a program that prints the value. */
const PASSWORD = /^(passwd|password|snmp_priv_passwd|snmp_priv_password)$/;
const AGENT = /^(\/[^\s]*[^\s/]|[A-Za-z0-9_][\w.+-]*)$/;

/** Returns fence devices by name. A device with errors is kept, so that references to it cause no further errors. */
export function readFenceDevices(
  element: XmlElement | undefined,
  problems: Problems,
  dangerous: Problems['error'],
): ReadonlyMap<string, FenceDeviceTemplate> {
  const devices = new Map<string, FenceDeviceTemplate>();
  if (element === undefined) return devices;
  readAttributes(element, '<fencedevices>', problems, FENCEDEVICES).finish();
  for (const child of readChildren(element, FENCEDEVICES, problems).fencedevice) {
    const label = `fencedevice "${child.attributes.get('name')?.value ?? ''}"`;
    const attributes = readAttributes(child, label, problems, FENCEDEVICE);
    const name = attributes.labelled();
    const agent = attributes.required('agent');
    if (agent !== undefined && !AGENT.test(agent)) {
      const hint = 'use a program name such as fence_ipmilan, or an absolute path';
      attributes.error('agent', `agent "${agent}" is not a valid program name`, hint);
    }
    warnAboutAgent(attributes, agent, dangerous);
    const action = readAction(attributes);
    const timeout = attributes.duration('timeout', DEFAULT_TIMEOUT);
    const rest = readAgentAttributes(attributes);
    expectNoChildren(child, problems);
    if (name === undefined) continue;
    const device = { element: child, name, agent: agent ?? '', action, timeout, attributes: rest };
    const duplicate = devices.get(name);
    if (duplicate === undefined) devices.set(name, device);
    else if (!isSame(duplicate, device)) {
      const message = `the name is already used by the fencedevice on line ${duplicate.element.at.line}`;
      attributes.error('name', message, 'rename this device, here and in <device name="...">');
    }
  }
  return devices;
}

function isSame(a: FenceDeviceTemplate, b: FenceDeviceTemplate): boolean {
  const serialized = ({ agent, action, timeout, attributes }: FenceDeviceTemplate): string =>
    JSON.stringify([agent, action, timeout, Object.entries(attributes).toSorted()]);
  return serialized(a) === serialized(b);
}

/** Reports an agent that cannot work with Picket, or that can succeed while the node is still running. */
function warnAboutAgent(
  attributes: Attributes,
  agent: string | undefined,
  dangerous: Problems['error'],
): void {
  if (agent === undefined) return;
  const idle = idleAgent(agent);
  const { element, label } = attributes;
  if (idle?.pretends === true)
    dangerous(attributePlace(element, 'agent'), `${label}: ${agent} ${idle.does}`, idle.wayOut);
  else if (idle !== undefined) attributes.warning('agent', `${agent} ${idle.does}`, idle.wayOut);
  if (!leavesRunning(agent)) return;
  const message = `${agent} only cuts off storage access, so the node keeps running and keeps its addresses`;
  attributes.warning('agent', message, 'add a method that powers off the node');
}

/** `option` is the legacy name for `action`. If both are set, `action` takes precedence. */
export function readAction(attributes: Attributes): string | undefined {
  const [action, option] = ['action', 'option'].map((name) => readFenceAction(attributes, name));
  return action ?? option;
}

/** The only valid action in `<unfence>` is `on`, which restores the access that fencing removed. */
export function readUnfenceAction(attributes: Attributes): 'on' {
  for (const name of ['action', 'option']) {
    const value = attributes.text(name);
    if (value === undefined || presentAction(value) === 'on') continue;
    const message = `${name} must be on, not "${value}"`;
    attributes.wrong(name, message, '<unfence> restores the access that fencing removed');
  }
  return 'on';
}

function presentAction(value: string): string {
  const word = value.toLowerCase();
  return OLD_FENCE_ACTIONS[word] ?? word;
}

function readFenceAction(attributes: Attributes, name: string): string | undefined {
  const value = attributes.text(name);
  const action = FENCE_ACTIONS.find((word) => word === presentAction(value ?? ''));
  if (value !== undefined && action === undefined) {
    const message = `${name} must be ${oneOf(FENCE_ACTIONS)}, not "${value}"`;
    attributes.wrong(name, message, 'only these actions can confirm that a node is off');
  }
  return action;
}

/** Attributes passed unchanged to the fence agent. It reads one per line, so values must not contain line breaks. */
export function readAgentAttributes(attributes: Attributes): Readonly<Record<string, string>> {
  const rest = attributes.rest();
  for (const { name, value } of rest) {
    if (/[\r\n]/.test(value)) attributes.error(name, `the value of ${name} contains a line break`);
    if (PASSWORD.test(name) && value.trim() !== '') {
      const hint = `use ${name}_script="/etc/picket/..." to read it from a program`;
      attributes.warning(name, 'a password is stored in this file', hint);
    }
  }
  return Object.fromEntries(rest.map(({ name, value }) => [name, value]));
}

/** Reads `<fence_daemon>`. Both delays default to 0. With `cleanStart`, nodes that never joined are not fenced. */
export function readFenceDaemon(
  element: XmlElement | undefined,
  cluster: XmlElement,
  problems: Problems,
): { readonly fencing: FencingConfig; readonly cleanStart: boolean } {
  const daemon = element ?? emptyElement('fence_daemon', cluster);
  const attributes = readAttributes(daemon, '<fence_daemon>', problems, FENCE_DAEMON);
  const postFailDelay = readPostDelay(attributes, 'post_fail_delay', 'remove it');
  const startup = 'to avoid fencing nodes that never joined, use <cman startup_fencing="no"/>';
  const postJoinDelay = readPostDelay(attributes, 'post_join_delay', startup);
  const loopLimit = attributes.integer('fence_loop_limit', FENCE_LOOP_LIMIT);
  const fencing = {
    postFailDelay,
    fenceDelay: readFenceDelay(attributes),
    allowNone: attributes.flag('allow_none', false),
    // An early fence relies on a reading of off, so a restart of the BMC must not fit between two checks.
    checkInterval: attributes.duration('fence_check_interval', 45 * SECOND),
    ...(postJoinDelay > 0 && { postJoinDelay }),
    ...(loopLimit !== FENCE_LOOP_LIMIT && { loopLimit }),
  };
  const cleanStart = attributes.flag('clean_start', false);
  attributes.finishLeaf();
  return { fencing, cleanStart };
}

/** fenced accepted -1 (wait forever) only on its command line. In cluster.conf, that value never had an effect. */
function readPostDelay(attributes: Attributes, name: string, wayOut: string): Millis {
  if (attributes.text(name) !== '-1') return attributes.duration(name, 0);
  attributes.warning(name, `${name}="-1" is ignored, as it was by fenced`, wayOut);
  return 0;
}

function readFenceDelay(attributes: Attributes): Millis | 'auto' {
  const value = attributes.text('fence_delay') ?? 'auto';
  if (value.toLowerCase() === 'auto') return 'auto';
  if (parseDuration(value, 'plain') !== undefined) {
    return attributes.duration('fence_delay', 0);
  }
  attributes.wrong(
    'fence_delay',
    `fence_delay must be auto or a duration, not "${value}"`,
    durationHelp(value, 'plain'),
  );
  return 'auto';
}
