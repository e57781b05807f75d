/** Reports each cause once. A finding is explained by another one because of their codes and nodes, whatever their texts. */

import { hasCode } from '#src/conditions/catalog.ts';
import type { Finding } from '#src/conditions/findings.ts';
import { HOST_FAULTS } from '#src/conditions/host-faults.ts';

/** The warning about a part outlasts its fault, so it explains only the checks that need that part. */
const CHECKING = ['reporter', 'diagnostics', 'trials', 'migrations'];

/** A failed reporting feature replaces the checks that its node could not run. */
export function withoutPreventedChecks(findings: readonly Finding[]): readonly Finding[] {
  const prevents = (fault: Finding, check: Finding): boolean =>
    (hasCode(fault, 'daemon.core-only') ||
      (hasCode(fault, 'reporting.failed') && CHECKING.includes(fault.resource ?? ''))) &&
    check.unknown === true &&
    check.node === fault.node;
  return findings
    .filter((one) => !findings.some((fault) => prevents(fault, one)))
    .map((one) => {
      // The exit code must still show that a check is missing.
      const error = findings.find((check) => check.severity === 'error' && prevents(one, check));
      return error ? { ...one, severity: error.severity } : one;
    });
}

/** Whether the status has raised `shown` for a problem that the host has just reported in full. */
export function isRaisedFor(shown: Finding, { code, node, area, severity }: Finding): boolean {
  const raised = code === 'drbd.suspended' ? 'drbd.io-suspended' : code;
  const isSame = shown.code === raised && shown.node === node && shown.area === area;
  return isSame && shown.severity === severity && Object.hasOwn(HOST_FAULTS, raised);
}

/** Prints a fault of several guests once, and not at all if a condition reports it. The JSON keeps every finding. */
export function oncePerGuestFault(findings: readonly Finding[]): readonly Finding[] {
  return findings.flatMap((one) => {
    const { cause, severity, node, raisedAs, text } = one;
    if (cause === undefined) return one;
    const similar = findings.filter((other) => other.severity === severity && other.node === node);
    const same = similar.filter((other) => other.cause === cause);
    const isRaised = similar.some((other) =>
      hasCode(other, 'guest.host-unfit')
        ? other.raisedFor === cause
        : other.code === raisedAs && hasCode(other, 'guest.image-deleted'),
    );
    if (isRaised || same[0] !== one) return [];
    return same.length === 1 ? one : { ...one, text: `${text}; this affects ${same.length} guests` };
  });
}
