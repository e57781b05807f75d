/**
 * Agreement on views and on the ledger: the members, the coordinator, and the records that all members have stored.
 *
 * A starting node has no installed view. It neither executes nor issues commands until it has accepted and installed
 * one. All state is fsynced before it is sent. Services and fencing are left to the `AgreementHost`.
 */
import { type Clock, HostError, type Log, type Millis } from '#src/base/ports.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import { createDurableBox, type DurableBox } from './durable-box.ts';
import { compareEpochs, includesMember, sameEpoch, sameMember, showEpoch, uniteMembers } from './epoch.ts';
import { applyChanges, toLedger } from './ledger.ts';
import type { DurableState, LedgerStore } from './ledger-store.ts';
import { createReplicator, type Replicator } from './replicator.ts';
import { ask, type Inability, Refusal } from './requests.ts';
import type { Epoch, Ledger, LedgerRecord, Member, NodeId, ServiceReport, View } from './types.ts';

export interface Acceptance {
  readonly member: Member;
  /** The members known to this member before the proposal. */
  readonly known: readonly Member[];
  readonly view: Epoch | undefined;
  readonly ledger: Ledger;
  readonly services: readonly ServiceReport[];
}

export interface MergeInput {
  readonly epoch: Epoch;
  readonly members: readonly Member[];
  readonly acceptances: readonly Acceptance[];
  /** Whether this is the first view after startup. That view ignores stored evidence about missing nodes. */
  readonly startUp: boolean;
}

export interface AgreementHost {
  /** Sends a request to exactly that incarnation. Rejects with Error if it is unreachable or the request times out. */
  request(to: Member, body: Request, timeout: Millis): Promise<Reply>;
  /** Returns the reason if this node currently rejects that proposer. */
  objection(proposer: Member): string | undefined;
  /** Drops queued commands, then reports the local services. A service with an operation in progress is `may-run`. */
  report(): Promise<readonly ServiceReport[]>;
  /** Called when this node proposes. Resolves when `merge` may be called. Bounded; never rejects. */
  proposing?(epoch: Epoch, members: readonly Member[]): Promise<void>;
  /** Builds a new view's ledger from its members' acceptances. Throws Error if the view must not be formed. */
  merge(input: MergeInput): Ledger;
  /** The ledger of a new view has been stored locally, and no other node knows that yet. */
  viewStored?(): void;
  /** The view is active on this node. */
  viewActive(view: View): void;
  /** No view is active on this node, so no command may be issued or executed until the next `viewActive`. */
  viewEnded(): void;
  /** Called when a member has timed out or could not store its state. `since` is when the failure began. */
  unable(member: Member, since: Millis, why: Inability): void;
  /** A member refused a request, which shows that it is responsive. */
  answered(member: NodeId): void;
  /** A change has been stored locally or, if this node is the coordinator, by all members. */
  ledgerStored(): void;
  /** Whether this node has announced its departure, so that a view without it may form at any moment. */
  leaving(): boolean;
}

export interface AgreementDeps {
  readonly self: Member;
  readonly store: LedgerStore;
  readonly initial: DurableState;
  readonly deadtime: Millis;
  readonly host: AgreementHost;
  readonly clock: Clock;
  readonly log: Log;
}

export type ProposalResult = { readonly ok: true } | { readonly ok: false; readonly reason: string };

export class Agreement {
  readonly #deps: AgreementDeps;
  readonly #disk: DurableBox;
  #promised: Epoch | undefined;
  #highestSeen: number;
  /** Records an epoch number that is in use, so that this node's next proposal uses a higher one. */
  readonly sawEpoch = (number: number): void => {
    this.#highestSeen = Math.max(this.#highestSeen, number);
  };
  /** View installed since this daemon started. */
  #installed: View | undefined;
  #active = false;
  #withdrawn = false;
  #replicator: Replicator | undefined;

  constructor(deps: AgreementDeps) {
    this.#deps = deps;
    this.#disk = createDurableBox(deps.store, deps.initial, deps.clock, deps.deadtime);
    this.#promised = deps.initial.promised;
    this.#highestSeen = deps.initial.promised?.number ?? 0;
  }

  /** The view installed by this daemon, whether or not it is active yet. */
  get view(): View | undefined {
    return this.#installed;
  }

  /** The view in which this node may execute commands and, if it is the proposer, issue them. */
  get activeView(): View | undefined {
    return this.#active ? this.#installed : undefined;
  }

