/** Evaluates the tests of the TCP ports between the members, and names the UDP port of an unreachable witness. */
import type { PortReport } from '#src/api/types/doctor.ts';
import type { PortTest } from '#src/api/types/shared-status.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { isBlocked } from '#src/base/ports.ts';
import { cannotConnect, listRules, MIGRATION_PORTS } from '#src/conditions/blocked-ports.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { type Finding, finding, type Symptom } from '#src/conditions/findings.ts';
import { openingSteps } from '#src/conditions/firewall.ts';
import { listed } from '#src/conditions/format.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import { statesOf } from '#src/views/derived/states.ts';
import { conditionsOf } from '../conditions.ts';
import { asStep, type HealthyArea } from './finding.ts';

export const NOT_REPLICATED = 'DRBD does not replicate, so its services cannot move or fail over';
const RANGE = MIGRATION_PORTS.join('-');

export function portFindings({ tests }: PortReport): readonly Finding[] {
  const failed = tests.filter(({ result }) => result !== 'open' && result !== 'untested');
  const groups = Map.groupBy(failed, (test) => `${test.from} ${test.to} ${portOf(test)}`);
  return [...groups.values()].flatMap(([first, ...others]) =>
    first === undefined
      ? []
      : [findingOf(first, [first, ...others.filter(({ port }) => port === first.port)])],
  );
}

/**
 * The daemon raises a condition for every blocked port of DRBD or the lock manager. It tests the other ports itself, so
 * one without a condition is not in use, as with another migration range.
 */
export function explainedPorts(report: PortReport, all: readonly StatusDocument[]): readonly Finding[] {
  const shown = all.flatMap((status) => [...conditionsOf(status), ...statesOf(status)]);
  const isCause = ({ purpose, from }: PortTest): boolean =>
    purpose === 'drbd' ||
    purpose === 'dlm' ||
    shown.some((one) => {
      if (purpose === 'sessions') return hasCode(one, 'link.tcp-blocked');
      return hasCode(one, 'migration.unreachable') && one.node === from;
    });
  const idle = portFindings({ ...report, tests: report.tests.filter((test) => !isCause(test)) });
  return [
    ...portFindings({ ...report, tests: report.tests.filter(isCause) }),
    ...idle.map((one): Finding => ({ ...one, severity: 'warning' })),
  ];
}

function findingOf(first: PortTest, all: readonly PortTest[]): Finding {
  const { from, to, port, purpose, firewall, address } = first;
  const sources = purpose === 'sessions' ? ['any'] : [...new Set(all.map(({ source }) => source))];
  const opening = sources.flatMap((source) =>
    openingSteps({ node: to, port: portOf(first), protocol: 'tcp', source, firewall }),
  );
  const code = purpose === 'sessions' ? 'link.tcp-blocked' : 'link.port-blocked';
  const symptom = all.every((test) => test.address === address) ? portSymptom(first) : undefined;
  const found = finding(code, to, '', opening.length > 0 ? opening : [listRules(to)], { symptom });
  if (first.result === 'unconnected') {
    const text = `${userOf(first)} is waiting for a connection on both nodes, so a firewall may block ${port}/tcp from ${from} to ${to} (${address})`;
    return { ...found, severity: 'warning', text };
  }
  const results = new Map(all.map((test) => [test.address, test.result]));
  const attempts = [...results].flatMap(([ip, result]) =>
    isBlocked(result) ? [{ address: ip, result }] : [],
  );
  const blocked = { from, to, port, attempts };
  if (purpose === 'sessions') {
    const { summary = '' } = condition('link.tcp-blocked', { ...blocked, firewall });
    return { ...found, text: summary };
  }
  // libvirt uses the lowest free port, so a firewall that allows only the start of the range rarely matters.
  const severity = port === MIGRATION_PORTS[1] ? 'warning' : found.severity;
  const range = purpose === 'migration-data' ? ` (ports ${RANGE})` : '';
  return { ...found, severity, text: `${cannotConnect(blocked)}, which ${userOf(first)} needs${range}` };
}

function portSymptom(test: PortTest): Symptom {
  const { purpose, address, from, to } = test;
  const user = purpose === 'sessions' ? 'picketd' : userOf(test);
  const effect = purpose === 'drbd' ? NOT_REPLICATED : `${user} cannot use this link`;
  return { kind: 'port', address, ends: [from, to], effect };
}

function portOf({ purpose, port }: PortTest): string {
  return purpose === 'migration-data' ? RANGE : String(port);
}

function userOf({ purpose, resource }: PortTest): string {
  return purpose === 'drbd' ? `DRBD ${resource}` : purpose === 'dlm' ? 'the lock manager' : 'live migration';
}

export function healthyPorts({ tests, silent = [] }: PortReport): readonly HealthyArea[] {
  const ports = [...Map.groupBy(tests, portOf)];
  const open = ports.filter(([, all]) => all.every(({ result }) => result === 'open'));
  const untested = ports.filter(([, all]) => all.some(({ result }) => result === 'untested'));
  const names = (found: typeof ports): string => listed(found.map(([port]) => `${port}/tcp`));
  const parts = [
    open.length > 0 && `${names(open)} ${open.length === 1 ? 'is' : 'are'} open between the nodes`,
    untested.length > 0 && `${names(untested)} could not be tested`,
    silent.length > 0 && `the TCP ports of ${listed(silent)} were not tested (no response)`,
  ].filter((part) => part !== false);
  return parts.length === 0 ? [] : [{ area: 'links', text: parts.join('; ') }];
}

/** Every node polls the witness continuously, so its status is the result of the test. */
export function witnessFindings({ node, witness }: StatusDocument): readonly Finding[] {
  if (witness === undefined) return [];
  const { address, port } = witness;
  const text = `the witness (${address}) does not respond on ${port}/udp, so it cannot vote. Check that picket-witness is running and that the firewalls allow this port`;
  const steps = [asStep(['ss', '-lunp', `sport = :${port}`], address)];
  const symptom = { kind: 'unreachable', from: node, effect: `${node} cannot reach the witness` } as const;
  return [finding('witness.unreachable', node, text, steps, { symptom })];
}
