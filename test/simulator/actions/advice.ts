/**
 * Simulates an operator who follows Picket's advice literally. The operator reads a node's status or last error, picks
 * a suggested command, verifies only its stated precondition against the real state, and runs it after a delay,
 * sometimes on another node. A missing or weak precondition therefore leads to an invariant violation.
 */
import { proposedSteps } from '#src/api/types/proposed-steps.ts';
import type { Millis } from '#src/base/ports.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import { createDice } from '#src/sim/random.ts';
import type { Invariants } from '#test/simulator/rules/invariants.ts';
import type { World } from '#test/simulator/world-type.ts';
import { useAllData } from './drbd-operator.ts';
import { type Although, asks, type OperatorParts, type Typed, type } from './operators.ts';

export interface AdviceParts extends OperatorParts {
  readonly invariants: Invariants;
  /** Calls `fn` after `delay`. */
  readonly after: (delay: Millis, fn: () => void) => void;
  readonly report: (text: string) => void;
}

const SALT = 0xad71ce;
/** The maximum delay before the precondition is checked. The operator may be interrupted after reading. */
const LONG_MS = 40_000;
const SHORT_MS = 3_000;
/** The maximum time to get from one host's console to another's. */
const WALK_MS = 8_000;

/** Returns false if no suggested command can be run. Advice from an error has priority and is followed only once. */
export function followAdvice(parts: AdviceParts, node: number, command?: string): boolean {
  const status = asks(parts.world.host(node))?.status();
  if (status === undefined) return false;
  if (command !== undefined) {
    const printed = [...proposedSteps(status), ...(status.conditions ?? []).flatMap((one) => one.steps)];
    const steps = printed.filter((step) => commandLine(step) === command);
    return followOne(
      parts,
      node,
      steps.map((step) => ({ on: status.node, ...step })),
    );
  }
  const refused = parts.refusals.get(node) ?? [];
  parts.refusals.delete(node);
  return followOne(parts, node, refused) || followOne(parts, node, proposedSteps(status));
}

function followOne(parts: AdviceParts, reader: number, steps: readonly Step[]): boolean {
  const { world } = parts;
  const found = steps.flatMap((step) => {
    const node = step.on === undefined ? reader : idOf(world, step.on);
    return node === undefined || actOf(parts, node, step.command) === undefined ? [] : [{ step, node }];
  });
  if (found.length === 0) return false;
  // The choice depends only on the seed and the time, so that it stays the same while a scenario is shrunk.
  const dice = createDice((world.seed ^ SALT) + Math.round(world.now));
  const { step, node } = dice.pick(found);
  const pause = dice.below(dice.chance(0.2) ? LONG_MS : SHORT_MS);
  const at = step.on === undefined && dice.chance(0.2) ? dice.pick(world.hosts).id : node;
  const walk = dice.chance(0.3) ? dice.below(WALK_MS) : 0;
  parts.after(pause, () => {
    if (!ensurePrecondition(parts, step)) return;
    parts.after(walk, () => {
      if (actOf(parts, at, step.command)?.() !== true) return;
      parts.report(`an operator follows advice at ${world.host(at).name}: ${commandLine(step)}`);
    });
  });
  return true;
}

function idOf({ hosts }: World, name: string | undefined): number | undefined {
  return hosts.find((host) => host.name === name)?.id;
}

/** Runs the command and returns whether that was possible. */
type Act = () => boolean;

/** Returns undefined for read-only commands and for programs that are not simulated. */
function actOf(parts: AdviceParts, node: number, command: readonly string[]): Act | undefined {
  const { world } = parts;
  const [program, ...args] = command;
  const host = world.host(node);
  if (program === 'systemctl' && args.at(-1) === 'picket') return () => restart(host);
  if (program === 'scp') return () => copyKey(world, host, args);
  if (args[1] === 'use-data' && args.includes('--all'))
    return () => useAllData(world, node, args.includes('--confirm-down'));
  const what = program === 'picket' ? parseCommand(world, node, args) : undefined;
  const overrides: Although = {
    althoughUnclear: args.includes('--although-unclear'),
    althoughPowerIsOn: args.includes('--although-power-is-on'),
  };
  return what && (() => type(parts, what, overrides));
}

