/**
 * A restriction holds until it is lifted by a node that knew of it, and a lifted restriction never returns, however the
 * nodes partition and merge. Random histories are compared with a model of the directives that each node has seen.
 */
import { expect, test } from 'vitest';
import { createDirectiveCounter, type Restricts } from '#src/cluster/ledger/directive-effects.ts';
import { directive } from '#src/cluster/ledger/directive-records.ts';
import { mergeWithDirectives } from '#src/cluster/ledger/merge-directives.ts';
import { mergeView } from '#src/cluster/ledger/merge-view.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { Acceptance } from '#src/membership/agreement.ts';
import { compareEpochs } from '#src/membership/epoch.ts';
import type { Epoch, Ledger, LedgerRecord, Member } from '#src/membership/types.ts';
import { createDice, type Dice } from '#src/sim/random.ts';
import { mergeContext } from '#test/cluster/support/merge.ts';
import { epoch, incarnation, ledgerOf, member, record } from '#test/membership/support/samples.ts';
import { entry } from '#test/resources/service-samples.ts';

const IDS = [1, 2, 3];
const WEB = 'service:web';
const CONTEXT = mergeContext([{ name: 'web' }]);

interface Subject {
  readonly name: string;
  readonly restricts: Restricts;
  readonly key: string;
  readonly isOn: (ledger: Ledger) => boolean;
  readonly value: (on: boolean, ledger: Ledger) => unknown;
}

const SUBJECTS: readonly Subject[] = [
  {
    name: 'a lock',
    restricts: 'on',
    key: 'lock',
    isOn: (ledger) => directive(ledger, 'lock') !== undefined,
    value: (on) => ({ on, who: '', since: 0 }),
  },
  {
    name: 'a frozen service',
    restricts: 'frozen',
    key: WEB,
    isOn: (ledger) => serviceEntry(ledger, WEB)?.frozen === true,
    value: (frozen, ledger) => ({ ...serviceEntry(ledger, WEB), frozen }),
  },
  {
    name: 'a disabled service',
    restricts: 'disabled',
    key: WEB,
    isOn: (ledger) => serviceEntry(ledger, WEB)?.state === 'disabled',
    value: (on, ledger) => ({ ...serviceEntry(ledger, WEB), state: on ? 'disabled' : 'stopped' }),
  },
];

/** The directives that a node has seen, and those of them that were lifted. */
interface Heard {
  readonly issued: readonly number[];
  readonly lifted: readonly number[];
}

const NOTHING: Heard = { issued: [], lifted: [] };

function together(all: readonly Heard[]): Heard {
  return { issued: all.flatMap(({ issued }) => issued), lifted: all.flatMap(({ lifted }) => lifted) };
}

interface Node {
  /** The incarnation of its daemon. */
  readonly life: number;
  readonly view: Epoch | undefined;
  /** The members of that view, with their incarnations. */
  readonly members: ReadonlyMap<number, number>;
  readonly ledger: Ledger;
  readonly heard: Heard;
  /** The directives that it had seen before the last change in this view. */
  readonly before: Heard;
}

function blank(life: number): Node {
  return { life, view: undefined, members: new Map(), ledger: ledgerOf(), heard: NOTHING, before: NOTHING };
}

function memberIn(id: number, { life }: Node): Member {
  return member(id, incarnation(id, life));
}

/** A change was never committed if a member moved on without storing it, unless that member may have lost its state. */
function counts(node: Node, present: ReadonlyMap<number, Node>): Heard {
  const missed = [...present].filter(
    ([id, { view, heard }]) =>
      node.members.has(id) &&
      compareEpochs(view, node.view) > 0 &&
      !(['issued', 'lifted'] as const).every((what) =>
        node.heard[what].every((word) => heard[what].includes(word)),
      ),
  );
  if (missed.length === 0) return node.heard;
  if (missed.some(([id, { life }]) => node.members.get(id) === life)) return node.before;
  return { issued: node.heard.issued.filter((word) => !node.heard.lifted.includes(word)), lifted: [] };
}

