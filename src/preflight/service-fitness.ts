/** Selects the host checks and the findings that matter to the failover readiness. */
import { type Advice, advise } from '#src/conditions/advise.ts';
import type { AskPorts } from './ask-host.ts';
import { evaluate, HOST_CHECKS, preventsStart } from './evaluate.ts';
import type { Requirement } from './requirements.ts';

export interface Unmet {
  readonly service: string;
  /** The code of the check. */
  readonly check: string;
  readonly cause: string;
  readonly fix: Advice;
}

export interface RequirementsResult {
  readonly unmet: readonly Unmet[];
  /** A program timed out, so further requirements may be unmet. */
  readonly timedOut: boolean;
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
  const unmet = found.filter(preventsStart).map(({ wanted, check, message, fix, hint = '', steps = [] }) => ({
    service: wanted.service ?? '',
    check: check.code,
    cause: message,
    fix: fix ?? advise`${steps.length > 0 ? 'run on this host: ' : ''}${{ text: hint, steps }}`,
  }));
  return { unmet, timedOut: found.some(({ timedOut }) => timedOut) };
}
