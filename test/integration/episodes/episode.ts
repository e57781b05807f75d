/**
 * The scenario of an episode: a few seconds of events, generated from a seed. Each step is a line of text, so that a failed
 * episode can be read, shortened and rerun. runner.ts defines the verbs.
 */
import { createDice, type Dice } from '#src/sim/random.ts';
import type { ClusterKind } from './cluster.ts';

export interface Step {
  /** Seconds since the start. */
  readonly at: number;
  /** The verb and its arguments, separated by spaces. */
  readonly what: string;
}

export interface Episode {
  readonly kind: ClusterKind;
  /** ms. */
  readonly deadtime: number;
  /** Sorted by time. */
  readonly steps: readonly Step[];
}

const KINDS: readonly ClusterKind[] = ['two', 'ping', 'three', 'witness'];
const LONGEST_S = 8;
const SERVICES = ['s1', 's2', 's3', 's4'];

/** Any four consecutive seeds cover the four kinds of clusters. */
export function randomEpisode(seed: number): Episode {
  const dice = createDice(seed);
  const kind = KINDS[seed % KINDS.length] ?? 'two';
  const nodes = kind === 'three' ? ['n1', 'n2', 'n3'] : ['n1', 'n2'];
  const generated: Step[] = [{ at: 0, what: `boots ${dice.pick([0, 1, 4])}` }];
  const plots = [network, network, host, power, bmc, daemon];
  for (let count = dice.between(1, 5); count > 0; count--) generated.push(...dice.pick(plots)(dice, nodes));
  for (let count = dice.below(4); count > 0; count--) generated.push(...operator(dice, nodes));
  const steps = generated.map(({ at, what }) => ({ at: Math.round(at * 100) / 100, what }));
  return { kind, deadtime: dice.pick([2_000, 2_500, 3_000]), steps: steps.toSorted((a, b) => a.at - b.at) };
}

/** The format that `readEpisode` parses. */
export function printEpisode({ kind, deadtime, steps }: Episode): string {
  return [`${kind} ${deadtime}`, ...steps.map(({ at, what }) => `${at} ${what}`)].join('; ');
}

/** Throws at the first part that is not a step. */
export function readEpisode(text: string): Episode {
  const [first = '', ...rest] = text.split(';').map((part) => part.trim());
  const [word, deadtime] = first.split(' ');
  const kind = KINDS.find((one) => one === word);
  if (kind === undefined || !(Number(deadtime) > 0)) {
    throw new Error(`a scenario begins with ${KINDS.join('|')} and deadtime in ms, not with "${first}"`);
  }
  const steps = rest.filter(Boolean).map((part) => {
    const found = /^([\d.]+) (\S.*)$/.exec(part);
    if (found === null) throw new Error(`not a step (SECONDS VERB ..): "${part}"`);
    return { at: Number(found[1]), what: found[2] ?? '' };
  });
  return { kind, deadtime: Number(deadtime), steps };
}

/** A fault that lasts a few seconds, or until the final repair. */
function lasting(dice: Dice, what: string, end: string, longest = LONGEST_S): readonly Step[] {
  const at = dice.between(0, LONGEST_S);
  const begun = { at, what };
  return dice.chance(0.3) ? [begun] : [begun, { at: at + dice.between(0.2, longest), what: end }];
}

const links = (dice: Dice): string => dice.pick(['lan0', 'lan1', 'lan0+lan1', 'lan0+lan1', 'lan0+lan1']);

