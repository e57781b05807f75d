/** Whether DRBD asks Picket before it goes on without its peer, as docs/drbd.md has it. Pure. */

import { formatDuration } from '#src/config/duration.ts';
import { peerGrace } from '#src/config/peer-grace.ts';
import type { Millis } from '#src/host/ports.ts';
import { firstProgram } from '../command-line.ts';
import { type Complaint, error, warning } from '../wanted.ts';
import { type DrbdDefinition, setOption, valuesOf } from './definitions.ts';
import type { DrbdUse } from './use.ts';

const POLICY = 'resource-and-stonith';
const FENCE = 'picket-drbd-fence-peer';
const UNFENCE = 'picket-drbd-unfence-peer';
const FENCE_PEER = 'handlers/fence-peer';
/** DRBD calls either of them after a resync. */
const AFTER_RESYNC = ['handlers/unfence-peer', 'handlers/after-resync-target'] as const;
/** Options whose values are Picket's programs. */
export const HANDLERS = [FENCE_PEER, ...AFTER_RESYNC] as const;
/** The handler's own patience where no `--timeout` is given. */
const PATIENCE: Millis = 60_000;
/** What a fence may take: fence agents give a power switch so long by default. */
const FENCE_TIME: Millis = 20_000;

export function fencingComplaints(definition: DrbdDefinition, use: DrbdUse): readonly Complaint[] {
  return [
    ...policyComplaints(definition, use),
    ...handlerComplaints(definition, use),
    ...resyncComplaints(definition),
  ];
}

function policyComplaints(definition: DrbdDefinition, { shared }: DrbdUse): readonly Complaint[] {
  const section = definition.version === 8 ? 'disk' : 'net';
  const other = valuesOf(definition, `${section}/fencing`, 'dont-care').find((value) => value !== POLICY);
  if (other === undefined) return [];
  const hint = setOption(definition, `${section}/fencing`, `${section} { fencing ${POLICY}; }`);
  if (shared)
    return [
      error(
        `fencing is ${other} in DRBD: when the link fails, both nodes go on, and their data goes apart`,
        hint,
      ),
    ];
  const risk =
    other === 'resource-only'
      ? 'a node without its peer goes on writing before that is off'
      : 'nobody asks whether a missing peer is off, and the service does not start without it';
  return [warning(`fencing is ${other} in DRBD: ${risk}`, hint)];
}

function handlerComplaints(
  definition: DrbdDefinition,
  { deadtime, startTimeout }: DrbdUse,
): readonly Complaint[] {
  const [command = ''] = valuesOf(definition, FENCE_PEER, '');
  const line = (timeout: Millis): string =>
    setOption(
      definition,
      FENCE_PEER,
      `handlers { fence-peer "/usr/bin/${FENCE} --timeout ${Math.ceil(timeout / 1_000)}"; }`,
    );
  if (!command.includes(FENCE)) {
    const other = firstProgram(command) ?? "not Picket's";
    const what = command === '' ? 'DRBD has no fence-peer handler' : `DRBD's fence-peer handler is ${other}`;
    return [
      warning(
        `${what}: Picket can't tell it that a dead peer is off, so its I/O stays frozen`,
        line(PATIENCE),
      ),
    ];
  }
  const seconds = /\s--timeout[ =](\d{1,4})(?:\s|$)/.exec(command)?.[1];
  const patience = seconds === undefined ? PATIENCE : Number(seconds) * 1_000;
  const least = peerGrace(deadtime) + FENCE_TIME;
  if (patience < least)
    return [
      warning(
        `DRBD's fence-peer handler gives up after ${formatDuration(patience)}, but with this deadtime a peer may be fenced only after ${formatDuration(least)}`,
        line(Math.max(least, PATIENCE)),
      ),
    ];
  if (patience >= startTimeout)
    return [
      warning(
        `DRBD's fence-peer handler may take ${formatDuration(patience)}, but a start only ${formatDuration(startTimeout)}: it fails while DRBD still asks`,
        `<action name="start" timeout="${patience / 1_000 + 30}"/> inside the resource, or a shorter --timeout`,
      ),
    ];
  return [];
}

function resyncComplaints(definition: DrbdDefinition): readonly Complaint[] {
  const isTold = AFTER_RESYNC.some((name) =>
    valuesOf(definition, name, '').some((one) => one.includes(UNFENCE)),
  );
  if (isTold) return [];
  return [
    warning(
      'DRBD does not tell Picket when a resync is over (event drbd.synced)',
      setOption(definition, AFTER_RESYNC[0], `handlers { unfence-peer "/usr/bin/${UNFENCE} unfence-peer"; }`),
    ),
  ];
}
