/** The chassis that the small BMC controls: a variable, or the script that ipmi_sim would call. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

export interface Chassis {
  isOn(): Promise<boolean>;
  /** Takes the script's commands: `power 0`, `power 1` or `reset 1`. */
  set(order: string): Promise<void>;
}

export interface SimulatedChassis extends Chassis {
  on: boolean;
  /** A stuck chassis accepts commands and does nothing. */
  stuck: boolean;
  readonly orders: string[];
}

export function simulatedChassis(): SimulatedChassis {
  const chassis: SimulatedChassis = {
    on: true,
    stuck: false,
    orders: [],
    isOn: () => Promise.resolve(chassis.on),
    set(order) {
      chassis.orders.push(order);
      if (!chassis.stuck) chassis.on = order !== 'power 0';
      return Promise.resolve();
    },
  };
  return chassis;
}

/** `command`: the script and its first arguments; see ../chassis.sh. */
export function scriptedChassis([script = '', ...first]: readonly string[]): Chassis {
  const call = (...args: readonly string[]) => promisify(execFile)(script, [...first, ...args]);
  return {
    isOn: async () => (await call('get', 'power')).stdout.trim() === 'power:1',
    set: async (order) => void (await call('set', ...order.split(' '))),
  };
}
