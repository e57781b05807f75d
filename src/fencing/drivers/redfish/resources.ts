/** Extracts values from Redfish responses. Any JSON value is accepted, and no function throws. */
import { oneLine, shortened } from '#src/base/safe-text.ts';
import type { SensorFault } from '#src/fencing/drivers/driver.ts';

export function field(value: unknown, ...names: readonly string[]): unknown {
  return names.reduce(
    (outer, name) => (isObject(outer) && Object.hasOwn(outer, name) ? outer[name] : undefined),
    value,
  );
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function string(value: unknown): string | undefined {
  return typeof value === 'string' && value !== '' ? value : undefined;
}

export function list(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Returns a string field in a form that is safe to display. */
export function label(value: unknown, ...names: readonly string[]): string | undefined {
  return string(shortened(oneLine(string(field(value, ...names)) ?? '').trim(), 64));
}

export function link(value: unknown, ...names: readonly string[]): string | undefined {
  return string(field(value, ...names, '@odata.id'));
}

export function links(value: unknown, ...names: readonly string[]): readonly string[] {
  return list(field(value, ...names)).flatMap((member) => link(member) ?? []);
}

export function resetTarget(system: unknown): string | undefined {
  return string(field(system, 'Actions', '#ComputerSystem.Reset', 'target'));
}

/** `Reset` is specific to HPE. */
const POWERED: readonly unknown[] = ['On', 'PoweringOn', 'PoweringOff', 'Paused', 'Reset'];

/** Returns undefined for a missing or unknown state. */
export function isPowered(resource: unknown): boolean | undefined {
  const state = field(resource, 'PowerState');
  if (state === 'Off') return false;
  return POWERED.includes(state) ? true : undefined;
}

/** Returns the names of the messages in an error response, such as `PasswordChangeRequired`. */
export function messageNames(body: unknown): readonly string[] {
  const messages = [field(body, 'error'), body].flatMap((one) => list(field(one, '@Message.ExtendedInfo')));
  // iLO 4 spells the field `MessageID`.
  const ids = messages.map((one) => field(one, 'MessageId') ?? field(one, 'MessageID'));
  return [...ids, field(body, 'error', 'code')].flatMap(
    (id) => /\.(\w{1,64})$/.exec(string(id) ?? '')?.[1] ?? [],
  );
}

const MAX_SENSORS = 256;

export function powerFaults(power: unknown): readonly SensorFault[] {
  return faults(power, 'PowerSupplies', 'power');
}

export function thermalFaults(thermal: unknown): readonly SensorFault[] {
  return [...faults(thermal, 'Fans', 'fan'), ...faults(thermal, 'Temperatures', 'temperature')];
}

function faults(resource: unknown, group: string, kind: SensorFault['kind']): readonly SensorFault[] {
  const sensors = list(field(resource, group)).slice(0, MAX_SENSORS);
  const names = sensors.map((sensor) => label(sensor, 'Name') ?? label(sensor, 'FanName') ?? kind);
  return sensors.flatMap((sensor, index) => {
    const problem = problemOf(sensor, kind);
    const name = names[index] ?? kind;
    // iLO gives all power supplies the same name.
    const isUnique = names.indexOf(name) === names.lastIndexOf(name);
    return problem === undefined ? [] : [{ kind, name: isUnique ? name : `${name} ${index + 1}`, problem }];
  });
}

function problemOf(sensor: unknown, kind: SensorFault['kind']): string | undefined {
  const health = field(sensor, 'Status', 'Health');
  // iLO reports a warning for an empty bay.
  if (field(sensor, 'Status', 'State') === 'Absent') return undefined;
  // Healthy fans and temperatures cross their warning thresholds as the load changes.
  if (health !== 'Critical' && (health !== 'Warning' || kind !== 'power')) return undefined;
  if (field(sensor, 'LineInputVoltage') === 0 || field(sensor, 'LineInputStatus') === 'LossOfInput')
    return 'lost input power';
  return health === 'Warning' ? 'a warning' : 'a critical state';
}
