/** Everything about guests on one node: operators' commands, the guard for libvirt's hook, shared definitions. */

import type { ClusterRpc } from '#src/cluster/api/cluster-rpc.ts';
import type { GuestControl } from '#src/cluster/api/guest-commands.ts';
import {
  DEFINITION_QUESTION,
  type FenceQuestion,
  type GuestQuestion,
  RUNNING_QUESTION,
} from '#src/cluster/api/member-questions.ts';
import type { NodeDeps } from '#src/cluster/api/node-deps.ts';
import {
  guestKey,
  guestName,
  guestRecord,
  isGuestKey,
  nextGuestRecord,
} from '#src/cluster/ledger/guest-records.ts';
import type { OrderExecutor } from '#src/cluster/services/order-executor.ts';
import { guestsOf, type KeptGuest } from '#src/config/guests.ts';
import { mapTexts } from '#src/config/harmless.ts';
import { runsHere } from '#src/guests/definition-here.ts';
import type { Millis } from '#src/host/ports.ts';
import { sameMember } from '#src/membership/epoch.ts';
import { ledgerInForce } from '#src/membership/ledger.ts';
import type { Epoch, Ledger, Member } from '#src/membership/types.ts';
import { createGuestCare, type NodeGuestCare, runsThere } from './care.ts';
import { createGuestCommands, type GuestCommands, type GuestCommandsDeps } from './commands.ts';
import { createGuestDefinitions } from './definitions.ts';
import type { GuestCare } from './guarded-agents.ts';
import { createGuestNotes } from './hook-notes.ts';
import { mayStartHere } from './start-guard.ts';

export interface GuestManagerDeps extends Omit<GuestCommandsDeps, 'self' | 'agents' | 'ports'> {
  readonly node: NodeDeps;
  readonly rpc: () => Pick<ClusterRpc, 'ask' | 'tell'>;
  readonly nodeName: (id: number) => string;
  readonly orderExecutor: () => Pick<OrderExecutor, 'doubts'>;
}

export interface GuestManager extends GuestControl, Pick<GuestCommands, 'waits'> {
  /** Answers another member. Never rejects. */
  answer(
    question: FenceQuestion | GuestQuestion | typeof RUNNING_QUESTION | typeof DEFINITION_QUESTION,
    argument: unknown,
  ): Promise<object>;
  /** Hooks for the agents; see guarded-agents.ts. */
  readonly care: GuestCare;
  /** Call this before anything is started. Never rejects. */
  begin(): Promise<void>;
  /** As coordinator: a member has stored a definition. */
  told(key: string, text: string): void;
  /** Call this when the ledger or the configuration has changed. */
  follow(): void;
  stop(): void;
}

/** Time for a member to say whether it runs a guest: a start, or libvirt's hook, waits for that. */
const RUNNING_WITHIN: Millis = 2_000;

