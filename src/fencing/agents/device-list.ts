/** Lists the distinct fence devices of a node, with labels that distinguish the outlets of a power switch. */
import { sameJson } from '#src/base/json.ts';
import { CONTROLLER } from '#src/config/fencing/fence-methods.ts';
import { programOf } from '#src/config/fencing/idle-agents.ts';
import { powerSource } from '#src/config/fencing/power-sources.ts';
import type { FenceDevice, FenceMethod, NodeConfig } from '#src/config/model.ts';
import { driverOf } from '#src/fencing/drivers/select.ts';

export interface ListedDevice {
  /** For example `ipmi_n02`, or `pdu (port 7)` if the node uses several outlets of the device. */
  readonly label: string;
  readonly method: string;
  readonly device: FenceDevice;
}

/** Returns a node's fence devices in file order. Entries that differ only in their action are merged. */
export function fenceDevices({ fence }: Pick<NodeConfig, 'fence'>): readonly ListedDevice[] {
  const all = fence.flatMap(({ name, devices }) => devices.map((device) => ({ method: name, device })));
  const unique = all.filter(
    ({ device }, index) => all.findIndex((other) => sameDevice(other.device, device)) === index,
  );
  return unique.map(({ method, device }) => {
    const isShared = unique.filter((other) => other.device.name === device.name).length > 1;
    return { label: isShared ? `${device.name} (${outlet(device)})` : device.name, method, device };
  });
}

/** Whether a device of the node can read the watchdog timer of its BMC, which is not possible through ipmitool. */
export function canReadTimer(node: Pick<NodeConfig, 'fence'>): boolean {
  const { device } = fenceDevices(node).find((one) => driverOf(one.device.agent).readWatchdog) ?? {};
  return device !== undefined && !driverOf(device.agent).needsPrograms?.(device);
}

export function sameDevice(a: FenceDevice, b: FenceDevice): boolean {
  return a.name === b.name && sameJson(a.attributes, b.attributes);
}

/** Whether two devices of one node reach its BMC with different agents, such as IPMI and Redfish. */
export function sharesBmc(a: FenceDevice, b: FenceDevice): boolean {
  const isBmc = (one: FenceDevice): boolean =>
    CONTROLLER.test(programOf(one.agent)) && powerSource(one) === 'host';
  return a.agent !== b.agent && isBmc(a) && isBmc(b);
}

/** The current and old names of the attribute that selects an outlet, guest or blade. */
export const PLUG_ATTRIBUTES: readonly string[] = ['plug', 'port'];

function outlet({ attributes }: FenceDevice): string {
  const name = PLUG_ATTRIBUTES.find((key) => attributes[key] !== undefined);
  return name === undefined ? 'with other attributes' : `${name} ${attributes[name]}`;
}

/** Returns the methods that use a fence device, which excludes self-fencing by watchdog. */
export function deviceMethods(node: Pick<NodeConfig, 'fence'> | undefined): readonly FenceMethod[] {
  return (node?.fence ?? []).filter(({ self }) => self !== true);
}
