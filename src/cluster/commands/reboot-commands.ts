/**
 * `picket reboot`, at the node where it is given and at the coordinator, which records the directive. From then on only
 * the directive in the ledger counts: any coordinator carries it out (reboot-coordinator.ts), and the node that is
 * meant obeys it (reboot-executor.ts).
 */

import type { CommandResult, RestrictCommand } from '#src/api/types/commands.ts';
import { type ClusterRpc, FORWARD_MS } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { result } from '#src/cluster/base/result.ts';
import type { NodeCommands } from '#src/cluster/commands/node-commands.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { directive, failing, isToReboot, rebootKey } from '#src/cluster/ledger/directive-records.ts';
import { lastReset } from '#src/cluster/ledger/reboot-records.ts';
import { begun, notRebooted, viewChanged } from '#src/cluster/services/directive-messages.ts';
import { LONGEST_WAIT_MS } from '#src/cluster/services/drain.ts';
import {
  createRebootExecutor,
  type RebootExecutor,
  type RebootExecutorDeps,
} from '#src/cluster/services/reboot-executor.ts';
import { createResetExecutor } from '#src/cluster/services/reset-executor.ts';
import { createResetRequest, type ResetRequest } from '#src/cluster/services/reset-request.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { deviceMethods } from '#src/fencing/agents/device-list.ts';
import type { Millis } from '#src/host/ports.ts';
import { sameIncarnation } from '#src/membership/epoch.ts';
import { ledgerInForce, nodeRecord } from '#src/membership/ledger.ts';
import type { Incarnation } from '#src/membership/types.ts';

export type RebootStep = { readonly node: string; readonly target: Incarnation } & (
  | {
      readonly step: 'begin';
      readonly who: string;
      readonly stop: boolean;
      readonly patience: Millis;
      /** See Reboot. */
      readonly reset?: string;
    }
  | { readonly step: 'failed'; readonly why: string }
);

export interface RebootCommandsDeps
  extends Omit<RebootExecutorDeps, 'refuse'>,
    Pick<NodeContext, 'clock' | 'log' | 'nextChange'> {
  readonly operators: () => Pick<NodeCommands, 'fence'>;
  readonly coordinator: () => Coordinator | undefined;
  readonly forward: ClusterRpc['forward'];
}

export interface RebootCommands extends Pick<RebootExecutor, 'follow' | 'recalled'> {
  /** Only a reset mends this host: it is fenced when its services have moved away. */
  readonly needsReset: ResetRequest['needed'];
  /** Gives an operator's directive. With `wait`: the node goes down now, or why not. Never rejects. */
  say(command: RestrictCommand): Promise<CommandResult>;
  sayHere(step: RebootStep): Promise<CommandResult>;
  /** Records why this node stays, although it was to reboot. Resolves when that is done, or can't be. */
  stays(why: string): Promise<void>;
}

/** A damaged file system is given up after each reset: the hosts would be reset in turn for ever. */
const BETWEEN_RESETS_MS: Millis = 3_600_000;
/** How long a view may take to form before an operator is told to try again. */
const STORED_WITHIN_MS: Millis = 60_000;

