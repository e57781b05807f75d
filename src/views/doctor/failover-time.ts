/** Suggests settings that would shorten a failover. These are notes, because the cluster works as configured. */

import type { Speedup } from '#src/api/types/fencing-status.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { listed } from '#src/conditions/format.ts';
import { tenths } from '../status/timing.ts';
import type { Note } from './finding.ts';

const ADVICE: Partial<Record<Speedup['change'], (nodes: string) => { cause: string; remedy: string }>> = {
  'built-in-agent': (nodes) => ({
    cause: `The fence agent of ${nodes} cannot read the BMC timer`,
    remedy: 'set agent="fence_ipmi" in <fencedevice> (see docs/fencing.md)',
  }),
  'bmc-watchdog': (nodes) => ({
    cause: `The BMC timer of ${nodes} is not in use`,
    remedy: 'add <bmc_timer/>, which never resets a host. Each host needs /dev/ipmi0 (see docs/watchdog.md)',
  }),
};

const PROCEDURE = [
  'To make these changes, run: picket config edit',
  'To verify the result, run: picket status --timing',
];

/** A daemon keeps feeding an armed watchdog for the rest of the boot, and the initramfs has a copy of the blacklist. */
const CONVERSION = [
  'On each host, run: rm -f /etc/modules-load.d/picket-watchdog.conf /etc/modprobe.d/picket-watchdog.conf',
  'On each host, run: update-initramfs -u -k all (with dracut: dracut -f --regenerate-all)',
  'To add <bmc_timer/>, and to remove <watchdog> unless the fence method "self" needs it, run: picket config edit',
  'To end the running watchdogs by rebooting one host at a time, run: picket reboot --all',
];

export function failoverTimeNotes(status: StatusDocument): readonly Note[] {
  return [...speedupNotes(status), ...conversionNotes(status)];
}

function conversionNotes({ timing }: StatusDocument): readonly Note[] {
  const nodes = timing?.failover?.flatMap(({ node, bmcResets }) => (bmcResets === true ? node : [])) ?? [];
  if (nodes.length === 0) return [];
  const text = `The watchdog of ${listed(nodes)} is the BMC's, so a BMC that hangs resets its host, and self-fencing is not possible`;
  const remedy = 'convert to <bmc_timer/>, which detects a crash early and never resets a host';
  return [{ area: 'fencing', nodes, text, remedies: [remedy], procedure: CONVERSION }];
}

function speedupNotes({ timing }: StatusDocument): readonly Note[] {
  const all = (timing?.speedups ?? []).flatMap((one) => {
    const advice = ADVICE[one.change]?.(listed(one.nodes));
    return advice === undefined ? [] : { ...one, ...advice };
  });
  return all.map(({ cause, remedy, nodes, from, to }, index) => ({
    area: 'fencing',
    nodes,
    text: `${cause}. With this${all.length > 1 ? ' and the other change' : ' change'}, a failover after a kernel crash would take ${tenths(to)} instead of ${tenths(from)}`,
    remedies: [remedy],
    // One procedure applies all of the changes.
    ...(index === all.length - 1 && { procedure: PROCEDURE }),
  }));
}
