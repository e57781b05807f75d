/**
 * Checks S8 on the disks: an acknowledged directive is stored by the members, both immediately and at the end of the
 * run. A command is exempt if another command for the same service overlapped or followed it.
 */
import type { CommandResult, ServiceVerb } from '#src/api/types/commands.ts';
import type { Millis } from '#src/base/ports.ts';
import { directive } from '#src/cluster/ledger/directive-records.ts';
import { nodeRecord, toLedger } from '#src/membership/ledger.ts';
import type { DurableState } from '#src/membership/ledger-store.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { TestHost } from '#test/simulator/host.ts';
import type { ReportViolation } from '#test/simulator/rules/invariants.ts';
import { compareEpochs } from './epochs.ts';
import { readLedger } from './ledger-file.ts';

export interface DirectiveInvariants {
  /** Records a command on that node. Pass its result to the returned function. */
  asked(node: number, verb: ServiceVerb, service: string): (result: CommandResult) => void;
  /** Records that a restriction was set or lifted on that node. Pass the result to the returned function. */
  restricted(node: number, key: string, on: boolean): (result: CommandResult) => void;
  /** Records the result of an operator's `confirm-down` for `target`. */
  confirmed(node: number, target: number, result: CommandResult): void;
  /** Records the loss of a ledger, which may take earlier directives with it. */
  ledgerLost(): void;
  /** Records that the restrictions are being lifted at the end of the run, which may supersede pending results. */
  lifting(): void;
  /** Verifies that all restrictions still exist. Call it once all nodes are in one view, before any is lifted. */
  met(): void;
  /** Verifies that the last directive for each service still applies, once all nodes are back in one view. */
  end(): void;
}

export interface DirectiveInvariantsDeps {
  readonly hosts: readonly TestHost[];
  readonly now: () => Millis;
  readonly report: ReportViolation;
}

type Aspect = 'disabled' | 'frozen';

interface Command {
  readonly verb: ServiceVerb;
  readonly service: string;
  readonly asked: Millis;
  answered: Millis;
  done: boolean;
  /** All nodes were members when the command was answered. */
  byAll: boolean;
}

const EFFECTS: Readonly<Partial<Record<ServiceVerb, { readonly aspect: Aspect; readonly is: boolean }>>> = {
  disable: { aspect: 'disabled', is: true },
  enable: { aspect: 'disabled', is: false },
  freeze: { aspect: 'frozen', is: true },
  thaw: { aspect: 'frozen', is: false },
};
/** Commands that change whether a service is disabled, or whether it is frozen. */
const TOUCHES: Readonly<Record<Aspect, readonly ServiceVerb[]>> = {
  disabled: ['disable', 'enable', 'stop', 'restart', 'relocate'],
  frozen: ['freeze', 'thaw'],
};

