import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { picket } from '#src/wire/messages.ts';
import { messageTypes, TYPES_FILE } from '../../tools/proto.ts';

test('the types of the messages are up to date (else: npm run proto)', () => {
  expect(readFileSync(TYPES_FILE, 'utf8')).toBe(messageTypes());
});

test('a message has the same bytes as in 0.3.0', () => {
  const echoes = [{ node: 2, up: false }];
  const message = { sender: 1, link: 0, sequence: 2 ** 40, echoes, keys: [7], abilities: [4, 17] };
  const bytes = picket.Heartbeat.encode({ ...message, version: '0.3.0' }).finish();
  expect(Buffer.from(bytes).toString('hex')).toBe(
    '0801188080808080204a04080220007204070000009a0105302e332e30a201020411',
  );
});

test('absent fields have the defaults of their types', () => {
  const { sender, sequence, padding, view, echoes } = picket.Heartbeat.decode(new Uint8Array());
  expect([sender, padding, view, echoes]).toEqual([0, Buffer.alloc(0), null, []]);
  expect(sequence).toMatchObject({ low: 0, high: 0 });
});