/** Simulates one history. Throws if a ledger disagrees with the directives that its node has seen. */
function simulate(dice: Dice, { restricts, key, isOn, value }: Subject): void {
  const nodes = new Map(IDS.map((id) => [id, blank(0)]));
  for (let step = 1; step <= 14; step++) {
    const started = dice.pick(IDS);
    const before = nodes.get(started) ?? blank(step);
    if (dice.chance(0.15)) nodes.set(started, dice.chance(0.3) ? blank(step) : { ...before, life: step });
    const ids = IDS.filter(() => dice.chance(0.6));
    const present = new Map([...nodes].filter(([id]) => ids.includes(id)));
    const highest = Math.max(0, ...[...present.values()].map(({ view }) => view?.number ?? 0));
    const view = epoch(highest + 1, ids[0]);
    const acceptances = [...present].map(([id, node]): Acceptance => {
      const services = [{ service: WEB, state: 'stopped', reason: '' } as const];
      const { view: last, ledger } = node;
      return { member: memberIn(id, node), known: [], view: last, ledger, services };
    });
    const members = acceptances.map((one) => one.member);
    const heard = together([...present.values()].map((node) => counts(node, present)));
    const merged = mergeView({ epoch: view, members, acceptances, startUp: false }, CONTEXT);
    const lives = new Map([...present].map(([id, { life }]) => [id, life]));
    let node = { view, members: lives, ledger: merged, heard, before: heard };
    const count = createDirectiveCounter(node.ledger, ids, `view ${view.number} of step ${step}`);
    for (let version = 0; version < 4; version++) {
      // Some members fail before they store the change, which ends the view.
      const isLast = dice.chance(0.2);
      for (const [id, { life }] of present) if (!isLast || dice.chance(0.5)) nodes.set(id, { ...node, life });
      if (isLast) break;
      const on = dice.chance(0.5);
      const changes = [...count(new Map([[key, value(on, node.ledger)]]), restricts)].map(
        ([one, issued]): [string, LedgerRecord] => [
          one,
          { key: one, stamp: { epoch: view, version }, value: issued },
        ],
      );
      const after = on
        ? { ...node.heard, issued: [...node.heard.issued, step * 10 + version] }
        : { ...node.heard, lifted: node.heard.issued };
      node = { ...node, ledger: new Map([...node.ledger, ...changes]), heard: after, before: node.heard };
    }
    for (const { ledger, heard: directives } of nodes.values())
      expect(isOn(ledger), `step ${step}`).toBe(
        directives.issued.some((word) => !directives.lifted.includes(word)),
      );
  }
}

test.each(SUBJECTS)('$name', (subject) => {
  for (let seed = 1; seed <= 150; seed++) {
    try {
      simulate(createDice(seed), subject);
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
  }
});

const frozen = entry('started', { frozen: true });
const disabling = entry('stopping', { after: 'disable' });

/** The entry in the partition with the higher stamps, the entry in the other partition, and the merged entry. */
test.each([
  ['frozen', entry('started'), frozen, { state: 'started', frozen: true }],
  ['disabled, and it waits', entry('stopped'), entry('disabled'), { state: 'disabled', owner: 0 }],
  [
    'disabled, and it runs',
    entry('started'),
    entry('disabled'),
    { state: 'stopping', owner: 1, after: 'disable' },
  ],
  ['left alone', entry('started'), entry('stopped'), { state: 'started', frozen: false }],
  ['thawed', frozen, entry('started'), { state: 'started', frozen: false }],
  ['enabled', entry('disabled'), entry('started'), { state: 'started', owner: 1 }],
  ['enabled while it stops', disabling, entry('started'), { state: 'started', owner: 1 }],
  [
    'enabled while it stops elsewhere',
    { ...disabling, owner: 2 },
    entry('started'),
    { owner: 2, after: 'relocate' },
  ],
])('a service that was %s in the other partition', (_, here, there, met) => {
  const issued = (ledger: Ledger, value: unknown, version: number, by: number): Ledger =>
    new Map([
      ...ledger,
      ...[...createDirectiveCounter(ledger, [by], `of ${by}`)(new Map([[WEB, value]]))].map(
        ([key, one]) => [key, record(key, one, { version })] as const,
      ),
    ]);
  const common = issued(ledgerOf(), here, 1, 0);
  const acceptances = [issued(common, here, 3, 1), issued(common, there, 2, 2)].map((ledger, index) => ({
    member: member(index + 1),
    known: [],
    view: epoch(2),
    services: [],
    ledger,
  }));
  const merged = mergeWithDirectives({ epoch: epoch(9), acceptances }, IDS);
  expect(serviceEntry(merged, WEB)).toMatchObject(met);
});

test.each([2, 4])(
  'a service that was removed in the other partition, at version %i, stays removed',
  (version) => {
    const issued = createDirectiveCounter(ledgerOf(), [1], 'of 1')(new Map([[WEB, frozen]]));
    const here = ledgerOf(...[...issued].map(([key, value]) => record(key, value, { version: 3 })));
    const acceptances = [here, ledgerOf(record(WEB, null, { version }))].map((ledger, index) => ({
      member: member(index + 1),
      known: [],
      view: epoch(2),
      services: [],
      ledger,
    }));
    const merged = mergeWithDirectives({ epoch: epoch(9), acceptances }, IDS);
    expect(serviceEntry(merged, WEB)).toEqual(version > 3 ? undefined : frozen);
  },
);
