/** The reason why a peer's datagrams are rejected is reported with the matching remedy. */
import { expect, test } from 'vitest';
import { Detector } from '#src/membership/detector.ts';
import { createRefusals } from '#src/membership/refusals.ts';
import { readableLog } from '#test/fencing/support/world.ts';
import { member } from './support/samples.ts';

const THEIRS = { host: '10.0.0.2', port: 7788 };
const LINK = { name: 'lan', local: { host: '10.0.0.1', port: 7788 }, peers: new Map([[2, THEIRS]]) };

test.each([
  ['wrong-key', "not authenticated with this node's key", 'compare the key files'],
  ['other-key', "a key that is not in this node's key file", 'copy the key file'],
  ['other-name', 'for a different cluster name', 'compare the cluster name'],
  ['later-version', "from a newer Picket version than this node's", 'install the same version on both nodes'],
] as const)('a link whose datagrams were rejected for %s reports that reason', (why, problem, remedy) => {
  const log = readableLog();
  const refusals = createRefusals([LINK], log);
  const detector = new Detector(member(1), [2], 1, { keepalive: 500, warntime: 2_000, deadtime: 5_000 });
  refusals.note(0, THEIRS, 100, why);
  refusals.note(0, THEIRS, 200, why);
  expect(log.lines).toEqual([expect.stringContaining(remedy)]);
  expect(refusals.explain(detector.peers(300), 300)).toMatchObject([{ unreadFor: 100, unreadAs: why }]);
  const reason = refusals.explain(detector.peers(300), 300)[0]?.links[0]?.reason;
  expect(reason).toContain(problem);
  expect(reason).toContain(remedy);
});
