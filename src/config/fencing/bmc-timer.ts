/** Reads `<bmc_timer>`. */

import type { XmlElement } from '#src/config/xml/element.ts';
import { BMC_TIMER, IPMI_DEVICE } from '../grammar/bmc-timer.ts';
import type { BmcTimerConfig } from '../model.ts';
import { readAttributes } from '../reading/attributes.ts';
import { expectNoChildren } from '../reading/children.ts';
import type { Problems } from '../reading/problems.ts';

export function readBmcTimer(
  element: XmlElement | undefined,
  problems: Problems,
): BmcTimerConfig | undefined {
  if (element === undefined) return undefined;
  const attributes = readAttributes(element, '<bmc_timer>', problems, BMC_TIMER);
  const device = attributes.text('device') ?? IPMI_DEVICE;
  if (!device.startsWith('/'))
    attributes.wrong('device', `device must be an absolute path, not "${device}"`, IPMI_DEVICE);
  // Opening a watchdog device would start a timer that resets the host.
  else if (device.startsWith('/dev/watchdog'))
    attributes.wrong('device', `device must be an IPMI device, not the watchdog ${device}`, IPMI_DEVICE);
  attributes.finish();
  expectNoChildren(element, problems);
  return { device };
}
