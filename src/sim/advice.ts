/**
 * An operator who follows Picket's advice to the letter. He reads the status of one node, or the error that was the
 * last answer there, takes one of the proposed commands, makes sure of its condition in the world as it really is, and
 * of nothing else, and types it: a while later, and now and then at another node. So a condition that is missing, or
 * too weak, ends in a broken rule.
 */

import { proposedSteps } from '#src/api/types/proposed-steps.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Invariants } from './invariants.ts';
import { type Although, asks, type OperatorParts, type Typed, type } from './operators.ts';
import { createDice } from './random.ts';
import type { World } from './world-type.ts';

export interface AdviceParts extends OperatorParts {
  readonly invariants: Invariants;
  /** Calls `fn` after `delay`. */
  readonly after: (delay: Millis, fn: () => void) => void;
  readonly tell: (text: string) => void;
}

const SALT = 0xad71ce;
/** Longest pause before the condition is checked: the operator may be called away after reading. */
const LONG_MS = 40_000;
const SHORT_MS = 3_000;
/** Longest way from the console of one host to the keyboard of another. */
const WALK_MS = 8_000;

/** False when no proposed command can be given here. The advice of an error comes first, and is followed once. */
export function followAdvice(parts: AdviceParts, node: number): boolean {
  const status = asks(parts.world.host(node))?.status();
  if (status === undefined) return false;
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
  // The choice depends on the seed and the time alone, so that it stays the same while a scenario is shrunk.
  const dice = createDice((world.seed ^ SALT) + Math.round(world.now));
  const { step, node } = dice.pick(found);
  const pause = dice.below(dice.chance(0.2) ? LONG_MS : SHORT_MS);
  const at = step.on === undefined && dice.chance(0.2) ? dice.pick(world.hosts).id : node;
  const walk = dice.chance(0.3) ? dice.below(WALK_MS) : 0;
  parts.after(pause, () => {
    if (!makeSure(parts, step)) return;
    parts.after(walk, () => {
      if (actOf(parts, at, step.command)?.() !== true) return;
      parts.tell(`an operator follows advice at ${world.host(at).name}: ${commandLine(step)}`);
    });
  });
  return true;
}

function idOf({ hosts }: World, name: string | undefined): number | undefined {
  return hosts.find((host) => host.name === name)?.id;
}

/** Gives the command; true when that was possible. */
type Act = () => boolean;

/** Undefined for commands that only show something, and for programs that this world does not have. */
function actOf(parts: AdviceParts, node: number, command: readonly string[]): Act | undefined {
  const { world } = parts;
  const [program, ...args] = command;
  const host = world.host(node);
  if (program === 'systemctl' && args.at(-1) === 'picket') return () => restart(host);
  if (program === 'scp') return () => copyKey(world, host, args);
  const what = program === 'picket' ? typedOf(world, node, args) : undefined;
  const although: Although = {
    althoughUnclear: args.includes('--although-unclear'),
    althoughPowerIsOn: args.includes('--although-power-is-on'),
  };
  return what && (() => type(parts, what, although));
}

type Host = ReturnType<World['host']>;

function restart(host: Host): boolean {
  if (!host.powered) return false;
  if (host.hasDaemon) host.restartDaemon();
  else host.startDaemon();
  return true;
}

/** `scp node1:/etc/picket/authkey /etc/picket/authkey`. Fails unless the other node has the cluster's key. */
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

function typedOf(world: World, node: number, [word = '', ...rest]: readonly string[]): Typed | undefined {
  const [first = '', second] = rest.filter((one) => !one.startsWith('-'));
  const verb = SERVICE_VERBS.find((one) => one === word);
  if (verb !== undefined)
    return serviceCommand(world, { kind: 'operator', node, verb, service: first }, second);
  if (word === 'lock' || word === 'unlock') return { kind: 'restrict', node, verb: word };
  if (word === 'maintenance')
    return { kind: 'restrict', node, verb: first === 'on' ? 'maintenance-on' : 'maintenance-off' };
  const target = idOf(world, first);
  if (target === undefined) return undefined;
  switch (word) {
    case 'standby':
    case 'online':
      return { kind: 'standby', node, on: word === 'standby', target };
    case 'reboot':
    case 'confirm-down':
      return { kind: word, node, target };
    case 'fence':
      // Switches nothing.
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

/** Checks the condition of a proposed command, or brings it about; false when it does not hold. */
function makeSure({ world, invariants }: AdviceParts, { command, condition }: Step): boolean {
  switch (condition?.kind) {
    case 'node-is-off': {
      const target = idOf(world, condition.node);
      if (target === undefined || world.host(target).powered) return false;
      invariants.nodeProven(target);
      return true;
    }
    case 'service-is-stopped': {
      const { service } = condition;
      const hosts = world.hosts.filter(({ name }) => condition.nodes.includes(name));
      // With --although-unclear the service must be stopped already; nobody sees what runs on a host that stands still.
      const isSeen = ({ id, paused }: Host): boolean =>
        !paused && world.services.active(service, id).size === 0;
      if (command.includes('--although-unclear') && !hosts.every(isSeen)) return false;
      for (const { id } of hosts) world.services.cleanUp(service, id);
      return true;
    }
    default:
      // The other conditions are about repairs: a command that comes too early costs time, but breaks no rule.
      return true;
  }
}