export function createRebootCommands(deps: RebootCommandsDeps): RebootCommands {
  const { self, clock } = deps;
  const rebootExecutor = createRebootExecutor({ ...deps, refuse: refuseHere });
  const fence: NodeCommands['fence'] = (command) => deps.operators().fence(command);
  const resetExecutor = createResetExecutor({ ...deps, refuse, fence });
  const resetRequest = createResetRequest({ ...deps, ask: askForReset });

  /** Why the node is not reset, though only that mends it. */
  function againstReset(node: NodeConfig): CommandResult | undefined {
    const { id, name } = node;
    if (deviceMethods(node).length === 0) return result('INVAL', `${name} has no fence device`);
    const last = lastReset(ledgerInForce(deps.membership().agreement), id);
    return last !== undefined && clock.wall() - last < BETWEEN_RESETS_MS
      ? result('FAIL', `${name} was reset within the last hour, and that has not mended it`)
      : undefined;
  }

  async function begin(
    { directives, drain, rebooting, view }: Coordinator,
    node: NodeConfig,
    { target, who, stop, patience, reset }: Extract<RebootStep, { step: 'begin' }>,
  ): Promise<CommandResult> {
    const { id, name } = node;
    const member = view.members.find((one) => one.id === id);
    if (!sameIncarnation(member?.incarnation, target))
      return result('FAIL', absent(name, id, member !== undefined));
    const before = directives.reboot(id);
    const joins = isToReboot(before) && sameIncarnation(before.reboot.target, target);
    const noReset = reset === undefined ? undefined : againstReset(node);
    if (noReset !== undefined) return noReset;
    const against = joins ? undefined : rebooting.objection(id, stop);
    if (against !== undefined) return result('QUORUM', `${against}: nothing was rebooted`);
    const plain = joins ? before : { on: true, who, since: clock.wall(), reboot: { target, patience } };
    const word = reset === undefined ? plain : { ...plain, reboot: { ...plain.reboot, reset } };
    if (!(await directives.say(rebootKey(id), { ...word, ...(stop && { stop }) }).inForce))
      return viewChanged();
    const failed = directives.reboot(id)?.reboot?.failed;
    if (failed !== undefined) return result('FAIL', notRebooted(name, failed));
    const left = drain.left(id);
    const said = begun(name, left);
    return left.moving.length + left.stays.length === 0
      ? result('SUCCESS', `${name} is in standby and empty: it reboots now`)
      : { ...said, message: `${said.message}; it reboots when it is empty` };
  }

  function absent(name: string, id: number, isRestarted: boolean): string {
    if (isRestarted) return `${name} is not rebooted: picketd there was restarted meanwhile`;
    const { standing, why } = nodeRecord(ledgerInForce(deps.membership().agreement), id);
    return `${name} is no member (${standing}: ${why}): it is not told to reboot`;
  }

  /** Records why a host was not rebooted. Its daemon may say so after a restart, so only the boot has to match. */
  async function failed(
    { directives }: Coordinator,
    id: number,
    target: Incarnation,
    why: string,
  ): Promise<CommandResult> {
    const word = directives.reboot(id);
    // Without `told` it is another directive, given since.
    const isMeant = word?.reboot?.told !== undefined && word.reboot.target.boot === target.boot;
    if (isMeant && !(await directives.update(rebootKey(id), failing(word, why)).inForce))
      return viewChanged();
    return result('SUCCESS', 'recorded');
  }

  async function sayHere(step: RebootStep): Promise<CommandResult> {
    const coordinator = deps.coordinator();
    if (coordinator === undefined) return result('AGAIN', 'the coordinator changed; try again');
    const node = deps.config().nodes.find(({ name }) => name === step.node);
    if (node === undefined) return result('NODE', `there is no node ${step.node} in cluster.xml`);
    return step.step === 'begin'
      ? begin(coordinator, node, step)
      : failed(coordinator, node.id, step.target, step.why);
  }

  /** Repeats the request to the next coordinator where one is lost: that changes nothing in the directive. */
  async function insist(step: RebootStep, within: Millis): Promise<CommandResult> {
    const deadline = clock.now() + within;
    // By a name of its own: an earlier version would pass over `reset`, and have the host shut down, which hangs.
    const command = step.step === 'begin' && step.reset !== undefined ? 'reset' : 'reboot';
    for (;;) {
      const said = await (deps.coordinator() === undefined ? deps.forward(command, step) : sayHere(step));
      const hasView = deps.membership().agreement.activeView !== undefined;
      if ((said.code !== 'AGAIN' && hasView) || clock.now() >= deadline) return said;
      await deps.nextChange();
    }
  }

  function outcome({ id, name }: NodeConfig, target: Incarnation): CommandResult | undefined {
    const reboot = directive(deps.membership().agreement.ledger, rebootKey(id))?.reboot;
    if (reboot === undefined || !sameIncarnation(reboot.target, target))
      return result('FAIL', `${name} is not rebooted: that has been called off, or it was booted meanwhile`);
    if (reboot.failed !== undefined) return result('FAIL', notRebooted(name, reboot.failed));
    if (reboot.told === undefined) return undefined;
    return result('SUCCESS', `${name} is empty: it leaves the cluster and reboots`);
  }

  async function refuse({ name }: NodeConfig, target: Incarnation, why: string): Promise<void> {
    await insist({ step: 'failed', node: name, target, why }, FORWARD_MS);
  }

  async function refuseHere(why: string): Promise<void> {
    const node = deps.config().nodes.find(({ id }) => id === self.id);
    if (node !== undefined) await refuse(node, self.incarnation, why);
  }

  async function askForReset(reset: string): Promise<CommandResult> {
    const node = deps.config().nodes.find(({ id }) => id === self.id);
    if (node === undefined) return result('NODE', 'this node is not in cluster.xml');
    const patience = LONGEST_WAIT_MS;
    const step = { step: 'begin', node: node.name, target: self.incarnation, who: '', stop: false } as const;
    return insist({ ...step, patience, reset }, FORWARD_MS);
  }

  return {
    sayHere,
    needsReset: resetRequest.needed,
    follow() {
      rebootExecutor.follow();
      resetExecutor.follow();
      resetRequest.follow();
    },
    recalled: rebootExecutor.recalled,
    async say({ node: name, who = '', wait, stop = false, timeout: patience = LONGEST_WAIT_MS }) {
      const node = deps.config().nodes.find((one) => one.name === name);
      if (node === undefined) return result('NODE', `there is no node ${name} in cluster.xml`);
      const view = deps.membership().agreement.activeView;
      if (view === undefined) return result('QUORUM', 'this node is in no view yet: see picket status');
      const target = view.members.find(({ id }) => id === node.id)?.incarnation;
      if (target === undefined) return result('INVAL', `${node.name} is no member: nothing to reboot`);
      const first = await insist(
        { step: 'begin', node: node.name, target, who, stop, patience },
        STORED_WITHIN_MS,
      );
      if (first.code !== 'SUCCESS' || wait !== true) return first;
      const deadline = clock.now() + patience + STORED_WITHIN_MS;
      for (;;) {
        const end = outcome(node, target);
        if (end !== undefined) return end;
        if (clock.now() >= deadline)
          return result('FAIL', `${node.name} is still to reboot: see picket status`);
        await deps.nextChange();
      }
    },
    async stays(why) {
      // After a change of view, the next coordinator decides whether the node still has to go.
      if (rebootExecutor.recalled() === undefined) await refuseHere(why);
      rebootExecutor.stays();
    },
  };
}
