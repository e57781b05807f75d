/** Determines whether each node can be fenced now, and which devices prevent it. */
import type { FencingProof, NodeFencing } from '#src/api/types/fencing-status.ts';
import type { Millis } from '#src/base/ports.ts';
import { currentFence } from '#src/cluster/fencing/being-fenced.ts';
import { fenceError } from '#src/cluster/fencing/messages.ts';
import { type DeviceFault, deviceFaults } from '#src/cluster/ledger/device-records.ts';
import { healthRecord } from '#src/cluster/ledger/health-records.ts';
import { type FenceTestRecord, fenceTestKey } from '#src/cluster/ledger/last-fence-test.ts';
import { isDown } from '#src/cluster/ledger/network-records.ts';
import { fenceRecords, lastFenceOf } from '#src/cluster/ledger/records.ts';
import { awaitsDrill, countedOn, currentTerms } from '#src/cluster/ledger/watchdog-terms.ts';
import { isIndependent, mayBeIndependent, witnessRole } from '#src/cluster/ledger/witness-role.ts';
import type { CoreState } from '#src/cluster/reporter/view.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { powerLossOf } from '#src/config/fencing/power-loss.ts';
import type { ClusterConfig, FenceMethod, NodeConfig } from '#src/config/model.ts';
import { fenceDevices, sameDevice } from '#src/fencing/agents/device-list.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';

/** The probes may detect the loss of a network this long after a device check has failed. */
const NETWORK_DETECTION_MS: Millis = 90_000;

/** This node's own device checks, which are more recent than its record in the ledger. */
export interface OwnDevices {
  readonly faults: readonly DeviceFault[];
  readonly wasChecked: (node: string, label: string) => boolean;
}

export function ownDevices({ devices: { faults, checked } }: CoreState): OwnDevices {
  return { faults, wasChecked: (node, label) => checked.get(node)?.includes(label) === true };
}

export interface FencingInput {
  readonly config: ClusterConfig;
  readonly self: NodeId;
  readonly view: View | undefined;
  readonly ledger: Ledger;
  readonly devices: OwnDevices;
  readonly configFile?: string;
}

interface ReportedFault extends DeviceFault {
  readonly by: string;
}

export function nodeFencing(target: NodeConfig, input: FencingInput): NodeFencing {
  const others = present(input).filter(({ id }) => id !== target.id);
  const fence = target.fence.filter(
    (method) => others.length === 0 || others.some((from) => works(method, from, target, input)),
  );
  return { ...armedState(target, input), powerLoss: powerLossOf({ ...target, fence }, input.config) };
}

function armedState(target: NodeConfig, input: FencingInput): NodeFencing {
  const proven = lastFenceTest(input.ledger, target.id);
  const fenced = (armed: NodeFencing['armed'], why: string): NodeFencing => ({ armed, why, proven });
  if (target.fence.length === 0) return fenced('no', 'no fence method in cluster.xml');
  // Without a view, this node does not fence, even if it had begun to.
  const fence = input.view === undefined ? undefined : currentFence(input.ledger, target.id);
  const last = lastFenceOf(input.ledger, target.id)?.record;
  const error = last && fenceError(last, input.config);
  if (fence !== undefined && fence.attempts > 0) return fenced('no', `fencing failed: ${error}`);
  // The fence kept failing until an operator confirmed the node down, and the node is still offline.
  const hasFailed = last?.method === 'operator' && last.attempts > 0;
  if (hasFailed && nodeRecord(input.ledger, target.id).standing === 'fenced')
    return fenced('no', `its last fence failed: ${error}`);
  const others = present(input).filter(({ id }) => id !== target.id);
  if (others.length === 0) return { ...fenced('no', 'no other node is available to fence it'), alone: true };
  const able = others.filter((from) => target.fence.some((method) => works(method, from, target, input)));
  const why = faultsFor(target, others, input).map(
    ({ by, device, why: reason }) => `${by} cannot use ${device}: ${reason}`,
  );
  const lacksWatchdog = target.fence.some(({ self }) => self === true) && !canSelfFence(target, input);
  if (lacksWatchdog) why.push(watchdogFault(target.id, input.ledger));
  if (able.length < others.length) return fenced(able.length === 0 ? 'no' : 'partly', why.join('; '));
  const unknown = others.some(({ id }) => id === input.self) && !hasChecked(target, input);
  if (unknown)
    return fenced(
      'unknown',
      fence === undefined ? 'its fence devices have not been checked yet' : 'it is being fenced',
    );
  // Every node can fence the target, though some methods may be failing.
  return fenced('yes', why.join('; '));
}

function watchdogFault(id: NodeId, ledger: Ledger): string {
  if (currentTerms(ledger, id)?.tested?.passed === false) return 'its watchdog failed a drill';
  if (awaitsDrill(ledger, id)) return 'its watchdog has not been tested';
  return mayBeIndependent(ledger, id)
    ? 'it does not fence itself until both nodes reach the witness'
    : 'its own watchdog is not armed or is unsuitable for self-fencing';
}

