/** Fences as status shows them: the history, and what is waited for while a node is lost. Pure. */

import type { FenceStatus } from '#src/api/types/fencing-status.ts';
import { endsWhen, type Wait } from '#src/api/types/status.ts';
import { type FenceRecord, fenceRecords, isMute, lastFenceOf } from '#src/cluster/ledger/records.ts';
import { servicesOn } from '#src/cluster/ledger/services-on.ts';
import { type Advice, advise, joined } from '#src/conditions/advise.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { Millis } from '#src/host/ports.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import {
  confirmByHand,
  isCutOff,
  mendOwnLinks,
  type Sight,
  signOfLife,
  signOfPower,
  whatIsSeen,
} from './signs-of-life.ts';

export interface FenceStatusInput extends Sight {
  /** What helps where cluster.xml is wrong about a device. */
  readonly correction?: Advice;
  readonly config: ClusterConfig;
  readonly ledger: Ledger;
  /** Wall-clock ms. */
  readonly now: Millis;
}

/** All fences in the ledger, newest first. */
export function fenceHistory({
  config,
  ledger,
}: Pick<FenceStatusInput, 'config' | 'ledger'>): readonly FenceStatus[] {
  return fenceRecords(ledger)
    .toReversed()
    .map(({ id, record }) => ({
      id,
      node: nameOf(config, record.node),
      state: record.state,
      by: nameOf(config, record.by),
      method: record.method,
      device: record.device ?? '',
      why: record.why ?? '',
      asked: record.asked,
      agentMs: record.agentMs ?? null,
      began: record.began,
      ended: record.ended,
      attempts: record.attempts,
      lastError: record.lastError,
      evidence: record.evidence,
      retryAt: record.retryAt,
    }));
}

/** Waits for lost nodes: what each fence does or has met, and what ends the wait. */
export function fenceWaits(input: FenceStatusInput): readonly Wait[] {
  const { ledger, config } = input;
  return config.nodes.flatMap(({ id, name, fence }): readonly Wait[] => {
    const node = nodeRecord(ledger, id);
    if (node.standing !== 'lost') return [];
    const run = lastFenceOf(ledger, id)?.record;
    const { what, until, ends } =
      fence.length === 0 ? withoutMethod(name) : fenceWait({ id, name }, run, input);
    const sign = signOfLife(id, input);
    const power = signOfPower(id, input);
    const hasFailed = sign === undefined && fence.length > 0 && run !== undefined && run.attempts > 0;
    const corrected = hasFailed ? [input.correction ?? advise``] : [];
    // While a fence is under way it will tell whether the node has power.
    const isOpen = run === undefined || run.attempts > 0 || run.state === 'waiting';
    const seen = isOpen ? whatIsSeen(id, input) : power === undefined ? [] : [power.what];
    return [
      {
        what: (isCutOff(input) ? [...seen, what] : [what, ...seen]).join('; '),
        since: node.since,
        until,
        ...(until !== null && run !== undefined && run.attempts > 0 && { retries: true as const }),
        ...endsWhen(
          joined([mendOwnLinks(input), advise`${ends}`, ...corrected, byHand(id, run, input)], '; or, '),
        ),
      },
    ];
  });
}

/** What a person can do: bring the nodes together, or confirm that this one is off. */
export function byHand(
  id: NodeId,
  run: FenceRecord | undefined,
  input: Sight & Pick<FenceStatusInput, 'config'>,
): Advice {
  const name = nameOf(input.config, id);
  const confirm = confirmByHand(id, input);
  if (confirm.text !== '') return confirm;
  const power = signOfPower(id, input);
  if (power === undefined || signOfLife(id, input) !== undefined) return power?.wayOut ?? advise``;
  // A fence that is under way needs nobody.
  if (run?.attempts === 0 && run.state !== 'waiting') return advise``;
  return advise`${power.wayOut}; or, switch ${name} off by hand: once it has no power, picket status names the command that confirms it`;
}

interface FenceState {
  readonly what: string;
  readonly until: Millis | null;
  /** Event that ends the wait without a person. */
  readonly ends: string;
}

function withoutMethod(name: string): FenceState {
  const what = `${name} is lost and must be fenced before its services start elsewhere; it has no fence method`;
  return { what, until: null, ends: `${name} is a member again` };
}

function fenceWait(
  { id, name }: Pick<NodeConfig, 'id' | 'name'>,
  run: FenceRecord | undefined,
  { config, ledger, now }: Pick<FenceStatusInput, 'config' | 'ledger' | 'now'>,
): FenceState {
  const by = run === undefined ? '' : ` by ${nameOf(config, run.by)}`;
  const isMissed = servicesOn(id, config, ledger).length > 0;
  const what = `${name} is lost${isMissed ? ', and its services wait until it is fenced' : ''}; fencing${by}`;
  const wait = (state: string, ends: string, until: Millis | null = null): FenceState => {
    return { what: `${what} ${state}`, until, ends };
  };
  if (run === undefined) return wait('begins', `a fence device confirms that ${name} is off`);
  const off = `a fence device confirms that ${name} is off`;
  if (run.helper !== undefined) {
    const helper = nameOf(config, run.helper);
    return wait(`failed there (${run.lastError}); now ${helper} tries`, off);
  }
  if (run.attempts > 0) {
    const failed = `failed ${times(run.attempts)}, ${run.attempts > 1 ? 'the last time ' : ''}with ${run.lastError}`;
    const look = isMute(run) ? `: see to the power of ${name}, its cables and the switch` : '';
    return run.state === 'running'
      ? wait(`${failed}; the next try is under way`, `${off}${look}`)
      : wait(failed, `${nextTry(run.retryAt, now)}${look}`, run.retryAt);
  }
  if (run.state === 'waiting') return wait(`waits: ${run.lastError}`, `it goes on, and ${off}`, run.retryAt);
  return wait('is under way', off);
}

function nextTry(retryAt: Millis | null, now: Millis): string {
  const seconds = retryAt === null ? 0 : Math.ceil((retryAt - now) / 1000);
  const next = seconds > 0 ? `the next try, in ${seconds} s,` : 'the next try';
  return `${next} succeeds, as it does once the device works`;
}

/** `once`, `twice`, `3 times` */
export function times(count: number): string {
  return count === 1 ? 'once' : count === 2 ? 'twice' : `${count} times`;
}

function nameOf(config: ClusterConfig, id: NodeId): string {
  return nameOfNode(config.nodes, id);
}
