/** Operators' commands, typed at the daemon of a node, and what the invariants have to know of the answers. */

import type {
  CommandResult,
  ConfirmDownCommand,
  RestrictCommand,
  ServiceCommand,
} from '#src/api/types/commands.ts';
import { LOCK, MAINTENANCE, standbyKey } from '#src/cluster/ledger/directive-records.ts';
import type { Step } from '#src/conditions/step.ts';
import type { Action } from './action.ts';
import type { DirectiveInvariants } from './directive-invariants.ts';
import type { FencingInvariants } from './fencing-invariants.ts';
import type { SimHost } from './host.ts';
import type { World } from './world-type.ts';

type Of<K extends Action['kind']> = Extract<Action, { readonly kind: K }>;

/** Actions that are commands of an operator. */
export type Typed = Of<'operator' | 'standby' | 'restrict' | 'reboot' | 'fence' | 'confirm-down'>;

export interface OperatorParts {
  readonly world: World;
  readonly words: DirectiveInvariants;
  readonly shots: FencingInvariants;
  /** Called with the answer to an operator's command on a service. */
  readonly answered?: (result: CommandResult) => void;
  /** Commands that the last error at each node proposes, until somebody follows one. */
  readonly refusals: Map<number, readonly Step[]>;
}

/** Options with which an operator says that he has made sure. */
export type Although = Pick<ServiceCommand, 'althoughUnclear'> &
  Pick<ConfirmDownCommand, 'althoughPowerIsOn'>;

type Daemon = NonNullable<SimHost['daemon']>;

/** The daemon of a host, if it can take a command. While it stands still it takes none, and its operator gives up. */
export function asks(host: SimHost): Daemon | undefined {
  return host.still ? undefined : host.daemon;
}

/** Gives a command as it is typed, whether or not it is true or wise. False when no daemon takes it. */
export function type(parts: OperatorParts, what: Typed, although: Although = {}): boolean {
  const daemon = asks(parts.world.host(what.node));
  if (daemon === undefined) return false;
  void command(parts, daemon, what, although).then(({ code, steps }) => {
    if (code !== 'SUCCESS' && steps !== undefined) parts.refusals.set(what.node, steps);
  });
  return true;
}

function command(
  parts: OperatorParts,
  daemon: Daemon,
  what: Typed,
  although: Although,
): Promise<CommandResult> {
  switch (what.kind) {
    case 'operator':
      return commandService(parts, daemon, what, although);
    case 'standby':
      return standby(parts, daemon, what);
    case 'restrict':
      return restrict(parts, daemon, what.node, restrictedKey(what.verb), { verb: what.verb });
    case 'reboot':
      // The answer says only that the reboot begins, so no invariant asks for more.
      return daemon.restrict({ verb: 'reboot', node: nameOf(parts, what.target), who: 'root' });
    case 'fence':
      parts.shots.asked(what.target);
      return daemon.fence({ node: nameOf(parts, what.target), action: what.action });
    case 'confirm-down':
      return confirmDown(parts, daemon, what, although);
  }
}

function nameOf({ world }: OperatorParts, node: number): string {
  return world.host(node).name;
}

async function commandService(
  parts: OperatorParts,
  daemon: Daemon,
  { node, verb, service, target }: Of<'operator'>,
  { althoughUnclear = false }: Although,
): Promise<CommandResult> {
  const answered = parts.words.asked(node, verb, service);
  const wanted = target === undefined ? {} : { node: nameOf(parts, target) };
  const result = await daemon.service({
    verb,
    service,
    ...wanted,
    ...(althoughUnclear && { althoughUnclear }),
  });
  answered(result);
  parts.answered?.(result);
  return result;
}

function standby(
  parts: OperatorParts,
  daemon: Daemon,
  { node, on, target }: Of<'standby'>,
): Promise<CommandResult> {
  const verb = on ? 'standby' : 'online';
  return restrict(parts, daemon, node, standbyKey(target), { verb, node: nameOf(parts, target) });
}

async function restrict(
  { words }: OperatorParts,
  daemon: Daemon,
  node: number,
  key: string,
  word: RestrictCommand,
): Promise<CommandResult> {
  const { verb } = word;
  const begins = verb === 'standby' || verb === 'lock' || verb === 'maintenance-on';
  const answered = words.restricted(node, key, begins);
  const result = await daemon.restrict(word);
  answered(result);
  return result;
}

function restrictedKey(verb: Of<'restrict'>['verb']): string {
  return verb === 'lock' || verb === 'unlock' ? LOCK : MAINTENANCE;
}

async function confirmDown(
  { world, words }: OperatorParts,
  daemon: Daemon,
  { node, target }: Of<'confirm-down'>,
  { althoughPowerIsOn = false }: Although,
): Promise<CommandResult> {
  const host = world.host(target);
  const { losses, powered } = host;
  const word = { node: host.name, who: 'operator', ...(althoughPowerIsOn && { althoughPowerIsOn }) };
  const result = await daemon.confirmDown(word);
  if (!powered && host.losses === losses && !host.powered) words.confirmed(node, target, result);
  return result;
}
