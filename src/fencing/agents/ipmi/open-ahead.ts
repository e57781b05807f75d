/** Logs in to the BMC of a node that is late, so that an order needs no login when the verdict comes. */
import type { FenceDevice } from '#src/config/model.ts';
import type { AgentPorts } from '#src/fencing/agents/answer.ts';
import type { Cancel, Millis } from '#src/host/ports.ts';
import { type Call, IPMI_AGENT, usesIpmitool, withCall } from './call.ts';
import { keeperOf } from './keeper.ts';
import { anySession, openSession } from './obtain.ts';
import { readSettings } from './settings.ts';

export interface KeptSessions {
  /** Opens those that a fence needs and are not there yet, one after the other. Gives no order; never rejects. */
  open(): Promise<void>;
  /** Closes them. */
  readonly release: Cancel;
}

/**
 * From now on, and for `duration` at most, sessions with the device stay open for the next call. Undefined for a device
 * with which Picket holds no sessions itself.
 */
export function keepSessions(
  ports: AgentPorts,
  device: FenceDevice,
  duration: Millis,
): KeptSessions | undefined {
  if (device.agent !== IPMI_AGENT) return undefined;
  const settings = readSettings(device.attributes);
  if (settings.kind === 'unfit' || settings.ipmitoolFor !== undefined) return undefined;
  const letGo = keeperOf(ports.datagrams, settings).hold();
  const release = (): void => {
    disarm();
    letGo();
  };
  const disarm = ports.clock.after(duration, release);
  return {
    async open() {
      await withCall(ports, device, undefined, fill);
    },
    release,
  };
}

async function fill(call: Call): Promise<void> {
  const { keeper } = call;
  while (keeper.wantsMore && keeper.opening === undefined && !usesIpmitool(call)) {
    const opening = anySession(call, openSession).then((live) => {
      keeper.opening = undefined;
      if (live.kind === 'live') keeper.keep(live);
      return live.kind === 'live';
    });
    keeper.opening = opening;
    if (!(await opening)) return;
  }
}
