/** Sends operator commands to a node's daemon and reports their results to the invariants. */

import type {
  CommandResult,
  ConfirmDownCommand,
  RestrictCommand,
  ServiceCommand,
} from '#src/api/types/commands.ts';
import { LOCK, MAINTENANCE, standbyKey } from '#src/cluster/ledger/directive-records.ts';
import type { Step } from '#src/conditions/step.ts';
import type { SimHost } from '#src/sim/host.ts';
import type { DirectiveInvariants } from '#test/simulator/rules/directive-invariants.ts';
import type { World } from '#test/simulator/world-type.ts';
import type { Action } from './action.ts';
import { keepUnplugged } from './unplugged.ts';

type Of<K extends Action['kind']> = Extract<Action, { readonly kind: K }>;

/** The actions that are operator commands. */
export type Typed = Of<
  | 'operator'
  | 'standby'
  | 'restrict'
  | 'reboot'
  | 'reboot-all'
  | 'drill'
  | 'watchdog-drill'
  | 'fence'
  | 'confirm-down'
  | 'shutdown'
  | 'cancel-shutdown'
>;

export interface OperatorParts {
  readonly world: World;
  readonly directives: DirectiveInvariants;
  /** Called with the result of a service command. */
  readonly answered?: (result: CommandResult) => void;
  /** The commands suggested by the last error on each node, kept until an operator follows one. */
  readonly refusals: Map<number, readonly Step[]>;
}

/** The options with which an operator overrides a safety check. */
export type Although = Pick<ServiceCommand, 'althoughUnclear'> &
  Pick<ConfirmDownCommand, 'althoughPowerIsOn'>;

type Daemon = NonNullable<SimHost['daemon']>;

/** Returns the host's daemon if it can accept a command. The operator gives up on a stalled daemon. */
export function asks(host: SimHost): Daemon | undefined {
  return host.still ? undefined : host.daemon;
}

/** Sends a command verbatim, without checking that it is safe. Returns false if no daemon accepts it. */
export function type(parts: OperatorParts, what: Typed, overrides: Although = {}): boolean {
  const daemon = asks(parts.world.host(what.node));
  if (daemon === undefined) return false;
  void command(parts, daemon, what, overrides).then(({ code, steps }) => {
    if (code !== 'SUCCESS' && steps !== undefined) parts.refusals.set(what.node, steps);
  });
  return true;
}

function command(
  parts: OperatorParts,
  daemon: Daemon,
  what: Typed,
  overrides: Although,
): Promise<CommandResult> {
  switch (what.kind) {
    case 'operator':
      return commandService(parts, daemon, what, overrides);
    case 'standby':
      return standby(parts, daemon, what);
    case 'restrict':
      return restrict(parts, daemon, what.node, restrictedKey(what.verb), { verb: what.verb });
    case 'reboot':
      // The result only confirms that the reboot has started, so there is nothing for an invariant to check.
      return daemon.restrict({ verb: 'reboot', node: nameOf(parts, what.target), who: 'root' });
    case 'reboot-all':
      return daemon.reboots.all({ who: 'root' });
    case 'drill':
    case 'watchdog-drill':
      return daemon.reboots.drill({
        node: nameOf(parts, what.target),
        who: 'root',
        allowRestart: true,
        watchdog: what.kind === 'watchdog-drill',
      });
    case 'shutdown': {
      const { kind: _kind, node: _node, ...terms } = what;
      return daemon.shutdown.begin({ ...terms, who: 'root' });
    }
    case 'cancel-shutdown':
      return daemon.shutdown.cancel({ who: 'root' });
    case 'fence':
      return daemon.fence({ node: nameOf(parts, what.target), action: what.action });
    case 'confirm-down':
      return confirmDown(parts, daemon, what, overrides);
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
  const answered = parts.directives.asked(node, verb, service);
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
  { directives }: OperatorParts,
  daemon: Daemon,
  node: number,
  key: string,
  request: RestrictCommand,
): Promise<CommandResult> {
  const { verb } = request;
  const begins = verb === 'standby' || verb === 'lock' || verb === 'maintenance-on';
  const answered = directives.restricted(node, key, begins);
  const result = await daemon.restrict(request);
  answered(result);
  return result;
}

function restrictedKey(verb: Of<'restrict'>['verb']): string {
  return verb === 'lock' || verb === 'unlock' ? LOCK : MAINTENANCE;
}

async function confirmDown(
  { world, directives }: OperatorParts,
  daemon: Daemon,
  { node, target }: Of<'confirm-down'>,
  { althoughPowerIsOn = false }: Although,
): Promise<CommandResult> {
  const host = world.host(target);
  const { losses, powered } = host;
  const request = { node: host.name, who: 'operator', ...(althoughPowerIsOn && { althoughPowerIsOn }) };
  if (!powered) keepUnplugged(world, target, true);
  const result = await daemon.confirmDown(request);
  if (!powered && host.losses === losses && !host.powered) directives.confirmed(node, target, result);
  return result;
}
