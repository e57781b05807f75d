/** Fragmented frames arrive complete and in order, with at most one piece in flight. */
import { expect, test } from 'vitest';
import type { Connection } from '#src/base/ports.ts';
import { inPieces } from '#src/wire/pieces.ts';

/** Two endpoints. `carry` delivers the frames in flight and returns their lengths. */
function pair() {
  const ends = [0, 1].map(() => ({
    sent: [] as Uint8Array[],
    receive: (_: Uint8Array): void => {},
    closed: false,
  }));
  const connections = ends.map(
    (end): Connection => ({
      remote: { host: '10.0.0.1', port: 694 },
      send: (frame) => end.sent.push(frame),
      onFrame: (receive) => {
        end.receive = receive;
      },
      onClose: () => {},
      close: () => {
        end.closed = true;
      },
    }),
  );
  const carry = (): readonly number[] =>
    ends.map((end, index) => {
      const frames = end.sent.splice(0);
      for (const frame of frames) ends[1 - index]?.receive(frame);
      return frames.reduce((sum, { length }) => sum + length, 0);
    });
  return { near: connections[0] as Connection, far: connections[1] as Connection, carry };
}

test('long frames arrive in order while the piece size changes, and no piece exceeds the limit', () => {
  const { near, far, carry } = pair();
  let most: number | undefined = 100;
  const sender = inPieces(near, () => most);
  const receiver = inPieces(far, () => most);
  const heard: string[] = [];
  receiver.onFrame((frame) => heard.push(Buffer.from(frame).toString()));
  sender.onFrame((frame) => heard.push(`back ${Buffer.from(frame).toString()}`));
  const frames = ['a'.repeat(1_000), 'b', '', 'c'.repeat(100), 'd'.repeat(101)];
  for (const frame of frames) sender.send(Buffer.from(frame));
  receiver.send(Buffer.from('e'.repeat(300)));
  for (let turn = 0; turn < 60; turn++) expect(Math.max(...carry())).toBeLessThanOrEqual(104);
  expect(heard.filter((text) => !text.startsWith('back'))).toEqual(frames);
  expect(heard).toContain(`back ${'e'.repeat(300)}`);
  heard.length = 0;
  // The limit is lifted while a piece is in flight. Later frames must not overtake that piece.
  sender.send(Buffer.from('f'.repeat(150)));
  most = undefined;
  sender.send(Buffer.from('g'.repeat(5_000)));
  for (let turn = 0; turn < 10; turn++) carry();
  sender.send(Buffer.from('h'.repeat(5_000)));
  expect(carry()[0]).toBe(5_000);
  expect(heard.map((text) => [text[0], text.length])).toEqual([
    ['f', 150],
    ['g', 5_000],
    ['h', 5_000],
  ]);
});
