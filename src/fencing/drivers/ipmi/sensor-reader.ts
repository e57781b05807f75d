/**
 * Reads the sensors of a BMC without getting in the way of a fence. One session stays open between readings, because a
 * login is expensive and many BMCs log each one. A fence closes that session before it logs in.
 */
import type { Millis } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import type { AgentPorts, SensorFault, SensorReader } from '#src/fencing/drivers/driver.ts';
import { LONG_PAUSE, sensorPauses } from '#src/fencing/drivers/sensor-pauses.ts';
import { usesIpmitool, withCall } from './call.ts';
import type { BmcSession } from './lan/bmc-session.ts';
import { GET_CHASSIS_STATUS, readPowerState } from './lan/commands.ts';
import { type Ask, readSessionSlots } from './lan/inventory.ts';
import {
  faultOf,
  GET_REPOSITORY_INFO,
  getSensorReading,
  readRepository,
  repositoryVersion,
  type Sensor,
} from './lan/sensors.ts';
import { activityOf } from './memory.ts';
import { anySession, openSession } from './obtain.ts';
import { readSettings } from './settings.ts';

const RESPONSE_TIMEOUT: Millis = 4_000;
/** The number of sessions that must remain available for a fence. */
const RESERVED_SESSIONS = 2;

/** Returns undefined for a device that is invalid or goes through ipmitool. */
export function sensorReader(ports: AgentPorts, device: FenceDevice): SensorReader | undefined {
  const settings = readSettings(device.attributes);
  if (settings.kind === 'unfit' || settings.ipmitoolFor !== undefined) return undefined;
  const activity = activityOf(ports.datagrams, settings);
  let session: BmcSession | undefined;
  let reading = new AbortController();
  let repository: { readonly version: string; readonly sensors: readonly Sensor[] } | undefined;
  /** Whether the session has outlasted an interval between two readings. */
  let wasReused = false;
  const pauses = sensorPauses(ports.clock);

  function close(): void {
    reading.abort();
    session?.close();
    session = undefined;
  }

  function suspend(duration?: Millis): undefined {
    // An interrupted reading is not a failure of the BMC.
    if (!reading.signal.aborted) pauses.pause(duration);
    close();
    return undefined;
  }

  /** An interrupted login is completed and then closed, because a half-open session would occupy a slot. */
  async function logIn(): Promise<void> {
    const live = await withCall(ports, device, undefined, async (call) => {
      reading = new AbortController();
      activity.interrupt = close;
      return usesIpmitool(call) ? undefined : anySession(call, openSession);
    });
    if (live?.kind === 'live') session = live.session;
  }

  const ask: Ask = async (request) =>
    session?.ask(request, { within: RESPONSE_TIMEOUT, cancel: reading.signal });

  /** Reads the records again only if they have changed, for example after a firmware update. */
  async function loadSensors(): Promise<readonly Sensor[] | undefined> {
    const info = await ask(GET_REPOSITORY_INFO);
    if (info === undefined) return undefined;
    const version = repositoryVersion(info);
    // A BMC that has had sensors is probably restarting.
    if (version === undefined) return repository === undefined ? [] : undefined;
    if (version === repository?.version) return repository.sensors;
    const sensors = await readRepository(ask);
    if (sensors !== undefined) repository = { version, sensors };
    return sensors;
  }

  async function read(): Promise<readonly SensorFault[] | undefined> {
    if (activity.calls > 0 || pauses.isPaused()) return undefined;
    const isNew = session === undefined;
    if (isNew) await logIn();
    const slots = await readSessionSlots(ask);
    // The BMC may have discarded a kept session, in which case the next reading logs in again.
    if (slots === undefined) return suspend(isNew || !wasReused ? undefined : 0);
    if (slots.total <= RESERVED_SESSIONS) return suspend(Infinity);
    if (slots.total - slots.active < RESERVED_SESSIONS) return suspend();
    const sensors = isNew ? await loadSensors() : repository?.sensors;
    if (sensors === undefined) return suspend();
    if (sensors.length === 0) return suspend(LONG_PAUSE);
    // An unknown result makes the caller check the device, which detects a false "off".
    const status = await ask(GET_CHASSIS_STATUS);
    if (status === undefined || readPowerState(status) === false) return suspend();
    const faults: SensorFault[] = [];
    for (const sensor of sensors) {
      const response = await ask(getSensorReading(sensor));
      if (response === undefined) return suspend();
      const fault = faultOf(sensor, response);
      if (fault !== undefined) faults.push(fault);
    }
    wasReused = !isNew;
    if (wasReused) pauses.succeeded();
    return faults;
  }

  return { read, close };
}
