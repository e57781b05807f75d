/**
 * `picket drbd use-data --all`, and the wait that suggests it. The command continues without the missing peers in one
 * step: it fences them or records the operator's confirmation, and then chooses this node's copy of every waiting disk.
 * A confirmation also replaces the missing votes.
 */
import type { CommandResult, DrbdUseAllDataCommand } from '#src/api/types/commands.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import { result } from '#src/cluster/base/result.ts';
import { signOfLife } from '#src/cluster/fencing/signs-of-life.ts';
import { deviceFaults } from '#src/cluster/ledger/device-records.ts';
import { awaitsFence, lastFenceFacts, serviceEntry } from '#src/cluster/ledger/records.ts';
import { mayFenceWithoutView } from '#src/cluster/ledger/votes.ts';
import { warningsOf } from '#src/cluster/ledger/warning-records.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/catalog.ts';
import { listed } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import { LOST_WITH_WITNESS } from '#src/conditions/remedies.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { findNode, nameOfNode } from '#src/config/node-names.ts';
import { deviceMethods } from '#src/fencing/agents/device-list.ts';
import { lostAmong, nodeRecord } from '#src/membership/ledger.ts';
import { needsEnable } from '#src/resources/rules/service-record.ts';
import type { DrbdContext } from './context.ts';
import { isMissing, isPeerMissing } from './copy-rules.ts';
import type { CopyTracker } from './copy-tracker.ts';
import type { CopyWarnings } from './copy-warnings.ts';
import { type CopyHistory, decidingFacts } from './deciding-facts.ts';
import type { UseData } from './use-data.ts';

interface UseAllDataDeps extends DrbdContext {
  readonly copies: CopyTracker;
  readonly copyWarnings: CopyWarnings;
  readonly choice: () => UseData;
  readonly lastInSync: (resource: string) => Millis | undefined;
}

/** How long the devices may take to come up once this node has quorum, or to detect the loss of their peer. */
const SETTLE_MS: Millis = 60_000;
const POLL_MS: Millis = 250;
const RISK = 'Otherwise both nodes could start the services';

