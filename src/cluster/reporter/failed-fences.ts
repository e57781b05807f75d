/** The only waits in the summary, because a failed fence blocks every failover and may require an operator. */
import type { Millis } from '#src/base/ports.ts';
import { fenceError } from '#src/cluster/fencing/messages.ts';
import { manualConfirmation, type Observation, signOfPower } from '#src/cluster/fencing/signs-of-life.ts';
import { isMute, lastFenceOf } from '#src/cluster/ledger/records.ts';
import { servicesOn } from '#src/cluster/ledger/services-on.ts';
import { advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import type { Condition } from '#src/conditions/types.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { CoreState, Observations } from './view.ts';

export function failedFences(
  input: Pick<CoreState, 'config' | 'ledger'> & Omit<Observation, 'config'> & { readonly now: Millis },
  power?: () => Observations['power'],
): readonly Condition[] {
  const { config, ledger, view, now } = input;
  if (view === undefined) return [];
  return config.nodes.flatMap(({ id, name }) => {
    const { standing, since, idle } = nodeRecord(ledger, id);
    const run = standing === 'lost' ? lastFenceOf(ledger, id)?.record : undefined;
    if (run === undefined || run.attempts === 0 || run.spared) return [];
    const observed = { ...input, ...power?.() };
    const sign = signOfPower(id, observed);
    // Without the observations, the host may have power, so confirm-down is not offered.
    const remedy = power
      ? manualConfirmation(id, observed)
      : advise`for other remedies, run: ${picket('status')}`;
    return condition('fence.failed', {
      node: name,
      since,
      idle,
      device: run.device,
      cause: fenceError(run, config),
      attempts: run.attempts,
      seconds: run.state === 'running' ? undefined : Math.ceil(((run.retryAt ?? now) - now) / 1_000),
      isUnreachable: isMute(run),
      fencer: undefined,
      hasServices: servicesOn(id, config, ledger).length > 0,
      ownLinks: advise``,
      signs: sign === undefined ? [] : [sign.what],
      remedies: [sign?.wayOut ?? remedy],
    });
  });
}