type Host = ReturnType<World['host']>;

function restart(host: Host): boolean {
  if (!host.powered) return false;
  if (host.hasDaemon) host.restartDaemon();
  else host.startDaemon();
  return true;
}

/** `scp node1:/etc/picket/authkey /etc/picket/authkey`. Fails unless the source node has the cluster key. */
function copyKey(world: World, host: Host, args: readonly string[]): boolean {
  const from = idOf(world, args[0]?.split(':')[0]);
  if (!host.powered || from === undefined || !world.host(from).powered) return false;
  if (world.host(from).keyFile !== 'shared') return false;
  host.keyFile = 'shared';
  return true;
}

const SERVICE_VERBS = [
  ...(['enable', 'disable', 'stop', 'restart', 'relocate', 'migrate', 'convalesce', 'freeze'] as const),
  'thaw' as const,
];

function parseCommand(
  world: World,
  node: number,
  [subcommand = '', ...rest]: readonly string[],
): Typed | undefined {
  if (rest.includes('--cancel')) return undefined;
  const [first = '', second] = rest.filter((one) => !one.startsWith('-'));
  const verb = SERVICE_VERBS.find((one) => one === subcommand);
  if (verb !== undefined)
    return serviceCommand(world, { kind: 'operator', node, verb, service: first }, second);
  if (subcommand === 'lock' || subcommand === 'unlock') return { kind: 'restrict', node, verb: subcommand };
  if (subcommand === 'maintenance')
    return { kind: 'restrict', node, verb: first === 'on' ? 'maintenance-on' : 'maintenance-off' };
  const target = idOf(world, first);
  if (target === undefined) return undefined;
  switch (subcommand) {
    case 'standby':
    case 'online':
      return { kind: 'standby', node, on: subcommand === 'standby', target };
    case 'reboot':
    case 'confirm-down':
      return { kind: subcommand, node, target };
    case 'fence':
      // A test does not switch the power.
      if (rest.includes('--test')) return undefined;
      return { kind: 'fence', node, target, action: rest.includes('--off') ? 'off' : 'reboot' };
    default:
      return undefined;
  }
}

function serviceCommand(
  world: World,
  what: Extract<Typed, { readonly kind: 'operator' }>,
  to: string | undefined,
): Typed | undefined {
  const named = [what.service, `service:${what.service}`];
  const service = world.config.services.find(({ id }) => named.includes(id));
  const target = idOf(world, to);
  if (service === undefined) return undefined;
  return { ...what, service: service.id, ...(target !== undefined && { target }) };
}

/** Checks or establishes the precondition of a suggested command. Returns false if it does not hold. */
function ensurePrecondition({ world, invariants }: AdviceParts, { command, condition }: Step): boolean {
  switch (condition?.kind) {
    case 'node-is-off': {
      const targets = world.hosts.filter(({ name }) => condition.node.split(/,? /).includes(name));
      if (targets.length === 0 || targets.some(({ powered }) => powered)) return false;
      for (const { id } of targets) invariants.nodeProven(id);
      return true;
    }
    case 'service-is-stopped': {
      const { service } = condition;
      const hosts = world.hosts.filter(({ name }) => condition.nodes.includes(name));
      // --although-unclear requires that the service is already stopped, which cannot be verified on a stalled host.
      const isSeen = ({ id, paused }: Host): boolean =>
        !paused && world.services.active(service, id).size === 0;
      if (command.includes('--although-unclear') && !hosts.every(isSeen)) return false;
      for (const { id } of hosts) world.services.cleanUp(service, id);
      return true;
    }
    default:
      // The other preconditions concern repairs. Running such a command early wastes time but violates no invariant.
      return true;
  }
}
