import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { messageTypes, TYPES_FILE } from '../../tools/proto.ts';

test('the types of the messages are up to date (else: npm run proto)', () => {
  expect(readFileSync(TYPES_FILE, 'utf8')).toBe(messageTypes());
});
