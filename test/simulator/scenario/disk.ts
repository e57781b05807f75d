/** Scenario assertions about a node's disk, which show the agreement steps that the node has completed. */
import { compareEpochs } from '#src/membership/epoch.ts';
import { nodeRecord, toLedger } from '#src/membership/ledger.ts';
import type { DurableState } from '#src/membership/ledger-store.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { choice, node, nodes, service } from './codecs.ts';
import { type FormTable, field, keyword } from './forms.ts';

export type DiskCheck =
  /** Members of the last view installed there, whether or not it ever became active. */
  | { readonly kind: 'disk-view'; readonly node: number; readonly nodes: readonly number[] }
  /** The node has promised a view that is not installed there. */
  | { readonly kind: 'disk-promised'; readonly node: number }
  | { readonly kind: 'disk-service'; readonly node: number; readonly service: string; readonly state: string }
  | {
      readonly kind: 'disk-node';
      readonly node: number;
      readonly about: number;
      readonly standing: string;
    };

const STANDINGS = choice('member', 'left', 'lost', 'held', 'fenced', 'never');
const STATES = choice(
  ...(['stopped', 'starting', 'started', 'stopping', 'recovering', 'failed', 'disabled', 'error'] as const),
);

const DISK = [keyword('disk of'), field('node', node), keyword('has')];

export const DISK_FORMS: FormTable<DiskCheck['kind']> = {
  'disk-view': [...DISK, keyword('view'), field('nodes', nodes)],
  'disk-promised': [...DISK, keyword('promised another view')],
  'disk-service': [...DISK, keyword('service'), field('service', service), field('state', STATES)],
  'disk-node': [...DISK, keyword('node'), field('about', node), field('standing', STANDINGS)],
};

/** Evaluates a check like `judge` in checks.ts. `disk` is undefined if there is no readable ledger. */
export function judgeDisk(
  check: DiskCheck,
  disk: DurableState | undefined,
  name: (node: number) => string,
): string | undefined {
  if (disk === undefined) return 'the disk has no ledger';
  const { view, promised } = disk;
  const ledger = toLedger(disk.records);
  switch (check.kind) {
    case 'disk-view': {
      const members = (view?.members ?? []).map(({ id }) => id);
      const is = members.length === check.nodes.length && members.every((id) => check.nodes.includes(id));
      return is ? undefined : `the disk has ${members.map(name).join(' ') || 'no view'}`;
    }
    case 'disk-promised':
      return promised !== undefined && compareEpochs(promised, view?.epoch) > 0
        ? undefined
        : 'the last promised view is installed';
    case 'disk-service': {
      const state = (ledger.get(check.service)?.value as ServiceEntry | undefined)?.state;
      return state === check.state ? undefined : `the disk has ${state ?? 'no record'}`;
    }
    case 'disk-node': {
      const { standing } = nodeRecord(ledger, check.about);
      return standing === check.standing ? undefined : `the disk has ${standing}`;
    }
  }
}
