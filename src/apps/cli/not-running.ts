/** Why no daemon runs here, as far as this host shows it. */

import { ControlError } from '#src/api/client-error.ts';
import { largeFiles } from '#src/conditions/remedies.ts';
import { commandLine } from '#src/conditions/step.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';
import type { DiskFacts } from '#src/preflight/host-facts.ts';

const MEBIBYTE = 1024 * 1024;
/** What takes more than this part of a disk is worth a look. */
const LARGE_PART = 0.04;

/** The error, or one that also says since when picketd is gone, and what keeps it from starting: it would end again. */
export async function withCause(error: unknown): Promise<unknown> {
  if (!(error instanceof ControlError) || error.kind !== 'no-daemon' || process.getuid?.() !== 0)
    return error;
  const { lastEndHere } = await import('./doctor/host.ts');
  const [{ kind, message, problem, code }, end] = await Promise.all([withObstacle(error), lastEndHere()]);
  return new ControlError(kind, end === undefined ? message : `${message}. ${end}`, problem, code);
}

async function withObstacle(error: ControlError): Promise<ControlError> {
  const { findAlone } = await import('./doctor/alone.ts');
  const findings = await findAlone(error, createClock().wall());
  // What follows the daemon's own finding does not keep it from starting.
  const before = findings.slice(
    0,
    findings.findIndex(({ area }) => area === 'daemon'),
  );
  const [first] = before.filter(
    ({ area, severity }) => severity === 'error' && (area === 'cluster.xml' || area === 'key file'),
  );
  if (first === undefined) {
    const { hostHere } = await import('./doctor/host.ts');
    return withFullDisk(error, (await hostHere(createFiles())).disk);
  }
  const mend = [...first.steps.map(commandLine), 'systemctl start picket'].join('; ');
  const message = `picketd is not running on this host, and can't start: ${first.text}: ${mend}; journalctl -u picket has more`;
  return new ControlError(error.kind, message, error.problem, error.code);
}

/** picketd stores that it starts before it does anything else. */
export function withFullDisk(error: ControlError, disk: DiskFacts | undefined): ControlError {
  if (disk === undefined || disk.free >= MEBIBYTE) return error;
  const find = largeFiles({ mount: disk.mount, large: Math.ceil((disk.size * LARGE_PART) / MEBIBYTE) });
  const message = `picketd is not running on this host, and the disk under ${disk.path} is full: it can't start without room there. What takes most of it: ${commandLine(find)}; make room, then: systemctl start picket`;
  return new ControlError(error.kind, message, error.problem, error.code);
}
