/** The NBD client with split, truncated and damaged replies. directory-chains.programs.test.ts uses a real server. */
import { Duplex } from 'node:stream';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { openNbd } from '#src/admin/backup/directory/nbd-client.ts';

const option = (code: string, rest: string): string => `0003e889045565a9 000000${code} ${rest}`;
const DONE = '00000001 00000000';
const GREETING = `${Buffer.from('NBDMAGICIHAVEOPT').toString('hex')} 0003`;
const HOLE = '668e33ef 0000 0002 0000000000000002 0000000c 0000000000000002 00000002';
/** The greeting, and the reply to each message of the client. */
const REPLIES = [
  GREETING,
  '',
  option('08', DONE),
  option('0a', '00000004 00000004 00000002') + option('0a', DONE),
  option('07', '00000003 0000000c 0000 0000000000000004 0003') + option('07', DONE),
  '668e33ef 0001 0005 0000000000000001 0000000c 00000002 00000004 00000001',
  `${HOLE} 668e33ef 0001 0001 0000000000000002 0000000a 0000000000000000 abcd`,
];
const RESULT = { extents: [{ length: 4, mustRead: true }], data: 'abcd0000' };

async function converse(replies: readonly string[], piece = 100): Promise<unknown> {
  const rest = replies.map((reply) => Buffer.from(reply.replaceAll(' ', ''), 'hex'));
  function send(): void {
    const reply = rest.shift() ?? Buffer.alloc(0);
    for (let at = 0; at < reply.length; at += piece) stream.push(reply.subarray(at, at + piece));
    if (rest.length === 0) stream.push(null);
  }
  const stream = new Duplex({
    readableObjectMode: true,
    read() {},
    write(_message, _encoding, done) {
      send();
      done();
    },
  });
  send();
  const client = await openNbd(stream, 'vda', 'changes');
  const extents = await client.extents(0, client.size);
  const data = Buffer.alloc(4, 0xff);
  await client.read(0, data);
  return { extents, data: data.toString('hex') };
}

test('replies may be split anywhere, and a truncated one is an error', () =>
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 40 }), fc.nat(6), fc.nat(100), async (piece, index, cut) => {
      expect(await converse(REPLIES, piece)).toEqual(RESULT);
      const truncated = [...REPLIES.slice(0, index), REPLIES[index]?.slice(0, -1 - cut) ?? ''];
      await expect(converse(truncated, piece)).rejects.toThrow();
    }),
  ));

test.each([
  [3, option('0a', DONE), 'does not provide qemu:dirty-bitmap:changes'],
  [4, option('07', '80000006 00000002 6e6f'), 'refused the export: no'],
  [5, '668e33ef 0001 0000 0000000000000001 00000000', 'invalid reply'],
  [6, HOLE.replace('0000 0002', '0001 0002'), 'invalid reply'],
  [6, HOLE.replace('0000000c', 'ffffffff'), 'invalid reply'],
  [6, '668e33ef 0001 8001 0000000000000002 00000008 00000005 0002 6e6f', 'error 5: no'],
])('reply %d is refused if it is %s', (index, reply, problem) =>
  expect(converse(REPLIES.with(index, reply))).rejects.toThrow(problem),
);