export function createUseAllData(deps: UseAllDataDeps): {
  decide(request: DrbdUseAllDataCommand): Promise<CommandResult>;
  waits(): readonly Condition[];
  history(resource: string): string;
} {
  const { self, config, membership, copies, clock, ledger } = deps;
  const startedAt = clock.now();

  /** The resources whose local copy is complete, but may not be used without its missing peer. */
  function undecided(): readonly string[] {
    const found = deps.known().filter(({ name, replica }) => {
      if (replica === undefined || replica.connected || replica.writable) return false;
      const all = copies.copiesOf(name);
      if (replica.inconsistent || isMissing(all, all.own) || !isPeerMissing(all)) return false;
      return !replica.upToDate || copies.whyStale(name) !== undefined;
    });
    return [...new Set(found.map(({ name }) => name))];
  }

  /** The resources that may have a complete copy here. Without quorum, a self-fencing node keeps its devices down. */
  function possiblyComplete(): readonly string[] {
    const found = deps.known().filter(({ name, replica, mayBeUp }) => {
      const all = copies.copiesOf(name);
      return !isMissing(all, all.own) && (replica === undefined ? !mayBeUp : !replica.inconsistent);
    });
    return [...new Set(found.map(({ name }) => name))];
  }

  /** A DRBD connection shows that the peer is running, even if it sends no heartbeats. */
  const isConnected = (): boolean => deps.known().some(({ replica }) => replica?.connected);
  const needsWaiver = (): boolean => deps.waiver().isNeeded() && !isConnected();

  /** The silent peer, if only its DRBD connection or its requests to the witness prevent a waiver. */
  function unmanagedPeer(): NodeConfig | undefined {
    if (!deps.waiver().isNeededOnceOff() || (deps.waiver().mayWaive() && !isConnected())) return undefined;
    const peer = copyHolder(possiblyComplete());
    return peer !== undefined && whyAlive(peer) === undefined ? peer : undefined;
  }

  const whyRunning = ({ name }: NodeConfig): string =>
    isConnected() ? `DRBD is still connected to ${name}` : `the witness is still hearing ${name}`;

  /** The node with the other copy. A third node may have none. */
  function copyHolder(resources: readonly string[]): NodeConfig | undefined {
    const holders = resources.flatMap((name) => copies.copiesOf(name).peers.filter(({ record }) => record));
    const peers = config().nodes.filter(({ id }) => id !== self.id);
    return peers.length === 1
      ? peers[0]
      : peers.find(({ name }) => holders.some(({ node }) => node === name));
  }

  function entriesOf(resource: string): readonly NonNullable<ReturnType<typeof serviceEntry>>[] {
    return deps
      .known()
      .flatMap(({ name, service }) => (name === resource ? (serviceEntry(ledger(), service) ?? []) : []));
  }

  function historyOf(resource: string): CopyHistory {
    const ids = new Set(entriesOf(resource).flatMap(({ owner, lastOwner }) => owner || lastOwner || []));
    const ranOn = [...ids].map((id) => nameOfNode(config().nodes, id));
    return { copies: copies.copiesOf(resource), ranOn, lastInSync: deps.lastInSync(resource) };
  }

  function whyAlive({ id }: NodeConfig): string | undefined {
    const { activeView: view } = membership().agreement;
    return signOfLife(id, { self: self.id, config: config(), peers: membership().peers(), view })?.what;
  }

  /** Without a view, only one of two nodes can continue alone, and only after it has waited for its peer. */
  function mayContinue(): boolean {
    if (membership().agreement.activeView !== undefined) return deps.quorum().quorate;
    const { decision } = membership().waiting;
    const hasWaited = decision.kind === 'start-up' && decision.decision.kind === 'wait-for-all';
    return hasWaited && mayFenceWithoutView(config());
  }

  /** Whether only the witness's vote is missing. It stays with a silent peer for two deadtimes. */
  function awaitsVote(): boolean {
    const { decision } = membership().waiting;
    const isStarting = decision.kind === 'start-up' && decision.decision.kind === 'wait-initdead';
    return config().quorum.witness !== undefined && !isStarting && !needsWaiver() && !mayContinue();
  }

  const areDevicesUp = (): boolean => deps.known().every(({ replica }) => replica !== undefined);

  function notYet(): CommandResult {
    const { decision, since } = membership().waiting;
    const isStarting = membership().agreement.activeView === undefined && decision.kind === 'start-up';
    if (!isStarting || decision.decision.kind !== 'wait-initdead')
      return result('QUORUM', `${self.name} has no quorum; see picket status`);
    const seconds = Math.max(1, Math.ceil((since + decision.decision.timeout - clock.now()) / 1_000));
    return result(
      'QUORUM',
      `${self.name} waits another ${seconds} s for the missing nodes. Then see picket status, which offers this command if it is needed`,
    );
  }

  const command = (...options: readonly string[]): Step => ({
    ...picket('drbd', 'use-data', '--all', self.name, ...options),
    on: self.name,
  });

  function confirmation(peers: readonly NodeConfig[]): Advice {
    const node = listed(peers.map(({ name }) => name));
    const step: Step = { ...command('--confirm-down'), condition: { kind: 'node-is-off', node } };
    if (deps.waiver().isNeededOnceOff())
      return advise`if you have verified that ${deps.waiver().premise()}, use the copies on ${self.name} (${LOST_WITH_WITNESS}): ${step}`;
    return advise`if you have verified that ${node} ${peers.length === 1 ? 'is' : 'are'} powered off (being unreachable is not proof), use the copies on ${self.name}: ${step}`;
  }

  function withFence(peers: readonly NodeConfig[]): Advice {
    const names = listed(peers.map(({ name }) => name));
    const step: Step = { ...command(), condition: { kind: 'repaired', what: `${names} will not return` } };
    return advise`if ${names} will not return, power ${peers.length === 1 ? 'it' : 'them'} off and use the copies on ${self.name}: ${step}`;
  }

  /** Whether the peer's fence device can prove that it is off. Undefined if that is not known yet. */
  function canFence(peer: NodeConfig): boolean | undefined {
    if (deviceMethods(peer).length === 0) return false;
    const reading = deps.power().reading(peer.id);
    const { standing, byTime } = nodeRecord(ledger(), peer.id);
    const hasView = membership().agreement.activeView !== undefined;
    // A node that has left is never powered off.
    if (hasView && standing === 'left') return reading === 'off';
    if (reading !== undefined) return reading !== 'unknown';
    if (!hasView) return undefined;
    if (awaitsFence(ledger(), peer.id))
      return (lastFenceFacts(ledger(), peer.id)?.record.attempts ?? 0) > 0 ? false : undefined;
    // A recorded proof is sufficient even if the device no longer responds.
    return standing === 'fenced' && byTime !== true ? true : undefined;
  }

  /** Whether the peer will probably join or be fenced without an operator. */
  function isExpected({ id, name }: NodeConfig): boolean {
    if (membership().agreement.activeView === undefined) return deps.power().isExpected(id);
    const last = lastFenceFacts(ledger(), id)?.record;
    if (!awaitsFence(ledger(), id)) return last?.restore !== undefined || deps.power().isExpected(id);
    // A host whose fence device does not respond probably has no power, so it is not booting.
    if (last?.mayBeBooting && deviceFaults(ledger(), self.id).some(({ node }) => node === name)) return false;
    return last?.attempts === 0 && last.staysOff !== true;
  }

  function waits(): readonly Condition[] {
    const running = unmanagedPeer();
    if (running !== undefined) {
      const silentFor = Math.min(
        membership().peer(running.id)?.silentFor ?? Infinity,
        clock.now() - startedAt,
      );
      const facts = {
        node: running.name,
        cause: whyRunning(running),
        since: Math.round(clock.wall() - silentFor),
      };
      return [condition('drbd.peer-unmanaged', { ...facts, choice: confirmation(deps.waiver().missing()) })];
    }
    const isWanted = (resource: string): boolean => entriesOf(resource).some((entry) => !needsEnable(entry));
    const lacksQuorum = needsWaiver();
    const resources = (lacksQuorum ? possiblyComplete() : undecided()).filter(isWanted);
    if (resources.every(deps.choice().isChosen) || !(lacksQuorum || mayContinue())) return [];
    const peers = deps.waiver().missing();
    if (peers.some((peer) => whyAlive(peer) !== undefined)) return [];
    // The choice of a copy that was written alone loses nothing, so there is no reason to wait for the peer.
    const isEarly = peers.some(isExpected) && !resources.every(copies.isAhead);
    const devices = lacksQuorum ? [false] : peers.map(canFence);
    const choices = [
      ...(devices.includes(false) ? [] : [withFence(peers)]),
      ...(devices.every((can) => can === true) ? [] : [confirmation(peers)]),
    ];
    return [
      condition(isEarly ? 'drbd.peer-expected' : 'drbd.undecided', {
        node: self.name,
        nodes: peers.map(({ name }) => name),
        cause: decidingFacts(resources.map(historyOf)),
        choices: isEarly ? choices.slice(0, 1) : choices,
        since: Math.round(clock.wall() - (clock.now() - startedAt)),
      }),
    ];
  }

  /** Resolves with the refusal if the peer is not recorded as off afterward. */
  async function dismiss(
    peer: NodeConfig,
    { who, confirmDown }: DrbdUseAllDataCommand,
  ): Promise<CommandResult | undefined> {
    if (confirmDown === true) {
      const confirmed = await deps.operators().confirmDown({ node: peer.name, who });
      return confirmed.code === 'SUCCESS' ? undefined : confirmed;
    }
    const { code, message } = await deps.operators().fence({ node: peer.name, action: 'off' });
    // The fence is refused for a node that is already recorded as down. The choice then reads its power state.
    if (code === 'SUCCESS' || (code === 'INVAL' && deviceMethods(peer).length > 0)) return undefined;
    return result(code, advise`${message}; ${confirmation(deps.waiver().missing())}`);
  }

  async function decide(request: DrbdUseAllDataCommand): Promise<CommandResult> {
    if (findNode(config().nodes, request.node)?.id !== self.id)
      return result(
        'INVAL',
        `the copies on ${request.node} can be chosen only there; run the command on ${request.node}`,
      );
    // The membership, DRBD or the witness may not have detected yet that the operator has unplugged the peer.
    if (request.confirmDown === true) await settle(() => !unmanagedPeer() && uncompared().length === 0);
    const running = unmanagedPeer();
    if (running !== undefined)
      return result('FAIL', `${whyRunning(running)}, so that host is running; see picket status`);
    if (request.confirmDown === true && awaitsVote())
      await settle(() => needsWaiver() || (mayContinue() && areDevicesUp()));
    const peer = copyHolder(uncompared());
    if (peer !== undefined && uncompared().length > 0)
      return request.confirmDown === true
        ? result('FAIL', `${peer.name} is still running; power it off first`)
        : decideAgainstMember(request, peer);
    const lacksQuorum = needsWaiver() && possiblyComplete().length > 0;
    return lacksQuorum ? decideWithoutQuorum(request) : decideForWaiting(request);
  }

  /** The resources that neither of two members can use. A member is powered off only if status offers that. */
  function uncompared(): readonly string[] {
    const isOffer = (step: Step): boolean => commandLine(step) === commandLine(command());
    const offers = deps.copyWarnings.warnings().filter(({ steps }) => steps.some(isOffer));
    const members = membership().agreement.activeView?.members ?? [];
    const isPeerHung = members
      .flatMap(({ id }) => warningsOf(ledger(), id))
      .some(({ code, steps }) => code === 'drbd.disk-hung' && steps.some(isOffer));
    return possiblyComplete().filter(
      (name) => isPeerHung || offers.some(({ resource }) => resource === name),
    );
  }

  async function decideAgainstMember(
    request: DrbdUseAllDataCommand,
    peer: NodeConfig,
  ): Promise<CommandResult> {
    const resources = uncompared();
    if (request.dryRun === true) {
      const facts = decidingFacts(resources.map(historyOf));
      return result(
        'SUCCESS',
        `${peer.name} is running, and will be powered off with all its services. ${facts}`,
      );
    }
    const fenced = await deps.operators().fence({ node: peer.name, action: 'off' });
    if (fenced.code !== 'SUCCESS')
      return result(fenced.code, advise`${fenced.message}; ${confirmation([peer])}`);
    await settle(() => whyAlive(peer) === undefined && !isConnected());
    return undecided().length === 0 ? fenced : decideForWaiting(request);
  }

  async function settle(isSettled: () => boolean): Promise<void> {
    const deadline = clock.now() + SETTLE_MS;
    while (!isSettled() && clock.now() < deadline) await pause(clock, POLL_MS);
  }

  async function decideWithoutQuorum(request: DrbdUseAllDataCommand): Promise<CommandResult> {
    const peers = deps.waiver().missing();
    const names = listed(peers.map(({ name }) => name));
    const [alive] = peers.flatMap((peer) => whyAlive(peer) ?? []);
    if (alive !== undefined) return result('FAIL', alive);
    if (request.confirmDown !== true)
      return result(
        'QUORUM',
        advise`${self.name} cannot fence ${names} without quorum; ${confirmation(peers)}`,
      );
    const resources = possiblyComplete();
    const waives = deps.waiver().mayWaive();
    if (request.dryRun === true) {
      const facts = decidingFacts(resources.map(historyOf));
      const caution = waives
        ? `. With this command, you confirm that ${deps.waiver().premise()}. ${RISK}`
        : '';
      return result('SUCCESS', `${names} will be recorded as off without a check. ${facts}${caution}`);
    }
    const next = waives ? `. ${deps.waiver().duty()}. ${RISK}` : '';
    let confirmed = result('AGAIN', '');
    // Only the last confirmation can be stored.
    for (const { name } of peers)
      if (['AGAIN', 'SUCCESS'].includes(confirmed.code))
        confirmed = await deps.operators().confirmDown({ node: name, who: request.who });
    if (confirmed.code !== 'SUCCESS') return confirmed;
    const stateOf = (resource: string) => deps.known().find(({ name }) => name === resource)?.replica;
    const isSettled = (resource: string): boolean =>
      stateOf(resource) !== undefined && !deps.choice().isChosen(resource);
    await settle(() => resources.every(isSettled));
    const unusable = resources.filter((resource) => stateOf(resource)?.inconsistent !== false);
    const rest = unusable.length === 0 ? '' : `; ${self.name} has no complete copy of ${listed(unusable)}`;
    if (unusable.length === resources.length) return result('FAIL', `${confirmed.message}${rest}`);
    if (undecided().length === 0) return { ...confirmed, message: `${confirmed.message}${rest}` };
    const outcome = await decideForWaiting(request);
    return { ...outcome, message: `${outcome.message}${rest}${next}` };
  }

  async function decideForWaiting(request: DrbdUseAllDataCommand): Promise<CommandResult> {
    const found = await Promise.all(
      undecided().map(async (resource) => ({ resource, peers: await deps.choice().missingPeers(resource) })),
    );
    const usable = found.flatMap(({ resource, peers }) =>
      typeof peers === 'string' ? [] : [{ resource, peers }],
    );
    const skipped = found.flatMap(({ peers }) => (typeof peers === 'string' ? peers : []));
    // The state of the copies is unknown while the devices are down.
    if (found.length === 0 && !mayContinue()) return notYet();
    // A lost node prevents the starts even if no copy waits for it. A third node that this daemon has heard needs its
    // own confirmation, because it may have been a member when the operator was asked.
    const isMeant = (node: NodeConfig): boolean =>
      node.id === copyHolder(possiblyComplete())?.id || membership().peer(node.id)?.heartbeat === undefined;
    const lost = request.confirmDown === true ? lostAmong(config().nodes, ledger()).filter(isMeant) : [];
    if (usable.length === 0 && (skipped.length > 0 || lost.length === 0))
      return result(
        'FAIL',
        skipped.join('; ') ||
          `no disk on ${self.name} has a complete copy that is waiting for a missing peer`,
      );
    const resources = usable.map(({ resource }) => resource);
    const holders = config().nodes.filter(({ id }) =>
      usable.some((one) => one.peers.some((peer) => peer.id === id)),
    );
    const peers = [...new Set([...holders, ...lost])];
    const [alive] = peers.flatMap((peer) => whyAlive(peer) ?? []);
    if (alive !== undefined)
      return result('FAIL', `${alive}; DRBD determines the current copies once it has connected`);
    if (!mayContinue()) return notYet();
    const names = listed(peers.map(({ name }) => name));
    const rest = skipped.map((why) => `; skipped: ${why}`).join('');
    if (request.dryRun === true) {
      const step = request.confirmDown === true ? 'recorded as off without a check' : 'powered off';
      return result('SUCCESS', `${names} will be ${step}. ${decidingFacts(resources.map(historyOf))}${rest}`);
    }
    for (const peer of peers) {
      const refusal = await dismiss(peer, request);
      if (refusal !== undefined) return refusal;
    }
    // A peer may have started its daemon just before the fence.
    await settle(() => peers.every((peer) => whyAlive(peer) === undefined));
    // A copy may have become usable once its peer was recorded as off.
    const remaining = resources.filter((resource) => undecided().includes(resource));
    if (remaining.length === 0)
      return result(
        'SUCCESS',
        `${names} ${peers.length === 1 ? 'is' : 'are'} recorded as off, and no copy had to be chosen${rest}`,
      );
    const chosen = await deps.choice().decide(remaining, request);
    return { ...chosen, message: `${chosen.message}${rest}` };
  }

  return { decide, waits, history: (resource: string): string => decidingFacts([historyOf(resource)]) };
}
