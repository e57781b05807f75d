/** The built-in Redfish driver, fence_redfish_builtin. */

import type { FenceDevice } from '#src/config/model.ts';
import { type AgentQuestion, type Answer, type BuiltInDriver, failed } from '#src/fencing/drivers/driver.ts';
import { withCall } from './call.ts';
import { detect, inspect, ping, product } from './inspect.ts';
import { REDFISH_METADATA } from './metadata.ts';
import { powerCycle, powerOff, powerOn, readPower } from './power.ts';
import { connectAhead, keepSessions } from './prepare.ts';
import { sensorReader } from './sensor-reader.ts';
import { REDFISH_AGENT, readSettings } from './settings.ts';

export const redfishDriver: BuiltInDriver = {
  agent: REDFISH_AGENT,
  compatibleAgents: new Set([REDFISH_AGENT, 'fence_redfish']),
  async call(ports, device, action, _node, cancel) {
    if (action === 'metadata' || action === 'validate-all') return ask(device, action);
    return withCall(ports, device, cancel, async (call): Promise<Answer> => {
      if (action === 'off') return powerOff(call);
      if (action === 'on') return powerOn(call);
      if (action === 'reboot') return powerCycle(call);
      const power = await readPower(call);
      if (action !== 'status') return { kind: 'ok', text: '' };
      return { ...power, ...(call.discoveryMs > 0 && { discoveryMs: call.discoveryMs }) };
    });
  },
  ask: async (_, device, question) => ask(device, question),
  waitsForPower: false,
  // BMCs may cache the power state for more than 30 s.
  powerTimeout: 60_000,
  needsPrograms: () => false,
  keepSessions,
  connectAhead,
  ping,
  sensors: sensorReader,
  inspect,
  product,
  detect,
};

function ask({ attributes }: FenceDevice, question: AgentQuestion): Answer {
  if (question === 'metadata') return { kind: 'ok', text: REDFISH_METADATA };
  const settings = readSettings(attributes);
  if (settings.kind === 'unfit') return failed('refused', settings.reason);
  if (settings.user === '') return failed('refused', `${REDFISH_AGENT} requires username="..."`);
  return { kind: 'ok', text: '' };
}
