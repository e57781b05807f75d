/** How long a device may need to cut the power, according to its `power_wait` and `power_timeout`. */
import type { Millis } from '#src/base/ports.ts';
import type { FenceDevice, FenceMethod } from '#src/config/model.ts';
import { driverOf } from '#src/fencing/drivers/select.ts';

/** How long a power-off may take to have an effect: the default `power_timeout` of fence-agents. */
export const POWER_OFF_TIMEOUT: Millis = 20_000;

/** Returns the time after a power-off command during which readings from these devices are not accepted. */
export function powerWait(devices: readonly FenceDevice[]): Millis {
  return longest(devices, 'power_wait');
}

/** How long after `powerWait` the power is polled before the attempt fails. */
export function pollingTime(devices: readonly FenceDevice[]): Millis {
  const usual = Math.min(POWER_OFF_TIMEOUT, Math.max(0, ...devices.map(({ timeout }) => timeout)));
  return Math.max(usual, powerTimeout(devices));
}

/** How long a power-off command to a device of these methods can still take effect. */
export function landingTime(methods: readonly FenceMethod[]): Millis {
  const devices = methods.flatMap((method) => method.devices);
  return Math.max(POWER_OFF_TIMEOUT, powerWait(devices) + powerTimeout(devices));
}

/** The longest `power_wait` of any node. */
export function longestPowerWait(nodes: readonly { readonly fence: readonly FenceMethod[] }[]): Millis {
  return powerWait(nodes.flatMap(({ fence }) => fence.flatMap(({ devices }) => devices)));
}

/** The longest `power_timeout`. A driver's default applies to each of its devices that does not set the attribute. */
function powerTimeout(devices: readonly FenceDevice[]): Millis {
  const of = (device: FenceDevice): Millis =>
    longest([device], 'power_timeout') || (driverOf(device.agent).powerTimeout ?? 0);
  return Math.max(0, ...devices.map(of));
}

/** The largest value of an attribute among the devices, ignoring devices whose driver applies the attribute itself. */
function longest(devices: readonly FenceDevice[], name: string): Millis {
  const seconds = devices
    .filter(({ agent }) => !driverOf(agent).waitsForPower)
    .flatMap(({ attributes }) => Object.entries(attributes))
    .filter(([key]) => key.replaceAll('-', '_') === name)
    .map(([, value]) => Number.parseFloat(value))
    .filter(Number.isFinite);
  return Math.ceil(1_000 * Math.max(0, ...seconds));
}

/** How long a host may take from power-on until its daemon sends heartbeats. Servers test their memory before they boot. */
export const BOOT_TIME: Millis = 6 * 60_000;