export function createDirectiveInvariants({
  hosts,
  now,
  report,
}: DirectiveInvariantsDeps): DirectiveInvariants {
  let commands: Command[] = [];
  /** The last directive for each key. `stands` is true if it set a restriction and was acknowledged. */
  const directives = new Map<string, { stands: boolean }>();

  function read(host: TestHost): DurableState | undefined {
    return readLedger(host.disk);
  }

  function disputed(command: Command, aspect: Aspect): boolean {
    return commands.some(
      (other) =>
        other !== command &&
        other.service === command.service &&
        TOUCHES[aspect].includes(other.verb) &&
        other.answered >= command.asked,
    );
  }

  /** Describes how a node's stored ledger contradicts a command, if it does. */
  function contradiction(
    { service }: Command,
    aspect: Aspect,
    is: boolean,
    state: DurableState,
  ): string | undefined {
    const entry = state.records.find(({ key }) => key === service)?.value as ServiceEntry | undefined;
    const actual = aspect === 'frozen' ? entry?.frozen === true : entry?.state === 'disabled';
    if (actual === is) return undefined;
    return `records it as ${entry === undefined ? 'unknown' : `${entry.state}${entry.frozen ? ', frozen' : ''}`}`;
  }

  /** Calls `visit` for every member of the node's active view that has stored that view or a newer one. */
  function members(node: number, visit: (host: TestHost, state: DurableState) => void): void {
    const view = hosts.find(({ id }) => id === node)?.daemon?.activeView;
    for (const { id } of view?.members ?? []) {
      const host = hosts.find((one) => one.id === id);
      const state = host === undefined ? undefined : read(host);
      const stored = state?.view?.epoch;
      if (host === undefined || state === undefined || stored === undefined || view === undefined) continue;
      if (compareEpochs(stored, view.epoch) >= 0) visit(host, state);
    }
  }

  return {
    asked(node, verb, service) {
      const command: Command = { verb, service, asked: now(), answered: Infinity, done: false, byAll: false };
      commands.push(command);
      return ({ code }) => {
        command.answered = now();
        const effect = EFFECTS[verb];
        if (code !== 'SUCCESS' || effect === undefined) return;
        command.done = true;
        const view = hosts.find(({ id }) => id === node)?.daemon?.activeView;
        command.byAll = view?.members.length === hosts.length;
        if (disputed(command, effect.aspect)) return;
        members(node, (host, state) => {
          const wrong = contradiction(command, effect.aspect, effect.is, state);
          if (wrong !== undefined)
            report(
              'S8',
              `the ${verb} of ${service} was acknowledged, but the disk of node ${host.id} ${wrong}`,
            );
        });
      };
    },
    restricted(node, key, on) {
      const command = { stands: false };
      directives.set(key, command);
      return ({ code }) => {
        // Skip a directive that has been superseded.
        if (code !== 'SUCCESS' || directives.get(key) !== command) return;
        command.stands = on;
        members(node, ({ id }, { records }) => {
          const stands = directive(toLedger(records), key) !== undefined;
          if (stands !== on)
            report(
              'S8',
              `${key} ${on ? 'on' : 'off'} was acknowledged but is not stored on the disk of node ${id}`,
            );
        });
      };
    },
    confirmed(node, target, { code }) {
      const host = hosts.find(({ id }) => id === target);
      if (code !== 'SUCCESS' || host?.hasDaemon === true) return;
      members(node, ({ id }, { records }) => {
        const { standing } = nodeRecord(toLedger(records), target);
        if (standing !== 'fenced')
          report(
            'S8',
            `confirm-down of node ${target} was acknowledged, but the disk of node ${id} records it as ${standing}`,
          );
      });
    },
    ledgerLost() {
      commands = commands.filter(({ answered }) => answered === Infinity);
      for (const command of directives.values()) command.stands = false;
    },
    lifting: () => directives.clear(),
    met() {
      for (const [key, { stands }] of directives) {
        if (!stands) continue;
        const forgetful = hosts.find((host) => {
          const state = read(host);
          return state !== undefined && directive(toLedger(state.records), key) === undefined;
        });
        if (forgetful !== undefined)
          report(
            'S8',
            `${key} on was acknowledged, but node ${forgetful.id} no longer has it after all nodes rejoined`,
          );
      }
    },
    end() {
      for (const command of commands) {
        const effect = EFFECTS[command.verb];
        // A restriction survives a merge, but lifting one may be overridden by the other partition's restriction.
        if (
          !command.done ||
          effect === undefined ||
          !(effect.is || command.byAll) ||
          disputed(command, effect.aspect)
        )
          continue;
        // Some services disable themselves when they fail.
        if (command.verb === 'enable') continue;
        for (const host of hosts) {
          const state = read(host);
          const wrong =
            state === undefined
              ? 'has no readable ledger'
              : contradiction(command, effect.aspect, effect.is, state);
          if (wrong !== undefined)
            report(
              'S8',
              `the ${command.verb} of ${command.service} was acknowledged, but at the end node ${host.id} ${wrong}`,
            );
        }
      }
    },
  };
}
