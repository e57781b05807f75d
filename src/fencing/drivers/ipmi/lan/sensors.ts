/**
 * Reads the sensor data records (SDR) of a BMC, and interprets the readings of its power supply, fan and temperature
 * sensors (IPMI 2.0, chapters 33, 35, 42 and 43). Only the BMC's own threshold and state bits are used.
 */
import type { SensorFault } from '#src/fencing/drivers/driver.ts';
import type { Ask } from './inventory.ts';
import type { Request, Response } from './message.ts';

export interface Sensor {
  readonly kind: SensorFault['kind'];
  readonly name: string;
  readonly lun: number;
  readonly number: number;
  readonly states: States;
  /** The state bit that is set while the part is installed, or 0 if the sensor has none. */
  readonly presence: number;
}

/** Masks of state bits and their descriptions. The first match applies. */
type States = readonly (readonly [mask: number, problem: string])[];

const [SENSOR, STORAGE] = [0x04, 0x0a];
const [RESERVE_REPOSITORY, GET_SDR, GET_SENSOR_READING] = [0x22, 0x23, 0x2d];
export const GET_REPOSITORY_INFO: Request = { netFn: STORAGE, command: 0x20, data: [] };
const RESERVATION_CANCELED = 0xc5;

const [TEMPERATURE, FAN, POWER_SUPPLY, POWER_UNIT, COOLING_DEVICE] = [0x01, 0x04, 0x08, 0x09, 0x0a];
const KINDS: Readonly<Record<number, SensorFault['kind']>> = {
  [TEMPERATURE]: 'temperature',
  [FAN]: 'fan',
  [COOLING_DEVICE]: 'fan',
  [POWER_SUPPLY]: 'power',
  [POWER_UNIT]: 'power',
};

const [THRESHOLD, SPECIFIC] = [0x01, 0x6f];
const bits = (...offsets: readonly number[]): number => offsets.reduce((all, one) => all | (1 << one), 0);

/** By sensor type. Non-critical thresholds are omitted, because healthy hardware crosses them as its load changes. */
const THRESHOLD_STATES: Readonly<Record<number, States>> = {
  [TEMPERATURE]: [[bits(4, 5), 'a temperature above the critical threshold']],
  [FAN]: [[bits(1, 2), 'a speed below the critical threshold']],
};

/** By sensor type (table 42-3). */
const SPECIFIC_STATES: Readonly<Record<number, States>> = {
  [POWER_SUPPLY]: [
    [bits(3, 4), 'lost input power'],
    [bits(5), 'input power out of range'],
    [bits(1), 'a failure'],
    [bits(2), 'a predicted failure'],
    [bits(6), 'a configuration error'],
  ],
  [POWER_UNIT]: [
    [bits(4), 'lost input power'],
    [bits(6), 'a failure'],
    [bits(7), 'a predicted failure'],
  ],
};

/** By reading type (table 42-2): predictive failure, severity, availability and redundancy. */
const GENERIC_STATES: Readonly<Record<number, States>> = {
  4: [[bits(1), 'a predicted failure']],
  7: [[bits(2, 3, 5, 6), 'a critical state']],
  10: [[bits(6), 'a degraded state']],
  11: [
    [bits(1, 3, 4, 5), 'lost redundancy'],
    [bits(2, 6, 7), 'degraded redundancy'],
  ],
};

/** Offsets in full and compact records (tables 43-1 and 43-2). */
const AT = {
  type: 3,
  length: 4,
  owner: 5,
  lun: 6,
  number: 7,
  sensorType: 12,
  readingType: 13,
  mask: 18,
  sharing: 23,
};
const [FULL, COMPACT] = [1, 2];
/** The offset of the name's type and length byte, by record type. */
const NAME_AT: Readonly<Record<number, number>> = { [FULL]: 47, [COMPACT]: 31 };
const HEADER = 5;
const LONGEST_RECORD = 64;
const BMC = 0x20;

/** Needs only the first 14 bytes of a record. Sensors of other controllers would need bridged requests. */
function statesOf(record: Buffer): States | undefined {
  const [type = 0, reading = 0] = [record[AT.sensorType], record[AT.readingType]];
  if (record[AT.owner] !== BMC || KINDS[type] === undefined) return undefined;
  if (reading === THRESHOLD) return THRESHOLD_STATES[type];
  return reading === SPECIFIC ? SPECIFIC_STATES[type] : GENERIC_STATES[reading];
}