/** One warning for each failing device, naming the nodes from which it fails. `heard` are the peers that send heartbeats. */
export function deviceWarnings(input: FencingInput, heard: readonly NodeId[]): readonly Condition[] {
  const all = present(input).flatMap((from) => faultsOf(from, input));
  const same = Map.groupBy(all, ({ node, device, why }) => `${device} of ${node}\n${why}`);
  return [...same.values()].flatMap((reports): readonly Condition[] => {
    const [first] = reports;
    if (first === undefined) return [];
    const { node, device, why } = first;
    const from = reports.map(({ by }) => by).join(' and ');
    const since = Math.min(...reports.map((one) => one.since));
    // A fence test is not possible for a node that is offline or being fenced.
    const isMember = input.view !== undefined && present(input).some(({ name }) => name === node);
    const { view, configFile } = input;
    const target = input.config.nodes.find(({ name }) => name === node);
    // The advice to restore its power would contradict `witness.waived`.
    if (target !== undefined && witnessRole(input.ledger).unplugged === target.id) return [];
    const mayBePassword = !reports.some(({ notPassword, saysOff }) => notPassword ?? saysOff);
    return [
      condition('fence.device-failed', {
        node,
        device,
        distrusted: first.saysOff,
        cause: why,
        from,
        since,
        canTest: isMember,
        isCutOff: isMember && reports.every((one) => followsNetworkLoss(one, input)),
        hasView: view !== undefined,
        isSilent: !heard.some((id) => id === target?.id),
        configFile,
        fence: mayBePassword ? target?.fence : undefined,
      }),
    ];
  });
}

/** A firewall that drops bridged packets does not affect the host's own connections. */
function followsNetworkLoss(
  { by, since, saysOff }: ReportedFault,
  { config, ledger }: FencingInput,
): boolean {
  const networks =
    healthRecord(ledger, config.nodes.find(({ name }) => name === by)?.id ?? 0)?.networks ?? [];
  const lost = networks.filter((one) => isDown(one) && one.probe !== 'filtered');
  return !saysOff && lost.some((one) => since > one.since - NETWORK_DETECTION_MS);
}

/** The members of the view, or only this node if there is no view. */
function present({ config, view, self }: FencingInput): readonly NodeConfig[] {
  const members = view?.members.map(({ id }) => id) ?? [self];
  return config.nodes.filter(({ id }) => members.includes(id));
}

function faultsOf(
  from: NodeConfig,
  { config, ledger, self, devices }: FencingInput,
): readonly ReportedFault[] {
  const faults = from.id === self ? devices.faults : deviceFaults(ledger, from.id);
  return faults.map((fault) => {
    // The recorded reason states that the node is alive, which no longer holds once the node is known to be off.
    const node = config.nodes.find(({ name }) => name === fault.node);
    const isPast = fault.saysOff && node !== undefined && nodeRecord(ledger, node.id).standing === 'fenced';
    const past = `it reported off while ${fault.node} appeared to be alive, and is not trusted until it reports on`;
    return { ...fault, why: isPast ? past : fault.why, by: from.name };
  });
}

function faultsFor(
  target: NodeConfig,
  others: readonly NodeConfig[],
  input: FencingInput,
): readonly ReportedFault[] {
  return others.flatMap((from) => faultsOf(from, input)).filter(({ node }) => node === target.name);
}

function works(method: FenceMethod, from: NodeConfig, target: NodeConfig, input: FencingInput): boolean {
  if (method.self === true) return canSelfFence(target, input);
  const needed = fenceDevices(target).filter((listed) =>
    method.devices.some((device) => sameDevice(device, listed.device)),
  );
  const labels = new Set(needed.map(({ label }) => label));
  return !faultsFor(target, [from], input).some(({ device }) => labels.has(device));
}

function canSelfFence({ id }: NodeConfig, { ledger }: FencingInput): boolean {
  const terms = countedOn(ledger, id);
  return terms !== undefined && !isIndependent(ledger, terms.boot);
}

function hasChecked(target: NodeConfig, { devices }: FencingInput): boolean {
  return fenceDevices(target).every(({ label }) => devices.wasChecked(target.name, label));
}

/** The later of the last test and the last fence, or null. An operator's confirmation proves nothing about a device. */
function lastFenceTest(ledger: Ledger, node: NodeId): FencingProof | null {
  const test = ledger.get(fenceTestKey(node))?.value as FenceTestRecord | null | undefined;
  const last = fenceRecords(ledger).findLast(
    ({ record }) => record.node === node && record.state === 'fenced' && record.method !== 'operator',
  )?.record;
  const fence =
    last === undefined || last.ended === null ? undefined : { at: last.ended, ms: last.agentMs ?? null };
  if (test && test.at >= (fence?.at ?? 0)) return { at: test.at, by: 'test', ms: test.ms };
  return fence === undefined ? null : { at: fence.at, by: 'fence', ms: fence.ms };
}
