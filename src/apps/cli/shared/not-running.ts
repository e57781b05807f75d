/** Determines why picketd is not running on this host. */
import { ControlError } from '#src/api/client-error.ts';
import type { DiskFacts } from '#src/api/types/host-facts.ts';
import { largeFiles } from '#src/conditions/remedies.ts';
import { commandLine } from '#src/conditions/step.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';

const MEBIBYTE = 1024 * 1024;
/** Files larger than this fraction of the disk are worth listing. */
const LARGE_PART = 0.04;

/** Extends the error with the time of picketd's last exit and any problem that would prevent it from starting. */
export async function withCause(error: unknown): Promise<unknown> {
  if (!(error instanceof ControlError) || error.kind !== 'no-daemon' || process.getuid?.() !== 0)
    return error;
  const { lastExitHere } = await import('../doctor/host.ts');
  const [{ kind, message, problem, code }, end] = await Promise.all([withObstacle(error), lastExitHere()]);
  return new ControlError(kind, end === undefined ? message : `${message}. ${end}`, problem, code);
}

async function withObstacle(error: ControlError): Promise<ControlError> {
  const { findWithoutDaemon } = await import('../doctor/without-daemon.ts');
  const findings = await findWithoutDaemon(error, createClock().wall());
  // Only the findings that are listed before the one about the daemon prevent it from starting.
  const daemon = findings.findIndex(({ area }) => area === 'daemon');
  const first = findings
    .slice(0, daemon)
    .find(({ area, severity }) => severity === 'error' && (area === 'cluster.xml' || area === 'key file'));
  if (first === undefined) {
    const { hostHere } = await import('../doctor/host.ts');
    const { disk, unit } = await hostHere(createFiles());
    return withFullDisk(whileStarting(error, unit?.state), disk);
  }
  const fix = [...first.steps.map(commandLine), 'systemctl start picket'].join('; ');
  // If the fix is to copy the key, the text already ends with "copy it from NODE", so the command continues it.
  const lead = first.steps[0]?.command[0] === 'scp' ? ' with' : '. To fix this, run';
  const message = `picketd is not running on this host and cannot start: ${first.text}${lead}: ${fix}. For details, see journalctl -u picket`;
  return new ControlError(error.kind, message, error.problem, error.code);
}

/** Replaces the advice to start picketd if `state`, the ActiveState of its unit, shows that systemd is doing so. */
export function whileStarting(error: ControlError, state: string | undefined): ControlError {
  if (state !== 'activating') return error;
  const message = `${error.summary}. systemd is starting it; if this persists, check journalctl -u picket`;
  return new ControlError(error.kind, message, error.problem, error.code);
}

/** picketd must record its start before it does anything else, which fails on a full disk without reserved space. */
export function withFullDisk(error: ControlError, disk: DiskFacts | undefined): ControlError {
  if (disk === undefined || disk.free >= MEBIBYTE) return error;
  const find = largeFiles({ mount: disk.mount, large: Math.ceil((disk.size * LARGE_PART) / MEBIBYTE) });
  const message = `picketd is not running on this host, and may be unable to start because the file system of ${disk.path} is full. To find large files, run: ${commandLine(find)}. Free some space, then run: systemctl start picket`;
  return new ControlError(error.kind, message, error.problem, error.code);
}
