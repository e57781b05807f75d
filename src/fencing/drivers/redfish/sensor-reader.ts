/**
 * Polls the sensors of a chassis. One session stays open between readings, because some BMCs log every request with Basic
 * as a login. Any other call to the BMC interrupts a reading.
 */
import type { Millis } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import {
  type AgentPorts,
  CALLED_OFF,
  type SensorFault,
  type SensorReader,
} from '#src/fencing/drivers/driver.ts';
import { LONG_PAUSE, sensorPauses } from '#src/fencing/drivers/sensor-pauses.ts';
import { withCall } from './call.ts';
import { readChassis, read as readResource, readSystem } from './discovery.ts';
import { prune } from './kept.ts';
import { type Call, NoSession } from './login.ts';
import { accountOf, recall } from './memory.ts';
import { bmc } from './messages.ts';
import { isPowered } from './resources.ts';
import { readFaults } from './sensors.ts';
import { readSettings } from './settings.ts';

/** For this long after a session was refused, a reading uses Basic instead. */
const FALLBACK_WITHIN: Millis = 60_000;
/** A reading with Basic is reused for this long for each of its requests. */
const PER_LOGIN: Millis = 30 * 60_000;

interface Reading {
  readonly faults: readonly SensorFault[] | 'none' | 'off';
  readonly requests: number;
}

export function sensorReader(ports: AgentPorts, device: FenceDevice): SensorReader | undefined {
  const settings = readSettings(device.attributes);
  if (settings.kind === 'unfit') return undefined;
  const { clock, log } = ports;
  const account = accountOf(ports.datagrams, settings);
  const learned = recall(ports.datagrams, settings);
  const pauses = sensorPauses(clock);
  const channel = { ports, settings, learned };
  let reading = new AbortController();
  let refusedAt: Millis = -Infinity;
  let reused: { readonly faults: readonly SensorFault[]; readonly until: Millis } | undefined;
  let isReported = false;

  function close(): void {
    reading.abort();
    learned.readsSensors = false;
    prune(channel);
  }

  function suspend(duration?: Millis): undefined {
    pauses.pause(duration);
    close();
    return undefined;
  }

  async function readOnce(call: Call, prefersSession: boolean): Promise<Reading | 'refused'> {
    call.prefersSession = prefersSession;
    call.held.session = learned.kept.session;
    try {
      return await readAll(call);
    } catch (error) {
      if (error instanceof NoSession) return 'refused';
      throw error;
    }
  }

  async function read(): Promise<readonly SensorFault[] | undefined> {
    if (reused !== undefined && clock.now() < reused.until) return reused.faults;
    // Only the device check may try a password that the BMC has not accepted.
    if (account.calls > 0 || account.accepted === undefined || pauses.isPaused()) return undefined;
    const usesBasic = account.scheme === 'basic' && clock.now() - refusedAt < FALLBACK_WITHIN;
    const own = new AbortController();
    reading = own;
    learned.readsSensors = true;
    const result = await withCall(ports, device, own.signal, (call) => {
      account.interrupt = () => own.abort();
      return readOnce(call, !usesBasic);
    });
    if (result === 'refused') {
      refusedAt = clock.now();
      return suspend(account.scheme === 'basic' ? 0 : undefined);
    }
    if ('failure' in result) return result === CALLED_OFF ? undefined : suspend();
    const { faults, requests } = result;
    // An unknown result makes the caller check the device, which detects a false "off".
    if (faults === 'off') return suspend();
    if (faults === 'none') {
      if (!isReported)
        log.info(
          { device: device.name },
          `${bmc(channel.settings)} lists no sensors, so it provides no hardware warnings`,
        );
      isReported = true;
      return suspend(LONG_PAUSE);
    }
    pauses.succeeded();
    if (usesBasic) reused = { faults, until: clock.now() + requests * PER_LOGIN };
    return faults;
  }

  return { read, close };
}

async function readAll(call: Call): Promise<Reading> {
  const system = await readSystem(call);
  let requests = 2;
  if (isPowered(system) === false) return { faults: 'off', requests };
  const faults = await readFaults(await readChassis(call, system), (path) => {
    requests += 1;
    return readResource(call, path);
  });
  return { faults: faults ?? 'none', requests };
}
