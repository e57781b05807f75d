/** Plans a `<method>`: which devices to power off, how to verify the result, and which devices to power on later. */
import { leavesRunning } from '#src/config/fencing/storage-agents.ts';
import type { FenceDevice, FenceMethod } from '#src/config/model.ts';
import type { AgentMetadata } from '#src/fencing/agents/metadata.ts';
import type { RequestedFenceAction } from '#src/fencing/fence-types.ts';

export interface PlannedPowerOff {
  readonly device: FenceDevice;
  /** `reboot` is only for agents without `off`. The target restarts automatically, so status cannot confirm it off. */
  readonly command: 'off' | 'reboot';
  /** Whether status can confirm the target off. The API requires status, so it is assumed if there is no metadata. */
  readonly verifiable: boolean;
  /** Whether "off" in the precheck means that the node has no power. False for storage and network fencing. */
  readonly cutsPower: boolean;
  /** Set for storage, network and kdump agents, after whose fence the host may still respond. */
  readonly leavesHostUp?: true;
  /** The device reported "off" while the node was alive, so it must report "on" right before the command. */
  readonly doubted?: true;
}

export interface MethodPlan {
  readonly kind: 'plan';
  readonly method: string;
  /** The devices to power off, in order; at least one. The target is fenced when all are confirmed off. */
  readonly off: readonly PlannedPowerOff[];
  /** Devices to power on after the fence has been recorded, in this order. */
  readonly on: readonly FenceDevice[];
  /** The devices in `on` that cannot read the power, if there are any. */
  readonly unreadable?: readonly FenceDevice[];
}

export interface UnusableMethod {
  readonly kind: 'unusable';
  readonly method: string;
  readonly device: string;
  readonly reason: string;
}

/** Returns an agent's metadata, or undefined if it provides none. */
export type Abilities = (agent: string) => AgentMetadata | undefined;

type Line = 'off' | 'on' | 'reboot';

/** Values of `action` in existing cluster.conf files. */
const LINES: ReadonlyMap<string, Line> = new Map<string, Line>([
  ['', 'reboot'],
  ['reboot', 'reboot'],
  ['cycle', 'reboot'],
  ['reset', 'reboot'],
  ['off', 'off'],
  ['disable', 'off'],
  ['on', 'on'],
  ['enable', 'on'],
]);

/** Never throws. An unusable method is returned as a value, so that the next one can be tried. */
export function planMethod(
  method: FenceMethod,
  requested: RequestedFenceAction,
  abilities: Abilities,
  doubted: (device: FenceDevice) => boolean = () => false,
): MethodPlan | UnusableMethod {
  const unusable = (device: string, reason: string): UnusableMethod => ({
    kind: 'unusable',
    method: method.name,
    device,
    reason,
  });
  const lines: { readonly device: FenceDevice; readonly line: Line }[] = [];
  for (const device of method.devices) {
    const line = LINES.get(device.action.toLowerCase());
    if (line === undefined) {
      return unusable(device.name, `action="${device.action}" is not a fence action; use reboot, off or on`);
    }
    lines.push({ device, line });
  }
  const off = lines
    .filter(({ line }) => line !== 'on')
    .map(({ device }) => planPowerOff(device, abilities(device.agent)))
    .map((planned) => (doubted(planned.device) ? { ...planned, doubted: true as const } : planned));
  if (off.length === 0) return unusable('', 'this method has no device that powers the node off');
  if (requested === 'off') {
    const blind = off.find(({ command }) => command === 'reboot');
    if (blind !== undefined)
      return unusable(blind.device.name, `${blind.device.agent} can only reboot, not power off`);
  }
  const on = onLines(lines, requested).filter((device) => canRestore(device, abilities(device.agent)));
  const unreadable = on.filter(({ agent }) => abilities(agent)?.actions.has('status') === false);
  return { kind: 'plan', method: method.name, off, on, ...(unreadable.length > 0 && { unreadable }) };
}

/** Returns the devices with an explicit `on` action or, if there are none, the devices to reboot. */
function onLines(
  lines: readonly { readonly device: FenceDevice; readonly line: Line }[],
  requested: RequestedFenceAction,
): readonly FenceDevice[] {
  if (requested === 'off') return [];
  const explicit = lines.filter(({ line }) => line === 'on');
  const implied = lines.filter(({ line }) => line === 'reboot' || (requested === 'reboot' && line === 'off'));
  return (explicit.length > 0 ? explicit : implied).map(({ device }) => device);
}

function planPowerOff(device: FenceDevice, metadata: AgentMetadata | undefined): PlannedPowerOff {
  const isPower = !leavesRunning(device.agent) && metadata?.actions.has('reboot') !== false;
  const kind = isPower ? {} : { leavesHostUp: true as const };
  if (metadata === undefined) return { device, command: 'off', verifiable: true, cutsPower: false, ...kind };
  const { actions } = metadata;
  const command = !actions.has('off') && actions.has('reboot') ? 'reboot' : 'off';
  const verifiable = command === 'off' && actions.has('status');
  return {
    device,
    command,
    verifiable,
    cutsPower: verifiable && isPower,
    ...kind,
  };
}

/**
 * Whether a device is switched on again after the fence. This applies only to power agents, which are recognized by
 * their `reboot` action. With other agents, `on` restores the disks or network of a node that may still be running its
 * services, so the node must request that itself after its next boot. If the agent can only reboot, the node is already
 * on.
 */
function canRestore({ agent }: FenceDevice, metadata: AgentMetadata | undefined): boolean {
  // Check the agent's name first, because a failed query would leave a storage or network agent without metadata.
  if (leavesRunning(agent)) return false;
  return (
    metadata === undefined ||
    (metadata.actions.has('off') && metadata.actions.has('on') && metadata.actions.has('reboot'))
  );
}
