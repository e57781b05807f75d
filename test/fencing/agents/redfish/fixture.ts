/** A Redfish BMC, and a daemon's ports with which the built-in driver calls it. */
import { expect, onTestFinished } from 'vitest';
import type { FenceDevice } from '#src/config/model.ts';
import type { AgentAction, AgentPorts } from '#src/fencing/drivers/driver.ts';
import { redfishDriver } from '#src/fencing/drivers/redfish/index.ts';
import { selfSigned } from '#test/fencing/support/management.ts';
import type { RedfishOptions } from '#test/fencing/support/redfish/serve.ts';
import { startRedfish } from '#test/fencing/support/redfish.ts';
import { realPorts } from '#test/fencing/support/world.ts';

export const TLS = await selfSigned();
export const [ON, OFF] = [true, false].map((on): unknown => expect.objectContaining({ kind: 'power', on }));

export async function setUp(options: RedfishOptions = {}, tls = TLS) {
  const bmc = await startRedfish(tls, options);
  onTestFinished(() => bmc.stop());
  const real = realPorts();
  let skipped = 0;
  const now = (): number => real.clock.now() + skipped;
  const skip = (ms: number): void => {
    skipped += ms;
  };
  // Pauses between repetitions take no real time, but timeouts do.
  const after: AgentPorts['clock']['after'] = (delay, fn) => {
    if (delay >= 1_000) return real.clock.after(delay, fn);
    skip(delay);
    return real.clock.after(0, fn);
  };
  const ports: AgentPorts = { ...real, clock: { ...real.clock, now, after } };
  return {
    bmc,
    ports,
    skip,
    call: (action: AgentAction, device: FenceDevice = bmc.builtIn(), more: Partial<AgentPorts> = {}) =>
      redfishDriver.call({ ...ports, ...more }, device, action, 'node2'),
    /** Returns and clears the requests that the BMC has received. */
    requests: () => bmc.requests.splice(0).map(({ method, path }) => `${method} ${path}`),
  };
}

/** Advances the clock for the first request of each connection, and for each further one. */
export function withLatency(
  ports: AgentPorts,
  skip: (ms: number) => void,
  connectionMs: number,
  requestMs: number,
): AgentPorts {
  const connect: AgentPorts['https']['connect'] = async (target, cancel) => {
    skip(connectionMs - requestMs);
    const connection = await ports.https.connect(target, cancel);
    if (connection.kind !== 'connected') return connection;
    return {
      ...connection,
      request: (...request) => connection.request(...request).finally(() => skip(requestMs)),
    };
  };
  return { ...ports, https: { connect } };
}

export function failure(kind: string, reason: string): object {
  return { kind: 'failed', failure: kind, reason: expect.stringContaining(reason) };
}
