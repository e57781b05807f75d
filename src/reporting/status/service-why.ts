/**
 * The reason that the service table shows for a service's state. If an operator stopped the service, it names the
 * operator and the command that starts it again.
 */

import { byWhom } from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { whyOf } from '#src/cluster/services/clean-up.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Ledger } from '#src/membership/types.ts';
import { isPoweredOff, needsEnable } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

/**
 * The command that enables a disabled service appears only in the text and not as a Step, because an operator chose
 * that state.
 */
export function serviceWhy(
  id: string,
  entry: ServiceEntry,
  depend: readonly string[],
  { ledger, config }: { readonly ledger: Ledger; readonly config: ClusterConfig },
): ReturnType<typeof whyOf> {
  const off = turnedOff(entry);
  if (off !== undefined)
    return { text: `${off}; to start it, run: ${commandLine(picket('enable', id))}`, steps: [] };
  const dependencies = entry.state === 'stopped' ? depend : [];
  for (const other of dependencies) {
    const dependency = serviceEntry(ledger, other);
    if (dependency === undefined || !needsEnable(dependency)) continue;
    const off = turnedOff(dependency) ?? dependency.state;
    return {
      text: `depends on ${other}, which is ${off}; run: ${commandLine(picket('enable', other))}`,
      steps: [],
    };
  }
  return whyOf(id, entry, config.nodes);
}

/** Returns a phrase such as `disabled by root`, if the entry records an operator's stop or disable command, or a guest's shutdown. */
export function turnedOff({ state, held, told }: ServiceEntry): string | undefined {
  if (told === undefined) return undefined;
  if (state === 'disabled' && told.verb === 'disable') return `disabled${byWhom(told)}`;
  if (state === 'disabled' && isPoweredOff({ told })) return 'shut down from inside';
  return held && state === 'stopped' ? `stopped${byWhom(told)} until the next cluster change` : undefined;
}
