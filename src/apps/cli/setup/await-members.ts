/** Waits for the nodes of a setup command to join, and formats the problems if they do not. */
import type { StatusDocument } from '#src/api/types/status.ts';
import { palette, width } from '#src/apps/cli/shared/terminal.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { createClock } from '#src/host/clock.ts';
import { problemSections } from '#src/views/status/problems.ts';

/** A blocked port does not open without an operator, so it ends the wait for the members after this time. */
const BLOCKED_MS: Millis = 25_000;

/** Waits until a daemon is in a view with all of the nodes. After the timeout, `causes` holds its problems as lines. */
export async function awaitMembers(
  nodes: readonly string[],
  timeout: Millis,
  readStatus: () => Promise<StatusDocument | undefined>,
): Promise<{ readonly hasWaited: boolean; readonly causes?: readonly string[] }> {
  const clock = createClock();
  const began = clock.now();
  for (let hasWaited = false; ; hasWaited = true) {
    const status = await readStatus();
    if (nodes.every((node) => status?.view?.members.includes(node))) return { hasWaited };
    const elapsed = clock.now() - began;
    if (elapsed >= timeout || (elapsed >= BLOCKED_MS && status !== undefined && isBlocked(status))) {
      const causes = status && problemSections(status, { palette: palette(), width: width() }).flat();
      return {
        hasWaited,
        causes: causes ?? ['picketd does not respond. For details, run: journalctl -u picket'],
      };
    }
    // Reading a remote status starts a process, so the interval grows.
    await pause(clock, 200 + elapsed / 10);
  }
}

/** The peer's firewall is reported a few seconds after the fault, so a new fault is not sufficient. */
function isBlocked({ conditions = [], at }: StatusDocument): boolean {
  return conditions.some((one) => hasCode(one, 'link.tcp-blocked') && at - (one.since ?? at) >= 8_000);
}
