/** Finds what would prevent a guest from starting only because it shares this host with the other guests. */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import { type Files, readTextOrEmpty } from '#src/base/ports.ts';
import { memoryOf } from '#src/cluster/ledger/memory-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { CoreState } from '#src/cluster/reporter/view.ts';
import { memoryText } from '#src/conditions/format.ts';
import { exclusiveResources, overlap } from '#src/libvirt/exclusive-resources.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { error } from '#src/preflight/guests/findings.ts';
import { otherHooks } from '#src/preflight/guests/host-check.ts';

export function resourceConflicts(
  guest: string,
  definition: string,
  here: CoreState['guests'],
): readonly GuestFinding[] {
  const wanted = exclusiveResources(definition);
  if (wanted.length === 0) return [];
  const texts = [...here].flatMap(([other, { live }]) => {
    if (other === guest || live === undefined) return [];
    const taken = exclusiveResources(live);
    return wanted
      .filter((one) => taken.some((theirs) => overlap(one, theirs)))
      .map(({ name }) => `${name} is in use by guest ${other}`);
  });
  return [...new Set(texts)].map((text) =>
    error(text, `assign a different one to either guest, for example with picket guest edit ${guest}`),
  );
}

/** Compares the pool of huge pages with the needs of the guests on this host and on the host of the given guest. */
export async function hugePageShortage(
  ledger: Ledger,
  self: NodeId,
  service: string,
  files: Pick<Files, 'read' | 'stat' | 'list'>,
): Promise<readonly GuestFinding[]> {
  const { hugePageNeeds = {}, hugePagesMiB: pool } = memoryOf(ledger, self) ?? {};
  if (pool === undefined || !((hugePageNeeds[service] ?? 0) > 0)) return [];
  const runsOn = serviceEntry(ledger, service)?.owner;
  const needed = Object.entries(hugePageNeeds)
    .filter(([id]) => [self, runsOn].includes(serviceEntry(ledger, id)?.owner))
    .reduce((sum, [, size]) => sum + size, 0);
  if (needed <= pool || (await mayGrowPool(files))) return [];
  return [
    error(
      `the guests need ${memoryText(needed)} of huge pages together, but the pool has ${memoryText(pool)}`,
      'raise vm.nr_hugepages on this host, or use huge pages for fewer guests',
    ),
  ];
}

/** The kernel or another libvirt hook may allocate huge pages when a guest starts. */
async function mayGrowPool(files: Pick<Files, 'read' | 'stat' | 'list'>): Promise<boolean> {
  if (Number(await readTextOrEmpty(files, '/proc/sys/vm/nr_overcommit_hugepages')) > 0) return true;
  return (await otherHooks(files)).length > 0;
}
