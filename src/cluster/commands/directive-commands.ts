/**
 * Handles operator directives on the node where they are issued: standby and online, lock and unlock, and maintenance.
 * The coordinator replicates them to all members. Any other node forwards them to the coordinator and, if asked to
 * wait, retries with the next coordinator.
 *
 * A directive is accepted even without quorum, because an operator may be able to reach only that side of a split.
 */

import type { CommandResult, RestrictCommand } from '#src/api/types/commands.ts';
import { type ArgumentOf, FORWARD_MS } from '#src/cluster/base/calls.ts';
import { noSuchNode, result } from '#src/cluster/base/result.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { letInKey } from '#src/cluster/fencing/fence-loop.ts';
import type { LoopGuard } from '#src/cluster/fencing/loop-guard.ts';
import {
  type DirectiveRecord,
  LOCK,
  MAINTENANCE,
  rebootKey,
  standbyKey,
} from '#src/cluster/ledger/directive-records.ts';
import { hasMigrations } from '#src/cluster/ledger/services-on.ts';
import { afterStandby, begun, emptied, viewChanged } from '#src/cluster/services/directive-messages.ts';
import { type GuestQueryDeps, onlyCopyRefusal } from '#src/cluster/services/only-copies.ts';
import type { NodeConfig } from '#src/config/model.ts';
import {
  createRebootCommands,
  type RebootCommands,
  type RebootCommandsDeps,
} from '../operations/reboot/commands.ts';

export interface DirectiveCommandsDeps extends RebootCommandsDeps, GuestQueryDeps {
  readonly coordinator: () => Coordinator | undefined;
  readonly loops: () => Pick<LoopGuard, 'invite'>;
}

export interface DirectiveCommands {
  /** Issues an operator directive. Never rejects. */
  issue(command: RestrictCommand): Promise<CommandResult>;
  /** Handles a directive as coordinator, including one forwarded by another node. */
  handleAsCoordinator(command: DirectiveCommand): Promise<CommandResult>;
  readonly reboots: RebootCommands;
}

/** Any directive except a reboot, which operations/reboot/commands.ts handles. */
type DirectiveCommand = ArgumentOf<'restrict'>;

export function createDirectiveCommands(deps: DirectiveCommandsDeps): DirectiveCommands {
  const { clock } = deps;
  const reboots = createRebootCommands(deps);

  async function handleAsCoordinator(command: DirectiveCommand): Promise<CommandResult> {
    const coordinator = deps.coordinator();
    if (coordinator === undefined) return result('AGAIN', 'the coordinator changed; try again');
    return coordinator.annotate(await record(coordinator, command));
  }

  async function record(coordinator: Coordinator, command: DirectiveCommand): Promise<CommandResult> {
    const { verb, who = '' } = command;
    if (verb === 'standby' || verb === 'online') {
      const node = deps.config().nodes.find(({ name }) => name === command.node);
      if (node === undefined) return noSuchNode(command.node);
      return verb === 'standby'
        ? standby(coordinator, node, command)
        : online(coordinator, node, { on: false, who, since: clock.wall() }, command.stay === true);
    }
    const [key, on, done, unchanged] = CLUSTER_WIDE[verb];
    const { already, committed } = coordinator.directives.issue(key, { on, who, since: clock.wall() });
    return (await committed) ? result('SUCCESS', already ? unchanged : done) : viewChanged();
  }

  async function standby(
    { directives, drain }: Coordinator,
    { id, name }: NodeConfig,
    { who = '', wait, stop }: RestrictCommand,
  ): Promise<CommandResult> {
    const directiveRecord = { on: true, who, since: clock.wall(), ...(stop === true && { stop }) };
    drain.retry(id);
    if (!(await directives.issue(standbyKey(id), directiveRecord).committed)) return viewChanged();
    const left = wait === true ? await drain.done(id) : drain.left(id);
    if (left === undefined) return viewChanged();
    if (directives.standby(id) === undefined)
      return result('FAIL', `${name} was set online again before the command completed`);
    return wait === true ? emptied(name, left) : begun(name, left);
  }

  async function online(
    { directives, store, rebooting, returns, view }: Coordinator,
    { id, name }: NodeConfig,
    directiveRecord: DirectiveRecord,
    stay: boolean,
  ): Promise<CommandResult> {
    const displaced = returns.displaced(id);
    const { returning, staying } = displaced;
    const outlook = afterStandby(
      name,
      stay ? { returning: [], staying: [...returning, ...staying] } : displaced,
    );
    if (stay && !(await returns.cancel(id))) return viewChanged();
    if (rebooting.isGoing(id)) {
      if (!(await directives.issue(standbyKey(id), directiveRecord).committed)) return viewChanged();
      const back = 'it will accept services again automatically when it rejoins';
      return result('FAIL', `${name} is already leaving to reboot; ${back}`);
    }
    const invitation = deps.loops().invite(id, directiveRecord.who);
    if (invitation !== undefined && !(await store(letInKey(id), invitation))) return viewChanged();
    const updates = [standbyKey(id), rebootKey(id)].map((key) => directives.issue(key, directiveRecord));
    const committed = await Promise.all(updates.map((response) => response.committed));
    // The drain may have moved another service while the directives were being stored.
    if (stay) committed.push(await returns.cancel(id));
    if (committed.includes(false)) return viewChanged();
    if (invitation !== undefined)
      return result('SUCCESS', `${name} is admitted: its earlier fences no longer count against it`);
    if (updates.every(({ already }) => already))
      return result('SUCCESS', `${name} is not in standby${outlook}`);
    const isMember = view.members.some((member) => member.id === id);
    return result(
      'SUCCESS',
      `${name} is online and ${isMember ? 'accepts services again' : 'will accept services again when it rejoins'}${outlook}`,
    );
  }

  return {
    handleAsCoordinator,
    reboots,
    async issue(command) {
      const drains = ['standby', 'reboot'].includes(command.verb) && command.force !== true;
      const loss = drains ? await onlyCopyRefusal(deps, (_, node) => node === command.node) : undefined;
      if (loss !== undefined) return loss;
      if (!isDirectiveCommand(command)) return reboots.issue(command);
      let deadline = clock.now() + FORWARD_MS;
      for (;;) {
        const here = deps.coordinator() !== undefined;
        const response = here ? await handleAsCoordinator(command) : await deps.forward('restrict', command);
        if (hasMigrations(deps.config(), deps.membership().agreement.ledger))
          deadline = clock.now() + FORWARD_MS;
        // Retrying is safe: the result is the same whether or not the directive is already in the ledger.
        if (response.code !== 'AGAIN' || command.wait !== true || clock.now() >= deadline) return response;
        await deps.nextChange();
      }
    },
  };
}

function isDirectiveCommand(command: RestrictCommand): command is DirectiveCommand {
  return command.verb !== 'reboot';
}

/** The key, the new state, and the messages for a change and for no change. */
const CLUSTER_WIDE = {
  lock: [
    LOCK,
    true,
    'the cluster is locked: no service will start until you run picket unlock',
    'the cluster is already locked',
  ],
  unlock: [LOCK, false, 'the cluster is unlocked', 'the cluster is already unlocked'],
  'maintenance-on': [
    MAINTENANCE,
    true,
    'maintenance is on: services are not monitored, recovered, moved, started or stopped; a lost node is still fenced',
    'maintenance is already on',
  ],
  'maintenance-off': [
    MAINTENANCE,
    false,
    'maintenance is off: services are managed again',
    'maintenance is already off',
  ],
} as const;
