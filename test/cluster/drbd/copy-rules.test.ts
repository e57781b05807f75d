/** Which DRBD copy may be used, by the records of both nodes. */
import { expect, test } from 'vitest';
import type { ReplicaState } from '#src/agents/agent.ts';
import { type Copies, choose, observe, splitBrain, whyStale } from '#src/cluster/drbd/copy-rules.ts';
import type { CopyRecord } from '#src/cluster/ledger/drbd-records.ts';

const DISCONNECTED: ReplicaState = {
  upToDate: true,
  inconsistent: false,
  writable: false,
  connected: false,
  synchronized: false,
  peers: 1,
};
const IN_SYNC: ReplicaState = { ...DISCONNECTED, connected: true, synchronized: true };
const CLEAN: CopyRecord = { boot: 'now', verified: true };
const USED_ALONE: CopyRecord = { ...CLEAN, diverged: { since: 1 } };
const CHOSEN: CopyRecord = { ...CLEAN, diverged: { since: 2, chosenBy: 'root' } };

function copies(own: CopyRecord | undefined, peer: CopyRecord | undefined, isMember = true): Copies {
  return {
    resource: 'r0',
    boot: 'now',
    own: { node: 'n1', record: own, memberBoot: 'now' },
    peers: [{ node: 'n2', record: peer, memberBoot: isMember ? 'now' : undefined }],
  };
}

function after(before: Copies, state: ReplicaState): Copies {
  return { ...before, own: { ...before.own, record: observe(before, state, 9) } };
}

test('a copy that was in sync takes over from a dead peer', () => {
  expect(whyStale(after(copies(CLEAN, CLEAN, false), DISCONNECTED))).toBeUndefined();
});

test('a disconnected copy is not used after the peer has used its own, even without a decision', () => {
  expect(whyStale(after(copies(CLEAN, USED_ALONE), DISCONNECTED))).toContain('n2 has used its copy alone');
});

test('after a boot, a copy is used only once the peer has reported on its own copy in its current boot', () => {
  const booted = { ...USED_ALONE, boot: 'earlier' };
  const stale = (peer: CopyRecord | undefined, isMember: boolean): string | undefined =>
    whyStale(after(copies(booted, peer, isMember), DISCONNECTED));
  expect(stale(CLEAN, false)).toContain('picket drbd use-data r0 n1');
  expect(stale({ ...CLEAN, boot: 'earlier' }, true)).toContain('may be outdated');
  expect(stale(undefined, true)).toContain('may be outdated');
  expect(stale(CLEAN, true)).toBeUndefined();
});

test('use-data is not suggested for a move, whose source is running', () => {
  for (const stale of [copies(CLEAN, USED_ALONE), copies(undefined, undefined)])
    expect(whyStale(stale, 'move')).toMatch(/^the local copy of DRBD r0 [^;]*; DRBD must connect first$/);
});

test('a resync lifts the restriction, even if the peer dies before it has cleared its own mark', () => {
  const resynced = after(copies(USED_ALONE, CHOSEN), IN_SYNC);
  expect(whyStale(after(resynced, DISCONNECTED))).toBeUndefined();
});

test('a node that continues alone again replaces its superseded mark', () => {
  const record = observe(
    copies(CHOSEN, { ...CLEAN, supersedes: [2] }),
    { ...DISCONNECTED, writable: true },
    9,
  );
  expect(record.diverged).toEqual({ since: 9 });
});

test('a node that has lost its ledger still keeps the peer from using the other copy', () => {
  const record = observe(copies(undefined, USED_ALONE), DISCONNECTED, 9);
  expect(whyStale(copies(USED_ALONE, record))).toContain('needs a resync');
  // The lost record may have held a later decision than the peer's.
  expect(whyStale(copies(CHOSEN, record))).toContain('needs a resync');
});

