/** Selects the host checks and the findings that matter to the failover readiness. */
import type { Fault } from '#src/conditions/fault.ts';
import type { AskPorts } from './ask-host.ts';
import { evaluate, HOST_CHECKS } from './evaluate.ts';
import type { Requirement } from './requirements.ts';

export interface RequirementsResult {
  /** Each fault has the code of its check, and its service. */
  readonly unmet: readonly Fault[];
  /** The codes of the checks in which a program timed out, so that further requirements may be unmet. */
  readonly unfinished: readonly string[];
}

/** The codes of the expensive checks to run in addition to the cheap ones. */
export type ExtraChecks = 'all' | readonly string[];

/** Finds what prevents the start of each service on this host. Never rejects. */
export async function checkRequirements(
  ports: AskPorts,
  requirements: readonly Requirement[],
  extra: ExtraChecks = [],
): Promise<RequirementsResult> {
  const checks = HOST_CHECKS.filter(
    ({ code, cost, blocks }) => blocks && (cost === 'cheap' || extra === 'all' || extra.includes(code)),
  );
  const certain = requirements.filter(({ mayBeProvided }) => mayBeProvided !== true);
  const found = await evaluate(ports, certain, { checks, suggests: false });
  const unmet = found.flatMap(({ code, severity, stops, service, text, fix = '', steps = [], isCommand }) =>
    stops
      ? { code, severity, stops, service, text, fix: isCommand ? `run on this host: ${fix}` : fix, steps }
      : [],
  );
  return { unmet, unfinished: found.flatMap(({ code, unknown }) => (unknown ? code : [])) };
}
