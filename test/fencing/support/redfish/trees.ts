/** The resources that the Redfish test server serves: a small tree with variants. */

export type Resource = Record<string, unknown>;
/** URI to body. Only the service root ends with a slash. */
export type Tree = Record<string, Resource>;

export const SERVICE_ROOT = '/redfish/v1/';
export const RESET_ACTION = '#ComputerSystem.Reset';
export const RESET_TYPES = ['On', 'ForceOff', 'GracefulShutdown', 'ForceRestart', 'PushPowerButton', 'Nmi'];

export interface Layout {
  /** The ID of the system and of its chassis, such as `System.Embedded.1`. Default `1`. */
  readonly id?: string;
  readonly uuid?: string;
  readonly serial?: string;
  readonly vendor?: string;
  readonly product?: string;
  /** Lists the reset types only in a separate ActionInfo resource. */
  readonly actionInfo?: boolean;
  /** Older iDRACs use /redfish/v1/Sessions. */
  readonly sessions?: string;
  /** Adds the system `Second`: a GPU board without a reset action, or another server in the same enclosure. */
  readonly second?: 'board' | 'server';
  /** Default: all sensors are healthy. `none` omits the Power and Thermal resources. */
  readonly sensors?: 'none' | 'failed-supply' | 'failed-fan' | 'overheated';
  /** Has PowerSubsystem and ThermalSubsystem instead of Power and Thermal. */
  readonly subsystems?: boolean;
}

const link = (uri: string): Resource => ({ '@odata.id': uri });

export function smallTree(layout: Layout = {}): Tree {
  const { id = '1', uuid = '38947555-7742-3448-3784-823347823834', serial = '437XR1138R2', second } = layout;
  const systems = `${SERVICE_ROOT}Systems`;
  const chassis = `${SERVICE_ROOT}Chassis/${id}`;
  const [own, other] = [`${systems}/${id}`, `${systems}/Second`];
  const members = (second === undefined ? [own] : [own, other]).map(link);
  const server = (uri: string, identity: Resource): Tree => ({
    [uri]: {
      ...identity,
      PowerState: 'On',
      Links: { Chassis: [link(chassis)] },
      Actions: {
        [RESET_ACTION]: {
          target: `${uri}/Actions/ComputerSystem.Reset`,
          ...(layout.actionInfo
            ? { '@Redfish.ActionInfo': `${uri}/ResetActionInfo` }
            : { 'ResetType@Redfish.AllowableValues': RESET_TYPES }),
        },
      },
    },
    ...(layout.actionInfo && {
      [`${uri}/ResetActionInfo`]: { Parameters: [{ Name: 'ResetType', AllowableValues: RESET_TYPES }] },
    }),
  });
  const hasSensors = layout.sensors !== 'none';
  const groups = layout.subsystems ? ['PowerSubsystem', 'ThermalSubsystem'] : ['Power', 'Thermal'];
  const tree: Tree = {
    [SERVICE_ROOT]: {
      RedfishVersion: '1.6.0',
      Vendor: layout.vendor ?? 'Contoso',
      Product: layout.product ?? 'Test BMC',
      Systems: link(systems),
      Links: { Sessions: link(layout.sessions ?? `${SERVICE_ROOT}SessionService/Sessions`) },
    },
    [systems]: { 'Members@odata.count': members.length, Members: members },
    ...server(own, { Id: id, UUID: uuid, SerialNumber: serial }),
    ...(second === 'server' && server(other, { Id: 'Second', UUID: `5ec0${uuid.slice(4)}` })),
    ...(second === 'board' && { [other]: { Id: 'Second', PowerState: 'On' } }),
    [chassis]: {
      Id: id,
      ChassisType: second === 'server' ? 'Enclosure' : 'RackMount',
      PowerState: 'On',
      Links: { ComputerSystems: second === 'server' ? members : [link(own)] },
      ...(hasSensors && Object.fromEntries(groups.map((name) => [name, link(`${chassis}/${name}`)]))),
    },
    ...(hasSensors && (layout.subsystems ? subsystems : sensors)(chassis, layout.sensors)),
  };
  return Object.fromEntries(Object.entries(tree).map(([uri, body]) => [uri, { ...link(uri), ...body }]));
}

function sensors(chassis: string, fault: Layout['sensors']): Tree {
  const part = (name: string, failed: boolean): Resource => ({
    Name: name,
    Status: { State: 'Enabled', Health: failed ? 'Critical' : 'OK' },
  });
  const [stopped, hot] = [fault === 'failed-fan', fault === 'overheated'];
  return {
    [`${chassis}/Power`]: { PowerSupplies: [part('PSU 1', false), part('PSU 2', fault === 'failed-supply')] },
    [`${chassis}/Thermal`]: {
      Fans: [
        { ...part('Fan 1', stopped), Reading: stopped ? 0 : 4_200, ReadingUnits: 'RPM' },
        { Name: 'Fan 2', Status: { State: 'Absent' } },
      ],
      Temperatures: [{ ...part('Inlet', hot), ReadingCelsius: hot ? 48 : 21, UpperThresholdCritical: 42 }],
    },
  };
}

/** The same parts as `sensors`, with a resource for each. */
function subsystems(chassis: string, fault: Layout['sensors']): Tree {
  const old = sensors(chassis, fault);
  const [power, thermal] = [`${chassis}/PowerSubsystem`, `${chassis}/ThermalSubsystem`];
  const collection = (uri: string, group: string, name: string): Tree => {
    const parts = (at(old[`${chassis}/${group}`], name) as Resource[]).map(
      (part, index) => [`${uri}/${index}`, part] as const,
    );
    return { [uri]: { Members: parts.map(([member]) => link(member)) }, ...Object.fromEntries(parts) };
  };
  return {
    [power]: { PowerSupplies: link(`${power}/PowerSupplies`) },
    [thermal]: { Fans: link(`${thermal}/Fans`), ThermalMetrics: link(`${thermal}/ThermalMetrics`) },
    [`${thermal}/ThermalMetrics`]: {
      TemperatureReadingsCelsius: [{ Reading: 40 }, { DataSourceUri: `${chassis}/Sensors/0` }],
    },
    ...collection(`${power}/PowerSupplies`, 'Power', 'PowerSupplies'),
    ...collection(`${thermal}/Fans`, 'Thermal', 'Fans'),
    ...collection(`${chassis}/Sensors`, 'Thermal', 'Temperatures'),
  };
}

/** The value at a path of properties, or undefined. */
export function at(value: unknown, ...path: readonly (string | number)[]): unknown {
  return path.reduce((inner, key) => (inner as Resource | null | undefined)?.[key], value);
}