test('a decision replaces a known earlier one, whatever the clocks show', () => {
  const record = choose(copies(USED_ALONE, CHOSEN, false), 'root', 0);
  expect(whyStale(copies(record, CHOSEN))).toBeUndefined();
  expect(whyStale(copies(CHOSEN, record))).toContain('an operator chose the copy on n2');
});

test('the commands for a split brain discard the copy that was not chosen', () => {
  const discarding = (all: Copies): readonly (string | undefined)[] | undefined =>
    splitBrain(all)
      ?.steps.filter(({ command }) => command.includes('--discard-my-data'))
      .map(({ on }) => on);
  expect(discarding(copies(USED_ALONE, CHOSEN))).toEqual(['n1']);
  expect(discarding(copies(CHOSEN, USED_ALONE))).toEqual(['n2']);
  expect(discarding(copies(USED_ALONE, USED_ALONE))).toEqual([]);
  expect(discarding(copies(CHOSEN, CLEAN))).toBeUndefined();
});

const DISKLESS_PEER: ReplicaState = { ...DISCONNECTED, connected: true, disklessPeer: 'Secondary' };

test('a copy that a diskless peer made UpToDate is not used or marked as diverged, even after they disconnect', () => {
  for (const own of [undefined, CLEAN, { ...CLEAN, boot: 'earlier' }])
    for (const peer of [undefined, CLEAN, USED_ALONE]) {
      const record = observe(copies(own, peer), DISKLESS_PEER, 9, { ...DISCONNECTED, upToDate: false });
      const connected = copies(observe(copies(record, peer), DISKLESS_PEER, 9, DISKLESS_PEER), peer);
      for (const all of [connected, after(connected, DISCONNECTED)]) {
        expect(whyStale(all)).toContain('picket node rebuild n2 --accept-outdated r0');
        expect(all.own.record?.diverged).toBeUndefined();
      }
    }
});

test('an Outdated copy is not used if it became UpToDate during a connection that was not observed', () => {
  const outdated = after(copies(CLEAN, CLEAN), { ...DISCONNECTED, upToDate: false, outdated: true });
  expect(whyStale(after(outdated, DISCONNECTED))).toContain('may be outdated');
  expect(whyStale(after(outdated, IN_SYNC))).toBeUndefined();
});

test('after a boot, a copy that was used alone needs the current record of its diskless peer', () => {
  const booted = { ...USED_ALONE, boot: 'earlier' };
  expect(whyStale(after(copies(booted, CLEAN, false), DISKLESS_PEER))).toContain('may be outdated');
  expect(whyStale(after(copies(booted, CLEAN), DISKLESS_PEER))).toBeUndefined();
});

test('a split brain first suggests picket drbd resolve, which names a copy only after a decision', () => {
  const first = (all: Copies): string | undefined => splitBrain(all)?.steps[0]?.command.join(' ');
  expect(first(copies(USED_ALONE, CHOSEN))).toBe('picket drbd resolve r0 --discard n1');
  expect(first(copies(USED_ALONE, USED_ALONE))).toBe('picket drbd resolve r0');
});

test('two copies that are in sync prove nothing about a third one whose disk is not attached', () => {
  const three = (third: CopyRecord): Copies => {
    const two = copies({ ...CLEAN, boot: 'earlier' }, CLEAN);
    return { ...two, peers: [...two.peers, { node: 'n3', record: third, memberBoot: 'now' }] };
  };
  const state: ReplicaState = { ...IN_SYNC, peers: 2, disklessPeer: 'Secondary' };
  expect(whyStale(after(three(CHOSEN), state))).toContain('an operator chose the copy on n3');
  expect(whyStale(after(three({ ...CLEAN, boot: 'earlier' }), state))).toContain('may be outdated');
  expect(whyStale(after(three(CLEAN), state))).toBeUndefined();
  expect(whyStale(after(three(CHOSEN), { ...state, disklessPeer: 'Primary' }))).toBeUndefined();
});
