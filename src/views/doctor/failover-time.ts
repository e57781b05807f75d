/** Suggests settings that would shorten a failover. These are notes, because the cluster works as configured. */

import type { Speedup } from '#src/api/types/fencing-status.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { listed } from '#src/conditions/format.ts';
import { upgradeFirst } from '#src/conditions/remedies.ts';
import { RECOMMENDED } from '#src/config/recommended.ts';
import { tenths } from '../status/timing.ts';
import type { Note } from './finding.ts';

const ADVICE: Readonly<Record<Speedup['change'], (nodes: string) => { cause: string; remedy: string }>> = {
  'fast-failover': () => ({
    cause: 'Fast failover is off',
    remedy: 'set fast_failover="yes" in <heartbeat>',
  }),
  keepalive: () => ({
    cause: 'The keepalive is long',
    remedy: `set keepalive="${RECOMMENDED.keepalive}ms" in <heartbeat>`,
  }),
  'built-in-agent': (nodes) => ({
    cause: `The fence agent of ${nodes} cannot read the BMC watchdog`,
    remedy: 'set agent="fence_ipmi" in <fencedevice> (see docs/fencing.md)',
  }),
  'bmc-watchdog': (nodes) => ({
    cause: `The BMC watchdog of ${nodes} is not in use`,
    remedy: `load ipmi_watchdog as described in docs/watchdog.md, and add <watchdog timeout="${RECOMMENDED.bmcWatchdogTimeout / 1_000}s"/>; a host whose daemon hangs for that long is then reset`,
  }),
};

const PROCEDURE = [
  'To make these changes, run: picket config edit',
  'To verify the result, run: picket status --timing',
];

export function failoverTimeNotes({ timing }: StatusDocument): readonly Note[] {
  const all = timing?.speedups ?? [];
  return all.map(({ change, failure, nodes, from, to, outdated }, index) => {
    const { cause, remedy } = ADVICE[change](listed(nodes));
    const isCombined = failure === 'kernel-crash' ? all.length > 1 : index > 0;
    const event = failure === 'kernel-crash' ? 'a kernel crash' : 'a power-off';
    return {
      area: 'fencing',
      nodes,
      text: `${cause}. With this${isCombined ? ' and the other changes' : ' change'}, a failover after ${event} would take ${tenths(to)} instead of ${tenths(from)}`,
      remedies: [outdated === undefined ? remedy : `${upgradeFirst(outdated)}. Then ${remedy}`],
      // One procedure applies all of the changes.
      ...(index === all.length - 1 && { procedure: PROCEDURE }),
    };
  });
}
