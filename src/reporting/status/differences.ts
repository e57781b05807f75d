/** The differences between DRBD copies that already prevent moves, but have not raised their warning yet. */
import { differencesOf } from '#src/cluster/ledger/difference-records.ts';
import { warningsOf } from '#src/cluster/ledger/warning-records.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { DirectiveStatusInput } from './directives.ts';

export function differenceWaits({ config, ledger }: DirectiveStatusInput): readonly Condition[] {
  return config.nodes.flatMap(({ id }) => {
    const { resources, since = nodeRecord(ledger, id).since } = differencesOf(ledger, id);
    const isConfirmed = (name: string): boolean =>
      warningsOf(ledger, id).some(({ code, resource }) => code === 'drbd.copies-differ' && resource === name);
    return resources.flatMap((resource) =>
      isConfirmed(resource) ? [] : condition('drbd.rechecking', { resource, since }),
    );
  });
}
