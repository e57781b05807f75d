/** Reads the power supplies, fans and temperatures of a chassis. Any other call to the BMC interrupts the reading. */

import type { FenceDevice } from '#src/config/model.ts';
import {
  type AgentPorts,
  CALLED_OFF,
  type SensorFault,
  type SensorReader,
} from '#src/fencing/drivers/driver.ts';
import type { Millis } from '#src/host/ports.ts';
import { withCall } from './call.ts';
import { readChassis, read as readResource, readSystem } from './discovery.ts';
import type { Call } from './login.ts';
import { accountOf } from './memory.ts';
import { link, powerFaults, thermalFaults } from './resources.ts';
import { readSettings } from './settings.ts';

const AFTER_FAILURE: Millis = 2 * 60_000;
/** The delay before a BMC without sensors is queried again. */
const WITHOUT_SENSORS: Millis = 60 * 60_000;
/** How long a reading without faults is reused if it needs a session, because BMCs log every session. */
const BETWEEN_SESSIONS: Millis = 5 * 60_000;
const GROUPS = [
  ['Power', powerFaults],
  ['Thermal', thermalFaults],
] as const;

export function sensorReader(ports: AgentPorts, device: FenceDevice): SensorReader | undefined {
  const settings = readSettings(device.attributes);
  if (settings.kind === 'unfit') return undefined;
  const { clock } = ports;
  const account = accountOf(ports.datagrams, settings);
  let reading = new AbortController();
  let notBefore: Millis = -Infinity;
  let healthyAt: Millis = -Infinity;
  const close = (): void => reading.abort();

  async function read(): Promise<readonly SensorFault[] | undefined> {
    // Only the device check may try a password that the BMC has not accepted.
    if (account.calls > 0 || account.accepted === undefined || clock.now() < notBefore) return undefined;
    if (account.scheme === 'session' && clock.now() - healthyAt < BETWEEN_SESSIONS) return [];
    const next = new AbortController();
    const faults = await withCall(ports, device, next.signal, (call) => {
      reading = next;
      account.interrupt = close;
      return readFaults(call);
    });
    if (faults === undefined || 'failure' in faults) {
      if (faults !== CALLED_OFF) notBefore = clock.now() + (faults ? AFTER_FAILURE : WITHOUT_SENSORS);
      return undefined;
    }
    if (faults.length === 0) healthyAt = clock.now();
    return faults;
  }

  return { read, close };
}

/** Returns undefined if the chassis has no sensors. */
async function readFaults(call: Call): Promise<readonly SensorFault[] | undefined> {
  const chassis = await readChassis(call, await readSystem(call));
  const groups: (readonly SensorFault[])[] = [];
  for (const [name, faultsOf] of GROUPS) {
    const path = link(chassis, name);
    if (path !== undefined) groups.push(faultsOf(await readResource(call, path)));
  }
  return groups.length === 0 ? undefined : groups.flat();
}