export function createGuestManager(deps: GuestManagerDeps): GuestManager {
  const { node } = deps;
  const { clock, files } = node.ports;
  const self: Member = { id: node.self.id, incarnation: node.incarnation };
  const config = deps.config;
  const agreement = () => deps.membership().agreement;
  const ledger = (): Ledger => ledgerInForce(agreement());
  const epoch = (): Epoch | undefined => agreement().activeView?.epoch;
  const kept = (): ReadonlyMap<string, KeptGuest> => guestsOf(config());
  const commands = createGuestCommands({ ...deps, self: self.id, agents: node.agents, ports: node.ports });
  // Without this folder nothing is stored, and nobody calls `care`.
  const state = node.guestsFolder;
  const folders = { state: state ?? '', run: `${node.runFolder}/guests` };
  const notes = createGuestNotes(files, folders, node.log);

  /** Text of a definition from any other member: the coordinator is no more likely to have it than others. */
  async function fetch(digest: string): Promise<string | undefined> {
    const members = agreement().activeView?.members ?? [];
    for (const member of members.filter((one) => !sameMember(one, self))) {
      const timeout = config().heartbeat.deadtime;
      const answer = await deps.rpc().ask(member, DEFINITION_QUESTION, { digest }, timeout);
      const text = answer instanceof Error ? undefined : (answer as { readonly text?: unknown }).text;
      if (typeof text === 'string') return text;
    }
    return undefined;
  }

  /** The other member whose libvirt runs the guest. No answer in time proves nothing: only the ledger counts. */
  async function runsOn(guest: string): Promise<string | undefined> {
    const members = agreement().activeView?.members ?? [];
    const told = await Promise.all(
      members
        .filter((one) => !sameMember(one, self))
        .map(async (member) => {
          const answer = await deps.rpc().ask(member, RUNNING_QUESTION, { guest }, RUNNING_WITHIN);
          const runs = !(answer instanceof Error) && (answer as { readonly runs?: unknown }).runs === true;
          return runs ? [deps.nodeName(member.id)] : [];
        }),
    );
    return told.flat()[0];
  }

  const definitions = createGuestDefinitions({
    ...{ nodeName: node.self.name, folder: `${state ?? ''}/definitions`, ledger, epoch, fetch },
    ...{ files, clock, log: node.log },
    isManaged: (guest) => kept().has(guest),
    tell: (report) => deps.rpc().tell(report),
  });
  const care: NodeGuestCare = createGuestCare({
    ...{ self: self.id, nodeName: node.self.name, config, ledger, notes, definitions, ports: node.ports },
    runsOn,
    ...{ emit: (event) => node.events.emit(event), log: node.log },
  });

  /** Removes the records of guests that are no longer managed. */
  function forget(): void {
    const guests = kept();
    const gone = [...ledger().keys()].filter((key) => isGuestKey(key) && !guests.has(guestName(key)));
    if (gone.length > 0) void agreement().replicate(new Map(gone.map((key) => [key, null])));
  }

  return {
    // libvirt quotes addresses of other hosts, some with a password in them.
    look: async (names) => mapTexts(await commands.look(names), deps.configManager().redact),
    add: async (command) => mapTexts(await commands.add(command), deps.configManager().redact),
    waits: commands.waits,
    async mayStart(guest, coming) {
      const sight = { config: config(), self: self.id, nodeName: deps.nodeName, ledger: ledger() };
      const verdict = mayStartHere(guest, { ...sight, doubt: deps.orderExecutor().doubts() }, coming);
      // A guest that comes by a migration does run on another node. Ask for others: the ledger does not know of moves
      // by hand yet.
      const there = verdict.allowed && !coming && kept().has(guest) ? await runsOn(guest) : undefined;
      if (there === undefined) return verdict;
      return { allowed: false, message: `${guest} ${runsThere(there)}. Look at: picket status` };
    },
    async answer(question, argument) {
      if (question !== DEFINITION_QUESTION && question !== RUNNING_QUESTION)
        return commands.answer(question, argument);
      const { digest, guest } = argument as { readonly digest?: unknown; readonly guest?: unknown };
      if (question === RUNNING_QUESTION) {
        const found = kept().get(String(guest));
        return found === undefined ? {} : { runs: await runsHere(node.ports, found.resource) };
      }
      const text = typeof digest === 'string' ? await definitions.textOf(digest) : undefined;
      return text === undefined ? {} : { text };
    },
    care,
    async begin() {
      if (state === undefined) return;
      await notes.begin();
      await notes.managed(config());
    },
    told(key, text) {
      const guest = guestName(key);
      const next = nextGuestRecord(guestRecord(ledger(), guest), text, clock.wall());
      if (next !== undefined && kept().has(guest))
        void agreement()
          .replicate(new Map([[guestKey(guest), next]]))
          .then(() => care.follow());
    },
    follow() {
      if (state === undefined) return;
      care.follow();
      if (agreement().isCoordinator && epoch() !== undefined) forget();
    },
    stop: () => definitions.stop(),
  };
}
