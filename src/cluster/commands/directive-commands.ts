/**
 * Operators' restrictions, at the node where they are given: standby and online, lock and unlock, maintenance. The
 * coordinator has them stored by all members; any other node asks it, and goes on asking the next one if it is to wait.
 *
 * A restriction is accepted even without quorum, because an operator may be able to reach only that side of a split.
 */

import type { CommandResult, RestrictCommand } from '#src/api/types/commands.ts';
import { FORWARD_MS } from '#src/cluster/base/cluster-rpc.ts';
import { result } from '#src/cluster/base/result.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import type { LoopGuard } from '#src/cluster/fencing/loop-guard.ts';
import {
  type DirectiveRecord,
  LOCK,
  MAINTENANCE,
  rebootKey,
  standbyKey,
} from '#src/cluster/ledger/directive-records.ts';
import { begun, emptied, viewChanged } from '#src/cluster/services/directive-messages.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { createRebootCommands, type RebootCommands, type RebootCommandsDeps } from './reboot-commands.ts';

export interface DirectiveCommandsDeps extends RebootCommandsDeps {
  readonly loops: () => Pick<LoopGuard, 'invite'>;
}

export interface DirectiveCommands {
  /** Gives an operator's directive. Never rejects. */
  say(command: RestrictCommand): Promise<CommandResult>;
  /** Takes a directive as coordinator, also one that another node has forwarded. */
  sayHere(command: Word): Promise<CommandResult>;
  readonly reboots: RebootCommands;
}

/** Any directive but a reboot: see reboot-commands.ts. */
type Word = RestrictCommand & { readonly verb: Exclude<RestrictCommand['verb'], 'reboot'> };

export function createDirectiveCommands(deps: DirectiveCommandsDeps): DirectiveCommands {
  const { clock } = deps;
  const reboots = createRebootCommands(deps);

  async function sayHere(command: Word): Promise<CommandResult> {
    const coordinator = deps.coordinator();
    if (coordinator === undefined) return result('AGAIN', 'the coordinator changed; try again');
    return coordinator.told(await record(coordinator, command));
  }

  async function record(coordinator: Coordinator, command: Word): Promise<CommandResult> {
    const { directives } = coordinator;
    const word = (on: boolean): DirectiveRecord => ({ on, who: command.who ?? '', since: clock.wall() });
    switch (command.verb) {
      case 'standby':
      case 'online': {
        const node = deps.config().nodes.find(({ name }) => name === command.node);
        if (node === undefined) return result('NODE', `there is no node ${command.node} in cluster.xml`);
        return command.verb === 'standby'
          ? standby(coordinator, node, command)
          : online(coordinator, node, word(false));
      }
      case 'lock':
      case 'unlock': {
        const on = command.verb === 'lock';
        const { already, inForce } = directives.say(LOCK, word(on));
        if (!(await inForce)) return viewChanged();
        if (already) return result('SUCCESS', `the cluster is ${on ? 'locked' : 'not locked'} already`);
        const said = on
          ? 'the cluster is locked: nothing is started until picket unlock'
          : 'the cluster is unlocked';
        return result('SUCCESS', said);
      }
      case 'maintenance-on':
      case 'maintenance-off': {
        const on = command.verb === 'maintenance-on';
        const { already, inForce } = directives.say(MAINTENANCE, word(on));
        if (!(await inForce)) return viewChanged();
        if (already) return result('SUCCESS', `maintenance is ${on ? 'on' : 'off'} already`);
        return result(
          'SUCCESS',
          on ? MAINTENANCE_BEGINS : 'maintenance is over: services are looked after again',
        );
      }
    }
  }

  async function standby(
    { directives, drain }: Coordinator,
    { id, name }: NodeConfig,
    { who = '', wait, stop }: RestrictCommand,
  ): Promise<CommandResult> {
    const word = { on: true, who, since: clock.wall(), ...(stop === true && { stop }) };
    if (!(await directives.say(standbyKey(id), word).inForce)) return viewChanged();
    const left = wait === true ? await drain.done(id) : drain.left(id);
    if (left === undefined) return viewChanged();
    if (directives.standby(id) === undefined)
      return result('FAIL', `${name} has been set online again meanwhile`);
    return wait === true ? emptied(name, left) : begun(name, left);
  }

  async function online(
    { directives, letIn, rebooting, view }: Coordinator,
    { id, name }: NodeConfig,
    word: DirectiveRecord,
  ): Promise<CommandResult> {
    if (rebooting.isGoing(id)) {
      if (!(await directives.say(standbyKey(id), word).inForce)) return viewChanged();
      const back = 'it takes services again by itself when it is back';
      return result('FAIL', `${name} leaves already and reboots: ${back}`);
    }
    const invitation = deps.loops().invite(id, word.who);
    if (invitation !== undefined && !(await letIn(id, invitation))) return viewChanged();
    const words = [standbyKey(id), rebootKey(id)].map((key) => directives.say(key, word));
    const inForce = await Promise.all(words.map((said) => said.inForce));
    if (inForce.includes(false)) return viewChanged();
    if (invitation !== undefined)
      return result('SUCCESS', `${name} is let in: the fences of before count no more`);
    if (words.every(({ already }) => already)) return result('SUCCESS', `${name} is not in standby`);
    const isMember = view.members.some((member) => member.id === id);
    return result(
      'SUCCESS',
      `${name} is online: it takes services again${isMember ? '' : ' when it is back'}`,
    );
  }

  return {
    sayHere,
    reboots,
    async say(command) {
      if (!isWord(command)) return reboots.say(command);
      const deadline = clock.now() + FORWARD_MS;
      for (;;) {
        const here = deps.coordinator() !== undefined;
        const said = here ? await sayHere(command) : await deps.forward('restrict', command);
        // The directive is in the ledger, or is given again to the next coordinator: both come to the same.
        if (said.code !== 'AGAIN' || command.wait !== true || clock.now() >= deadline) return said;
        await deps.nextChange();
      }
    },
  };
}

function isWord(command: RestrictCommand): command is Word {
  return command.verb !== 'reboot';
}

const MAINTENANCE_BEGINS =
  'maintenance begins: no service is monitored, recovered, moved, started or stopped; a lost node is still fenced';
