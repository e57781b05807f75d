/** No content of a BMC's sensor repository, and no response, can crash the reader or keep it busy forever. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Ask } from '#src/fencing/drivers/ipmi/lan/inventory.ts';
import {
  faultOf,
  parseRecord,
  readRepository,
  repositoryVersion,
} from '#src/fencing/drivers/ipmi/lan/sensors.ts';
import { SERVER, sensorRecord } from '#test/fencing/support/sdr.ts';
import { damagedBytes, forAll } from './damaged.ts';

const RECORDS = Object.values(SERVER).map(sensorRecord);
const bytes = fc.uint8Array({ maxLength: 24, size: 'max' }).map((some) => Buffer.from(some));
const response = fc.record({ code: fc.constantFrom(0, 0, 0, 0, 0xc1, 0xc5, 0xcb), data: bytes });
const overwritten = fc
  .tuple(fc.constantFrom(...RECORDS), fc.array(fc.tuple(fc.nat(63), fc.nat(255))))
  .map(([record, changes]) => record.map((byte, at) => changes.find(([where]) => where === at)?.[1] ?? byte));

test('a damaged record yields only sensors with printable names and valid addresses', async () => {
  await forAll(
    fc.tuple(fc.oneof(overwritten, ...RECORDS.map(damagedBytes)), response),
    ([record, reading]) => {
      for (const sensor of parseRecord(Buffer.from(record))) {
        expect(sensor.name).toMatch(/^[!-~][ -~]{0,33}$/);
        expect([sensor.number & 0xff, sensor.lun & 3]).toEqual([sensor.number, sensor.lun]);
        if (faultOf(sensor, reading) !== undefined) expect(reading.code).toBe(0);
      }
    },
  );
});

test('short responses and canceled reservations do not change the result', async () => {
  const repository = fc.shuffledSubarray(RECORDS, { minLength: 1 });
  const cancellations = fc.array(fc.nat(60), { maxLength: 5 });
  await forAll(
    fc.tuple(repository, fc.integer({ min: 5, max: 16 }), cancellations),
    async ([records, most, at]) => {
      let [requests, reservation] = [0, 0];
      const ask: Ask = async ({ command, data: [given, , id = 0, , offset = 0, length = 0] }) => {
        if (command === 0x22) return { code: 0, data: Buffer.of(++reservation, 0) };
        if (at.includes(requests++)) reservation += 1;
        if (given !== reservation) return { code: 0xc5, data: Buffer.of() };
        const next = id + 1 < records.length ? [id + 1, 0] : [0xff, 0xff];
        const piece = records[id]?.subarray(offset, offset + Math.min(length, most)) ?? [];
        return { code: 0, data: Buffer.of(...next, ...piece) };
      };
      expect(await readRepository(ask)).toEqual(records.flatMap(parseRecord));
    },
  );
});

test('reading the repository ends, whatever the BMC responds', async () => {
  await forAll(fc.array(response, { minLength: 1 }), async (responses) => {
    let requests = 0;
    await readRepository(async () => {
      if (++requests > 1_000) throw new Error('too many requests');
      return responses[requests % responses.length];
    });
    for (const one of responses) repositoryVersion(one);
  });
});