/** Returns the relevant sensors of a record. A compact record can describe several with consecutive numbers. */
export function parseRecord(record: Buffer): readonly Sensor[] {
  const byte = (at: number): number => record[at] ?? 0;
  const [nameAt, kind, states] = [NAME_AT[byte(AT.type)], KINDS[byte(AT.sensorType)], statesOf(record)];
  if (nameAt === undefined || kind === undefined || states === undefined || record.length <= nameAt)
    return [];
  const text = record.toString('latin1', nameAt + 1, nameAt + 1 + (byte(nameAt) & 0x1f));
  // Only printable characters are kept, because the name is shown on terminals and copied into cluster.xml.
  const name = (/^[ -~]*/.exec(text)?.[0] ?? '').replace(/["<>&]/g, '').trim();
  const count = byte(AT.type) === COMPACT ? Math.max(1, byte(AT.sharing) & 0x0f) : 1;
  const suffix = (index: number): string => {
    const instance = (byte(AT.sharing + 1) & 0x7f) + index;
    return (byte(AT.sharing) & 0x30) === 0x10
      ? String.fromCharCode(0x41 + (instance % 26))
      : String(instance);
  };
  const isSupply = byte(AT.sensorType) === POWER_SUPPLY && byte(AT.readingType) === SPECIFIC;
  return Array.from({ length: count }, (_, index) => {
    const number = (byte(AT.number) + index) & 0xff;
    return {
      kind,
      name: name === '' ? `#${number}` : `${name}${count > 1 ? suffix(index) : ''}`,
      lun: byte(AT.lun) & 3,
      number,
      states,
      presence: isSupply ? byte(AT.mask) & 1 : 0,
    };
  });
}

/** The number of bytes that every BMC can return in one response. */
const PIECE = 16;
const LAST_RECORD = 0xffff;
const MAX_RECORDS = 2_048;
const MAX_RESERVATIONS = 10;

/** Returns the relevant sensors, or undefined if the repository could not be read to its end. */
export async function readRepository(ask: Ask): Promise<readonly Sensor[] | undefined> {
  let reservations = 0;
  let reservation: readonly number[] = [0, 0];

  /** Reservations are optional, and any other client's reservation cancels this one. */
  async function reserve(): Promise<void> {
    reservations += 1;
    const response = await ask({ netFn: STORAGE, command: RESERVE_REPOSITORY, data: [] });
    if (response?.code === 0 && response.data.length >= 2) reservation = [...response.data.subarray(0, 2)];
  }

  /** Returns the ID of the next record in two bytes, followed by at least one byte of this record. */
  async function piece(id: number, offset: number, length: number): Promise<Buffer | undefined> {
    const data = [...reservation, id & 0xff, id >> 8, offset, length];
    const response = await ask({ netFn: STORAGE, command: GET_SDR, data });
    if (response?.code !== RESERVATION_CANCELED || reservations >= MAX_RESERVATIONS)
      return response?.code === 0 && response.data.length > 2 ? response.data : undefined;
    await reserve();
    return piece(id, offset, length);
  }

  /** Stops as soon as the record turns out to be irrelevant. */
  async function complete(id: number, header: Buffer): Promise<Buffer | undefined> {
    if (NAME_AT[header[AT.type] ?? 0] === undefined) return header;
    const length = Math.min(HEADER + (header[AT.length] ?? 0), LONGEST_RECORD);
    let record = header;
    while (record.length < length && (record.length <= AT.readingType || statesOf(record) !== undefined)) {
      const more = await piece(id, record.length, Math.min(PIECE, length - record.length));
      if (more === undefined) return undefined;
      record = Buffer.concat([record, more.subarray(2)]);
    }
    return record;
  }

  await reserve();
  const sensors: Sensor[] = [];
  const seen = new Set<number>();
  for (let id = 0; id !== LAST_RECORD && !seen.has(id) && seen.size < MAX_RECORDS;) {
    seen.add(id);
    const first = await piece(id, 0, HEADER);
    const record = first && (await complete(id, first.subarray(2)));
    if (first === undefined || record === undefined) return undefined;
    sensors.push(...parseRecord(record));
    id = first.readUInt16LE(0);
  }
  return sensors;
}

/** Returns a value that changes with the repository's content, or undefined if there are no records. */
export function repositoryVersion({ code, data }: Response): string | undefined {
  // The number of records is followed by the free space, and the times of the last addition and erasure.
  return code === 0 && data.length >= 3 && data.readUInt16LE(1) > 0 ? data.toString('hex', 1, 13) : undefined;
}

export function getSensorReading({ lun, number }: Sensor): Request {
  return { netFn: SENSOR, lun, command: GET_SENSOR_READING, data: [number] };
}

const [UNAVAILABLE, SCANNING] = [0x20, 0x40];

/** Returns undefined if the part is healthy or absent, or the sensor has no valid reading. */
export function faultOf(
  { kind, name, states, presence }: Sensor,
  { code, data }: Response,
): SensorFault | undefined {
  const [, flags = 0, asserted = 0] = data;
  if (code !== 0 || (flags & (UNAVAILABLE | SCANNING)) !== SCANNING) return undefined;
  // Some BMCs report lost input power for an empty slot.
  if ((asserted & presence) !== presence) return undefined;
  const problem = states.find(([mask]) => (asserted & mask) !== 0)?.[1];
  return problem === undefined ? undefined : { kind, name, problem };
}
