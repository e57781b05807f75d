/** Reports a failed reporting feature once, instead of once for each check that it prevents. */
import type { Finding } from './finding.ts';

export function withoutRepeatedFaults(findings: readonly Finding[]): readonly Finding[] {
  return findings.flatMap((one): Finding | readonly Finding[] => {
    if (findings.some((fault) => prevents(fault, one))) return [];
    // The exit code must still show that a check is missing.
    const error = findings.find((check) => check.severity === 'error' && prevents(one, check));
    return error ? { ...one, severity: error.severity } : one;
  });
}

/** A refused check quotes the fault. The node alone proves nothing, because the warning outlasts the fault. */
function prevents(fault: Finding, check: Finding): boolean {
  const isFault = fault.code === 'reporting.failed' || fault.code === 'daemon.core-only';
  return isFault && check.code === 'check.unavailable' && check.text.includes(fault.text);
}
