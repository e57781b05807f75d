/** Builds the result of a node's fence test, path by path, from the members' findings. */

import type { FencePath, FenceTestResult } from '#src/api/types/commands.ts';
import type { DeviceTest } from '#src/fencing/agents/calls.ts';
import { belongsTo, type KnownIdentity } from '#src/fencing/drivers/identity.ts';

/** The tests that a node ran, or why it ran none. */
export interface TestsFrom {
  readonly from: string;
  readonly tests: readonly DeviceTest[] | string;
}

export interface TestFindings {
  readonly node: string;
  /** Whether the node is a member, which implies that it is powered on. */
  readonly up: boolean;
  readonly from: readonly TestsFrom[];
  readonly known: readonly KnownIdentity[];
}

/** SUCCESS only if every device works from every node. */
export function fenceTestResult({ node, up, from, known }: TestFindings): FenceTestResult {
  const paths = from.flatMap((one): readonly FencePath[] => {
    if (typeof one.tests === 'string') return [notTested(one.from, one.tests)];
    return one.tests.map((test) => pathOf(test, one.from, { node, up, known }));
  });
  const bad = paths.filter(({ ok }) => !ok).length;
  if (paths.length === 0)
    return { code: 'FAIL', message: `there is no other node that could fence ${node}`, owner: null, paths };
  const message =
    bad === 0
      ? `${node} can be fenced: every device works from every node`
      : `${bad} of ${paths.length} paths to fence ${node} failed the test`;
  return { code: bad === 0 ? 'SUCCESS' : 'FAIL', message, owner: null, paths };
}

function notTested(from: string, why: string): FencePath {
  const unseen = { right: 'unseen', belongs: 'unseen', ms: null } as const;
  return { device: '', method: '', from, ok: false, result: `not tested: ${why}`, ...unseen };
}

function pathOf(
  { device, method, ok, why, power, ms, right, privilege, identity }: DeviceTest,
  from: string,
  { node, up, known }: Omit<TestFindings, 'from'>,
): FencePath {
  const about = { device, method, from, ms };
  if (!ok) return { ...about, ok: false, result: why, right: 'unseen', belongs: 'unseen' };
  if (up && power === 'off') {
    const result = `reports off, but ${node} is up: this device does not control the power of ${node}`;
    return { ...about, ok: false, result, right, belongs: 'no' };
  }
  const belonging = belongsTo(node, identity, known);
  const { kind, words } = belonging;
  const parts = [power === undefined ? 'responds' : `reports ${power}`, describePrivilege(right, privilege)];
  parts.push(
    kind === 'yes'
      ? `belongs to ${node} (${words})`
      : kind === 'no'
        ? `does NOT belong to ${node}: ${words}`
        : `cannot verify that it belongs to ${node} (${words})`,
  );
  return { ...about, ok: right !== 'no' && kind !== 'no', result: parts.join('; '), right, belongs: kind };
}

function describePrivilege(right: FencePath['right'], privilege: string | undefined): string {
  switch (right) {
    case 'yes':
      return `power control allowed (${privilege})`;
    case 'no':
      return `power control NOT allowed: the user has ${privilege} privilege, but OPERATOR is required`;
    case 'unseen':
      return 'cannot verify that power control is allowed';
  }
}
