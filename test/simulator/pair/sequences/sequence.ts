/**
 * A sequence of faults and operations on the reference pair, and its text. `recommended 7 cable/60 +15 cords:1` names the
 * setup and the seed. The cable then fails for 60 s, and 15 s into that fault the cords of node1 are pulled permanently.
 */
import type { Millis } from '#src/base/ports.ts';
import { AS_IN_THE_GUIDE, NODES, RECOMMENDED, type Wiring } from '../config.ts';
import { EVENTS, type EventName } from './events.ts';

export const SETUPS = {
  recommended: RECOMMENDED,
  pinned: { ...RECOMMENDED, pinned: true },
  'third-host': { ...RECOMMENDED, thirdHost: true },
  'no-self-fencing': { ...RECOMMENDED, watchdog: 'bmc' },
  'no-witness': AS_IN_THE_GUIDE,
  pdu: { ...AS_IN_THE_GUIDE, pdu: true },
} as const satisfies Readonly<Record<string, Wiring>>;

export interface SequenceStep {
  /** The time since the previous step began. */
  readonly after: Millis;
  readonly event: EventName;
  readonly node?: number | undefined;
  /** By default, a fault lasts until the final repair. */
  readonly lasts?: Millis | undefined;
}

export interface Sequence {
  readonly setup: keyof typeof SETUPS;
  readonly seed: number;
  readonly steps: readonly SequenceStep[];
}

export class SequenceError extends Error {}

/** The third host has neither data disks nor guests. */
export function subjectsOf(setup: Sequence['setup'], event: EventName): readonly number[] {
  return setup === 'third-host' && !/^(data-|guest-|migrate)/.test(event) ? [...NODES, 3] : NODES;
}

export function labelOf({ event, node }: Pick<SequenceStep, 'event' | 'node'>): string {
  return node === undefined ? event : `${event}:${node}`;
}

export function printSequence({ setup, seed, steps }: Sequence): string {
  const tokens = steps.flatMap((step) => [
    ...(step.after === 0 ? [] : [`+${step.after / 1_000}`]),
    labelOf(step) + (step.lasts === undefined ? '' : `/${step.lasts / 1_000}`),
  ]);
  return [setup, seed, ...tokens].join(' ');
}

/** Throws SequenceError if the text is invalid. */
export function parseSequence(text: string): Sequence {
  const [setup = '', seed = '', ...steps] = text.match(/(\+\S+\s+)?\S+/g) ?? [];
  if (!/^\d+$/.test(seed)) throw new SequenceError('a sequence must begin with a setup and a seed');
  const sequence = { setup: keyOf(SETUPS, setup, 'setup'), seed: Number(seed), steps: steps.map(parseStep) };
  const wrong = sequence.steps.find(
    ({ event, node }) => node !== undefined && !subjectsOf(sequence.setup, event).includes(node),
  );
  if (wrong !== undefined) throw new SequenceError(`${labelOf(wrong)} is impossible in the setup ${setup}`);
  return sequence;
}

function parseStep(token: string): SequenceStep {
  const [, after = '0', name, node, lasts] =
    /^(?:\+(\d+(?:\.\d+)?)\s+)?([a-z-]+)(?::(\d))?(?:\/(\d+(?:\.\d+)?))?$/.exec(token) ?? [];
  if (name === undefined) throw new SequenceError(`"${token}" is not a step, such as "+15 cords:1/60"`);
  const event = keyOf(EVENTS, name, 'event');
  if ('isGlobal' in EVENTS[event] !== (node === undefined))
    throw new SequenceError(`${event} ${node === undefined ? 'requires a' : 'takes no'} node`);
  if (lasts !== undefined && !('undo' in EVENTS[event]))
    throw new SequenceError(`${event} takes no duration`);
  const millis = (seconds: string): Millis => Math.round(Number(seconds) * 1_000);
  return {
    after: millis(after),
    event,
    node: node === undefined ? undefined : Number(node),
    lasts: lasts === undefined ? undefined : millis(lasts),
  };
}

function keyOf<T extends object>(table: T, name: string, kind: string): keyof T {
  if (Object.hasOwn(table, name)) return name as keyof T;
  throw new SequenceError(`unknown ${kind} "${name}". Valid names: ${Object.keys(table).join(', ')}`);
}
