/** Selects the driver for a fence agent. No other file may import from a driver's directory. */

import { ipmiDriver } from '#src/fencing/drivers/ipmi/index.ts';
import { programDriver } from '#src/fencing/drivers/program/index.ts';
import { redfishDriver } from '#src/fencing/drivers/redfish/index.ts';
import type { Answer, BuiltInDriver, FenceDriver } from './driver.ts';

export const BUILT_IN: readonly BuiltInDriver[] = [ipmiDriver, redfishDriver];

export const LOCAL_BMCS = BUILT_IN.flatMap(({ localBmc }) => localBmc ?? []);

/** A path always selects an external program, even if it ends with the name of a built-in driver. */
export function driverOf(agent: string): FenceDriver {
  return BUILT_IN.find((driver) => driver.agent === agent) ?? programDriver;
}

export function isBuiltIn(agent: string): boolean {
  return driverOf(agent) !== programDriver;
}

/** Whether the call failed for another reason than the password. An external agent does not report that reliably. */
export function rulesOutPassword(agent: string, answer: Answer): boolean {
  return (
    isBuiltIn(agent) &&
    answer.kind === 'failed' &&
    (answer.failure !== 'login' || answer.notPassword === true)
  );
}

/** Returns the built-in driver that uses the same protocol as the agent, which may be an external program. */
export function compatibleDriver(agent: string): BuiltInDriver | undefined {
  const name = agent.slice(agent.lastIndexOf('/') + 1);
  return BUILT_IN.find(({ compatibleAgents }) => compatibleAgents.has(name));
}