  /** Whether this node has accepted a proposal whose view it has not installed yet. */
  get isInProposal(): boolean {
    return !sameEpoch(this.#promised, this.#installed?.epoch);
  }

  get isCoordinator(): boolean {
    return this.#active && this.#installed?.epoch.proposer === this.#deps.self.id;
  }

  /** Ledger as stored on this node. On the coordinator it may be one change ahead of what all members have stored. */
  get ledger(): Ledger {
    return this.#disk.ledger;
  }

  /** On the coordinator, the ledger without the uncommitted change. Undefined if there is no such change. */
  get ledgerBeforeDoubt(): Ledger | undefined {
    return this.#replicator?.inDoubt;
  }

  /** On the coordinator, the ledger as it will be once all submitted changes are committed. */
  get intendedLedger(): Ledger {
    return applyChanges(this.ledger, this.#replicator?.pending ?? []);
  }

  get disk(): Pick<DurableBox, 'checked' | 'isFull' | 'isUnwritable' | 'pendingFor' | 'state'> {
    return this.#disk;
  }

  /** See DurableBox.knowsPast. */
  get knowsPast(): boolean {
    return this.#disk.knowsPast;
  }

  get version(): number {
    return this.#disk.state.version;
  }

  get known(): readonly Member[] {
    return this.#disk.state.known;
  }

  get highestEpoch(): number {
    return Math.max(this.#highestSeen, this.#promised?.number ?? 0);
  }

  /**
   * Processes a heartbeat. If its sender is a member of the active view but reports a newer view, which this node has
   * not promised, abandons the active view and returns true.
   */
  heard({ sender, incarnation, view: theirs, highestEpoch }: Heartbeat): boolean {
    this.sawEpoch(highestEpoch);
    const view = this.activeView;
    if (view === undefined || !includesMember(view.members, { id: sender, incarnation })) return false;
    if (compareEpochs(theirs, view.epoch) <= 0) return false;
    this.#deps.log.info({ epoch: showEpoch(theirs), by: sender }, 'the other nodes are in a newer view');
    this.abandonView();
    return true;
  }

  /**
   * Proposes a view of `members`, which includes this node. On success, the view is active and this node is its
   * coordinator. Otherwise no view is active, and the caller retries after a delay.
   */
  async propose(members: readonly Member[], startUp: boolean): Promise<ProposalResult> {
    const { self, host, log } = this.#deps;
    const epoch = { number: this.highestEpoch + 1, proposer: self.id, incarnation: self.incarnation };
    const others = members.filter((member) => !sameMember(member, self));
    log.debug({ epoch: showEpoch(epoch), members: members.map((member) => member.id) }, 'proposing a view');
    const knownBefore = this.#disk.state.known;
    const viewBefore = this.#disk.state.view?.epoch;
    const prepared = host.proposing?.(epoch, members);
    try {
      // A node that is alone sends no message between promising and installing, so one disk write covers both steps.
      if (others.length > 0) await this.#promise(epoch, members);
      else this.#setPromised(epoch);
      // A write in progress may already have been acknowledged, so the new view must include it.
      await this.#disk.settled();
      const services = await host.report();
      const own = { member: self, known: knownBefore, view: viewBefore, ledger: this.ledger, services };
      const answers = await Promise.all(others.map((member) => this.#askToAccept(member, epoch, members)));
      await prepared;
      this.#stillPromised(epoch);
      const ledger = host.merge({ epoch, members, acceptances: [own, ...answers], startUp });
      await this.#install({ epoch, members }, [...ledger.values()]);
      await Promise.all(others.map((member) => this.#askToInstall(member, epoch, members, ledger)));
      this.#stillPromised(epoch);
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      return { ok: false, reason: error.message };
    }
    for (const member of others) {
      // A member that misses this has no active view, and soon proposes one itself.
      host.request(member, { type: 'activate', epoch }, this.#deps.deadtime).catch(() => undefined);
    }
    this.#activate({ epoch, members });
    return { ok: true };
  }

  /** Handles an agreement message from `from`. Never rejects. */
  async answer(from: Member, request: Request): Promise<Reply> {
    try {
      switch (request.type) {
        case 'propose':
          return await this.#accept(from, request.epoch, request.members);
        case 'install':
          return await this.#acceptInstall(from, request.epoch, request.members, request.ledger);
        case 'activate':
          return this.#acceptActivate(from, request.epoch);
        case 'replicate':
          return await this.#acceptReplicate(from, request.epoch, request.version, request.changes);
        default:
          return this.#refuse(`${request.type} is not an agreement message`);
      }
    } catch (error) {
      if (error instanceof Refusal) return this.#refuse(error.message);
      if (error instanceof HostError) return { ...this.#refuse(error.message), unable: true };
      throw error;
    }
  }

  /**
   * On the coordinator, stores the values on every member, batched with all other pending changes. Resolves with true
   * once they are committed. Resolves with false if the view ends first, in which case the outcome is unknown.
   */
  replicate(values: ReadonlyMap<string, unknown>): Promise<boolean> {
    return (this.isCoordinator ? this.#replicator : undefined)?.submit(values) ?? Promise.resolve(false);
  }

  /** Cancels pending changes at shutdown. */
  stop = (): void => this.#replicator?.stop();
  readonly unstored = (): string | undefined => this.#disk.problem?.message;

  /** Whether a command from `from` in `epoch` may be executed now. */
  obeys(from: Member, epoch: Epoch): boolean {
    const view = this.activeView;
    return view !== undefined && sameEpoch(view.epoch, epoch) && this.#isProposer(from, epoch);
  }

  /** Abandons the active view because one of its members is unreliable. A new view must then be proposed. */
  abandonView(): void {
    if (!this.#active) return;
    this.#active = false;
    this.#replicator?.stop();
    this.#deps.host.viewEnded();
  }

  /** Abandons the active view and any view that is being formed. No view becomes active afterward. */
  withdraw(): void {
    this.#withdrawn = true;
    this.abandonView();
  }

  get isWithdrawn(): boolean {
    return this.#withdrawn;
  }

  /** Promises an epoch, after which all lower epochs are rejected. */
  #setPromised(epoch: Epoch): void {
    this.#promised = epoch;
    this.sawEpoch(epoch.number);
    this.abandonView();
  }

  async #promise(epoch: Epoch, members: readonly Member[]): Promise<void> {
    this.#setPromised(epoch);
    await this.#disk.update((state) => ({
      ...state,
      // A higher epoch may have been promised and written in the meantime, and a promise must never decrease.
      promised: compareEpochs(epoch, state.promised) > 0 ? epoch : state.promised,
      known: uniteMembers(state.known, members),
    }));
    this.#stillPromised(epoch);
  }

  async #install(view: View, records: readonly LedgerRecord[]): Promise<void> {
    const { epoch, members } = view;
    await this.#disk.update((state) => ({
      promised: epoch,
      known: uniteMembers(state.known, members),
      view,
      version: 0,
      records,
    }));
    this.#deps.host.viewStored?.();
    this.#stillPromised(epoch);
    this.#installed = view;
  }

  #activate(view: View): void {
    const { host, log, self } = this.#deps;
    log.debug(
      { epoch: showEpoch(view.epoch), members: view.members.map((member) => member.id) },
      'view active',
    );
    this.#active = true;
    this.#replicator = undefined;
    if (view.epoch.proposer === self.id) this.#replicator = this.#createReplicator(view);
    host.viewActive(view);
  }

  #createReplicator(view: View): Replicator {
    const others = view.members.filter((member) => !sameMember(member, this.#deps.self));
    return createReplicator({
      epoch: view.epoch,
      ledger: () => this.ledger,
      version: () => this.#disk.state.version,
      store: (version, changes) => this.#apply(view, version, changes),
      send: async (version, changes) => {
        const request: Request = { type: 'replicate', epoch: view.epoch, version, changes };
        await Promise.all(others.map((member) => this.#ask(member, request, 'replicated')));
      },
      onCommitted: () => this.#deps.host.ledgerStored(),
      failed: (reason) => {
        const { log, host } = this.#deps;
        const fields = { epoch: showEpoch(view.epoch), reason };
        log[host.leaving() ? 'info' : 'warn'](fields, 'failed to replicate a change to all members');
        this.abandonView();
      },
    });
  }

  async #apply(view: View, version: number, changes: readonly LedgerRecord[]): Promise<void> {
    await this.#disk.update((state) => {
      if (!sameEpoch(state.view?.epoch, view.epoch)) throw new Refusal('the view has changed');
      const records = [...applyChanges(this.ledger, changes).values()];
      // The view is active, so members of earlier proposals no longer matter.
      const known = sameEpoch(state.promised, view.epoch) ? view.members : state.known;
      return { ...state, known, version, records };
    });
  }

  async #accept(from: Member, epoch: Epoch, members: readonly Member[]): Promise<Reply> {
    const { self, host } = this.#deps;
    this.sawEpoch(epoch.number);
    if (!this.#isProposer(from, epoch)) return this.#refuse('the proposer is not the sender');
    if (compareEpochs(epoch, this.#promised) <= 0) return this.#refuse('a higher epoch has been promised');
    if (!includesMember(members, self)) return this.#refuse('this incarnation is not in the proposal');
    const objection = host.objection(from);
    if (objection !== undefined) return this.#refuse(objection);
    const { known, view } = this.#disk.state;
    await this.#promise(epoch, members);
    const services = await host.report();
    this.#stillPromised(epoch);
    const ledger = this.#disk.state.records;
    return { type: 'accept', epoch, known, view: view?.epoch, ledger, services };
  }

  async #acceptInstall(
    from: Member,
    epoch: Epoch,
    members: readonly Member[],
    ledger: readonly LedgerRecord[],
  ): Promise<Reply> {
    if (!this.#isProposer(from, epoch)) return this.#refuse('the proposer is not the sender');
    this.#stillPromised(epoch);
    await this.#install({ epoch, members }, ledger);
    return { type: 'installed', epoch };
  }

  #acceptActivate(from: Member, epoch: Epoch): Reply {
    const view = this.#installed;
    if (view === undefined || !sameEpoch(view.epoch, epoch))
      return this.#refuse('that view is not installed');
    if (!this.#isProposer(from, epoch)) return this.#refuse('the proposer is not the sender');
    this.#stillPromised(epoch);
    if (!this.#active) this.#activate(view);
    return { type: 'done' };
  }

  async #acceptReplicate(
    from: Member,
    epoch: Epoch,
    version: number,
    changes: readonly LedgerRecord[],
  ): Promise<Reply> {
    const view = this.activeView;
    if (view === undefined || !this.obeys(from, epoch))
      return this.#refuse('that view is not active on this node');
    if (version !== this.#disk.state.version + 1) {
      return this.#refuse(`version ${version} does not follow ${this.#disk.state.version}`);
    }
    await this.#apply(view, version, changes);
    this.#deps.host.ledgerStored();
    return { type: 'replicated', epoch, version };
  }

  async #askToAccept(member: Member, epoch: Epoch, members: readonly Member[]): Promise<Acceptance> {
    const reply = await this.#ask(member, { type: 'propose', epoch, members }, 'accept');
    const { known, view, services } = reply;
    return { member, known, view, services, ledger: toLedger(reply.ledger) };
  }

  async #askToInstall(
    member: Member,
    epoch: Epoch,
    members: readonly Member[],
    ledger: Ledger,
  ): Promise<void> {
    await this.#ask(member, { type: 'install', epoch, members, ledger: [...ledger.values()] }, 'installed');
  }

  /** Returns the reply if it has the expected type and epoch, and throws otherwise. */
  #ask<T extends 'accept' | 'installed' | 'replicated'>(
    member: Member,
    message: Request & { readonly epoch: Epoch },
    wanted: T,
  ): Promise<Extract<Reply, { type: T }>> {
    const { host, deadtime, clock } = this.#deps;
    const own = {
      request: host.request.bind(host),
      timeout: deadtime,
      now: () => clock.now(),
      seen: this.sawEpoch,
      // A ledger change may have waited a long time for a restarting member. The failure is therefore recorded with
      // the current time, not the time of the request.
      failed: (askedAt: Millis, why: Inability) =>
        host.unable(member, message.type === 'replicate' ? clock.now() : askedAt, why),
      answered: (id: NodeId) => host.answered(id),
    };
    return ask(own, member, message, wanted);
  }

  #isProposer(from: Member, epoch: Epoch): boolean {
    return sameMember(from, { id: epoch.proposer, incarnation: epoch.incarnation });
  }

  /** Throws when a higher epoch has been promised since. */
  #stillPromised(epoch: Epoch): void {
    if (this.#withdrawn) throw new Refusal('this node has withdrawn from the cluster');
    if (!sameEpoch(this.#promised, epoch)) throw new Refusal('another proposal has been promised');
  }

  #refuse(reason: string): Extract<Reply, { type: 'refused' }> {
    return { type: 'refused', reason, promised: this.highestEpoch };
  }
}
