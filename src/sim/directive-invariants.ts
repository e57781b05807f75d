/**
 * S8, checked on the disks: a directive that was answered with success is stored by the members, then and at the end. A
 * command counts unless another one about the same service was in progress at the same time or came later.
 */
import type { CommandResult, ServiceVerb } from '#src/api/types/commands.ts';
import { directive } from '#src/cluster/ledger/directive-records.ts';
import type { Millis } from '#src/host/ports.ts';
import { nodeRecord, toLedger } from '#src/membership/ledger.ts';
import type { DurableState } from '#src/membership/ledger-store.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { compareEpochs } from './epochs.ts';
import type { SimHost } from './host.ts';
import type { Accuse } from './invariants.ts';
import { readLedger } from './ledger-file.ts';

export interface DirectiveInvariants {
  /** A command was given at that node; the returned function takes its result. */
  asked(node: number, verb: ServiceVerb, service: string): (result: CommandResult) => void;
  /** A restriction was set or lifted at that node; the returned function takes its result. */
  restricted(node: number, key: string, on: boolean): (result: CommandResult) => void;
  /** An operator's `confirm-down` of `target` was answered with `result`. */
  confirmed(node: number, target: number, result: CommandResult): void;
  /** A ledger was lost: earlier directives may be lost with it. */
  ledgerLost(): void;
  /** The restrictions are being lifted at the end of the run: an answer that is still to come may be overtaken by that. */
  lifting(): void;
  /** All nodes are in one view, and no restriction was lifted for that: all that were set must still stand. */
  met(): void;
  /** All nodes are back in one view: the last directive about each service must still stand. */
  end(): void;
}

export interface DirectiveInvariantsDeps {
  readonly hosts: readonly SimHost[];
  readonly now: () => Millis;
  readonly report: Accuse;
}

type Aspect = 'disabled' | 'frozen';

interface Word {
  readonly verb: ServiceVerb;
  readonly service: string;
  readonly asked: Millis;
  answered: Millis;
  done: boolean;
  /** All nodes were members when the command was answered. */
  byAll: boolean;
}

const SAYS: Readonly<Partial<Record<ServiceVerb, { readonly aspect: Aspect; readonly is: boolean }>>> = {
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
  let words: Word[] = [];
  /** Last directive about each thing that can be restricted. `stands`: it restricts, and was answered with success. */
  const directives = new Map<string, { stands: boolean }>();

  function read(host: SimHost): DurableState | undefined {
    return readLedger(host.disk);
  }

  function disputed(word: Word, aspect: Aspect): boolean {
    return words.some(
      (other) =>
        other !== word &&
        other.service === word.service &&
        TOUCHES[aspect].includes(other.verb) &&
        other.answered >= word.asked,
    );
  }

  /** How a node's stored ledger contradicts a command, in words; undefined when it does not. */
  function against({ service }: Word, aspect: Aspect, is: boolean, state: DurableState): string | undefined {
    const entry = state.records.find(({ key }) => key === service)?.value as ServiceEntry | undefined;
    const so = aspect === 'frozen' ? entry?.frozen === true : entry?.state === 'disabled';
    if (so === is) return undefined;
    return `has it ${entry === undefined ? 'unknown' : `${entry.state}${entry.frozen ? ', frozen' : ''}`}`;
  }

  /** Calls `look` for every member of that node's active view whose disk has that view, or a later one. */
  function members(node: number, look: (host: SimHost, state: DurableState) => void): void {
    const view = hosts.find(({ id }) => id === node)?.daemon?.activeView;
    for (const { id } of view?.members ?? []) {
      const host = hosts.find((one) => one.id === id);
      const state = host === undefined ? undefined : read(host);
      const stored = state?.view?.epoch;
      if (host === undefined || state === undefined || stored === undefined || view === undefined) continue;
      if (compareEpochs(stored, view.epoch) >= 0) look(host, state);
    }
  }

  return {
    asked(node, verb, service) {
      const word: Word = { verb, service, asked: now(), answered: Infinity, done: false, byAll: false };
      words.push(word);
      return ({ code }) => {
        word.answered = now();
        const says = SAYS[verb];
        if (code !== 'SUCCESS' || says === undefined) return;
        word.done = true;
        const view = hosts.find(({ id }) => id === node)?.daemon?.activeView;
        word.byAll = view?.members.length === hosts.length;
        if (disputed(word, says.aspect)) return;
        members(node, (host, state) => {
          const wrong = against(word, says.aspect, says.is, state);
          if (wrong !== undefined)
            report(
              'S8',
              `the ${verb} of ${service} was told to be done, but the disk of node ${host.id} ${wrong}`,
            );
        });
      };
    },
    restricted(node, key, on) {
      const word = { stands: false };
      directives.set(key, word);
      return ({ code }) => {
        // Another directive about the same thing came meanwhile.
        if (code !== 'SUCCESS' || directives.get(key) !== word) return;
        word.stands = on;
        members(node, ({ id }, { records }) => {
          const stands = directive(toLedger(records), key) !== undefined;
          if (stands !== on)
            report(
              'S8',
              `${key} ${on ? 'on' : 'off'} was told to be done, but not so on the disk of node ${id}`,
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
            `node ${target} was told to count as down, but the disk of node ${id} has it as ${standing}`,
          );
      });
    },
    ledgerLost() {
      words = words.filter(({ answered }) => answered === Infinity);
      for (const word of directives.values()) word.stands = false;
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
            `${key} on was told to be done, but node ${forgetful.id} has it no more after all met`,
          );
      }
    },
    end() {
      for (const word of words) {
        const says = SAYS[word.verb];
        // A restriction survives a merge; the end of one may have met a restriction of the other side.
        if (!word.done || says === undefined || !(says.is || word.byAll) || disputed(word, says.aspect))
          continue;
        // Some services disable themselves when they fail.
        if (word.verb === 'enable') continue;
        for (const host of hosts) {
          const state = read(host);
          const wrong = state === undefined ? 'can not be read' : against(word, says.aspect, says.is, state);
          if (wrong !== undefined)
            report(
              'S8',
              `the ${word.verb} of ${word.service} was told to be done, but at the end node ${host.id} ${wrong}`,
            );
        }
      }
    },
  };
}
