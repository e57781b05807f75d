/** Reads the power supplies, fans and temperatures of a chassis, in the layouts before and since Redfish 2020.4. */

import type { SensorFault } from '#src/fencing/drivers/driver.ts';
import { field, label, link, links, list, powerFaults, thermalFaults } from './resources.ts';

type Read = (path: string) => Promise<unknown>;

/** In the newer layout, each part takes a request. */
const MAX_PARTS = 32;

/** Returns undefined if the chassis has no sensors. The older layout is preferred, because it takes two requests. */
export async function readFaults(chassis: unknown, read: Read): Promise<readonly SensorFault[] | undefined> {
  const follow = async (resource: unknown, name: string): Promise<unknown> => {
    const path = link(resource, name);
    return path === undefined ? undefined : read(path);
  };
  const readAll = async (paths: readonly string[]): Promise<readonly unknown[]> => {
    const parts: unknown[] = [];
    for (const path of paths.slice(0, MAX_PARTS)) parts.push(await read(path));
    return parts;
  };
  const members = async (subsystem: unknown, name: string): Promise<readonly unknown[]> =>
    readAll(links(await follow(subsystem, name), 'Members'));
  const powerSubsystem = async (): Promise<unknown> => {
    const subsystem = await follow(chassis, 'PowerSubsystem');
    return subsystem && { PowerSupplies: await members(subsystem, 'PowerSupplies') };
  };
  const thermalSubsystem = async (): Promise<unknown> => {
    const subsystem = await follow(chassis, 'ThermalSubsystem');
    if (subsystem === undefined) return undefined;
    const temperatures = temperatureSensors(await follow(subsystem, 'ThermalMetrics'));
    return { Fans: await members(subsystem, 'Fans'), Temperatures: await readAll(temperatures) };
  };
  const power = (await follow(chassis, 'Power')) ?? (await powerSubsystem());
  const thermal = (await follow(chassis, 'Thermal')) ?? (await thermalSubsystem());
  return (power ?? thermal) === undefined ? undefined : [...powerFaults(power), ...thermalFaults(thermal)];
}

/** The metrics contain no status, but link to the sensors that do. The air intake comes first, as it shows a hot room. */
function temperatureSensors(metrics: unknown): readonly string[] {
  const readings = list(field(metrics, 'TemperatureReadingsCelsius'));
  const isIntake = (reading: unknown): number => Number(label(reading, 'PhysicalContext') === 'Intake');
  return readings
    .toSorted((a, b) => isIntake(b) - isIntake(a))
    .map((reading) => field(reading, 'DataSourceUri'))
    .filter((path) => typeof path === 'string');
}
