/** The sensor data records of a typical server (IPMI 2.0, tables 43-1 and 43-2). */

export interface TestSensor {
  readonly name: string;
  readonly number: number;
  readonly type: number;
  /** The reading type. 1 is a threshold sensor, which gets a full record. */
  readonly reading: number;
  readonly lun?: number;
  readonly owner?: number;
  /** The number of sensors that share the record. */
  readonly count?: number;
}

export const SERVER = {
  inlet: { name: 'Inlet Temp', number: 1, type: 0x01, reading: 1 },
  fan: { name: 'Fan1A RPM', number: 2, type: 0x04, reading: 1 },
  voltage: { name: '12V', number: 3, type: 0x02, reading: 1 },
  ps1: { name: 'PS1 Status', number: 4, type: 0x08, reading: 0x6f },
  ps2: { name: 'PS2 Status', number: 5, type: 0x08, reading: 0x6f },
  redundancy: { name: 'PS Redundancy', number: 6, type: 0x08, reading: 0x0b },
  intrusion: { name: 'Intrusion', number: 7, type: 0x05, reading: 0x6f },
  cpu: { name: 'CPU2 Temperature', number: 8, type: 0x01, reading: 1, lun: 1 },
} as const satisfies Record<string, TestSensor>;

export function sensorRecord({
  name,
  number,
  type,
  reading,
  lun = 0,
  owner = 0x20,
  count = 0,
}: TestSensor): Buffer {
  const isFull = reading === 1;
  const fixed = Buffer.alloc(isFull ? 47 : 31);
  fixed.set([
    number,
    0,
    0x51,
    isFull ? 1 : 2,
    fixed.length + name.length - 4,
    owner,
    lun,
    number,
    7,
    1,
    0x7f,
    0x68,
    type,
    reading,
  ]);
  fixed[18] = isFull ? 0x3f : 0x7f;
  // A full record converts its reading with a factor of 1. Shared records number their sensors from 1.
  fixed.set([isFull ? 0 : count, 1], 23);
  return Buffer.concat([fixed, Buffer.of(0xc0 | name.length), Buffer.from(name, 'latin1')]);
}