function network(dice: Dice, nodes: readonly string[]): readonly Step[] {
  const node = dice.pick(nodes);
  const other = dice.pick(nodes.filter((one) => one !== node));
  const kind = dice.below(10);
  if (kind < 4) {
    const cut = `${dice.pick(['cut', 'cut', 'deafen', 'mute'])} ${node} ${links(dice)}`;
    return lasting(dice, cut, `repair ${cut}`);
  }
  if (kind < 5) {
    const part = `part ${node} ${other} ${links(dice)}`;
    return lasting(dice, part, `repair ${part}`);
  }
  if (kind < 7) {
    const cut = `cut ${node} ${links(dice)}`;
    let at = dice.between(0, LONGEST_S);
    return Array.from({ length: 2 * (2 + dice.below(4)) }, (_, index) => {
      at += dice.between(0.1, 1.5);
      return { at, what: index % 2 === 0 ? cut : `repair ${cut}` };
    });
  }
  if (kind < 8) {
    const narrow = `narrow ${node} ${dice.pick([600, 1_000, 1_400])} ${links(dice)}`;
    return lasting(dice, narrow, `repair ${narrow}`);
  }
  return lasting(dice, `unplug ${node}${dice.chance(0.5) ? ' bmc' : ''}`, `plug ${node}`);
}

function host(dice: Dice, nodes: readonly string[]): readonly Step[] {
  const node = dice.pick(nodes);
  const state = dice.pick(['down', 'no-address', 'no-route']);
  const nets = dice.pick(['lan0', 'lan1', 'lan0+lan1']);
  return lasting(dice, `interface ${node} ${nets} ${state}`, `interface ${node} ${nets} well`);
}

function power(dice: Dice, nodes: readonly string[]): readonly Step[] {
  const node = dice.pick(nodes);
  if (dice.chance(0.3)) return [{ at: dice.between(0, LONGEST_S), what: `reset ${node}` }];
  return lasting(dice, `${dice.pick(['crash', 'power-off'])} ${node}`, `boot ${node}`);
}

/** A BMC fault alone is harmless, so it is combined with a network or power fault. */
function bmc(dice: Dice, nodes: readonly string[]): readonly Step[] {
  const [node, second] = [dice.pick(nodes), dice.between(0.5, 4).toFixed(1)];
  const trouble = dice.pick([
    `late ${second}`,
    `late ${second}`,
    `slow ${second}`,
    'stuck',
    'silent',
    'refusing',
  ]);
  const all = trouble.startsWith('late') && dice.chance(0.5) ? nodes : [node];
  const begun = all.map((one) => ({ at: 0, what: `bmc ${one} ${trouble}` }));
  const ended = all.map((one) => ({ at: dice.between(4, 12), what: `bmc ${one} well` }));
  return [...begun, ...(dice.chance(0.5) ? [] : ended), ...dice.pick([network, power])(dice, nodes)];
}

function daemon(dice: Dice, nodes: readonly string[]): readonly Step[] {
  const node = dice.pick(nodes);
  const at = dice.between(0, LONGEST_S);
  switch (dice.below(5)) {
    case 0:
      return [{ at, what: `kill ${node}` }];
    case 1:
      return [{ at, what: `picket ${node} restart-daemon --no-wait` }];
    case 2:
      return lasting(dice, `leave ${node}`, `join ${node}`);
    case 3:
      return nodes.map((one) => ({ at: at + dice.between(0, 1), what: `kill ${one}` }));
    default:
      return [
        { at, what: `freeze ${node}` },
        { at: at + dice.between(0.3, 6), what: `unfreeze ${node}` },
      ];
  }
}

function operator(dice: Dice, nodes: readonly string[]): readonly Step[] {
  const [at, node] = [dice.between(0, LONGEST_S + 4), dice.pick(nodes)];
  if (dice.chance(0.4)) {
    // An operator reads the status repeatedly and runs the suggested commands.
    return [0, 2, 4].map((later) => ({ at: at + later, what: `follow ${node} ${dice.below(100)}` }));
  }
  const [service, target] = [dice.pick(SERVICES), dice.pick(nodes)];
  const args = dice.pick([
    ...[`relocate ${service} ${target}`, `relocate ${service}`, `restart ${service}`, `stop ${service}`],
    ...[`disable ${service}`, `enable ${service}`, `freeze ${service}`, `thaw ${service}`],
    ...[`standby ${target}`, `online ${target}`],
  ]);
  return [{ at, what: dice.chance(0.15) ? `push ${node}` : `picket ${node} ${args}` }];
}
