/** Confirms a BMC's certificate, and tests which of its protocols accept the login. */

import type { Candidate } from '#src/admin/setup/detect-bmc.ts';
import { type AgentSettings, type BmcAnswers, bmcAttributes } from '#src/admin/setup/node-fencing.ts';
import type { Probe } from '#src/admin/setup/probe.ts';
import { protocolOf, REDFISH } from '#src/admin/setup/protocols.ts';
import { type Asker, agrees } from '#src/apps/cli/shared/ask.ts';

type Report = (text: string) => void;

/**
 * Returns the candidates whose certificate is accepted. Without a dialog, a certificate is trusted on first use.
 * `confirmed` collects the accepted fingerprints, so that a retry does not ask again.
 */
export async function trusted(
  candidates: readonly Candidate[],
  asker: Asker | undefined,
  report: Report,
  confirmed = new Set<string>(),
): Promise<readonly AgentSettings[]> {
  const accepted: AgentSettings[] = [];
  for (const { unconfirmed, ...method } of candidates) {
    if (unconfirmed !== undefined && !confirmed.has(unconfirmed)) {
      const how = asker === undefined ? ' (trusted on first use)' : '';
      report(`  SHA-256 fingerprint of its certificate${how}: ${unconfirmed}`);
      if (asker !== undefined && !(await agrees(asker, '  Trust this certificate', true))) continue;
      confirmed.add(unconfirmed);
    }
    accepted.push(method);
  }
  return accepted;
}

/** Returns the methods that work. Each is tried only once, because BMCs lock an account after a few failed logins. */
export async function workingMethods(
  node: string,
  bmc: BmcAnswers,
  probe: Probe,
  report: Report,
): Promise<readonly AgentSettings[]> {
  const working: AgentSettings[] = [];
  let isRejected = false;
  const devices = bmc.methods.map((method) => ({
    agent: method.agent,
    attributes: bmcAttributes(bmc, method, { password: bmc.password }),
  }));
  const results = devices.length === 0 ? [] : await probe.test(node, devices);
  for (const [index, method] of bmc.methods.entries()) {
    const { agent, attributes } = method;
    const protocol = protocolOf(agent);
    const result = results[index];
    if (result === undefined) continue;
    const name = protocol?.agent === agent ? protocol.name : agent;
    if (result.ok) {
      report(`  ${name} works. The power state of ${node} is ${result.power ?? 'unknown'}.`);
      working.push(method);
      continue;
    }
    isRejected ||= result.isLoginRejected;
    report(`  ${name} does not work: ${result.why}`);
    if (protocol === REDFISH && agent !== REDFISH.agent && attributes['ssl_insecure'] === undefined)
      report(
        `  ${agent} rejects a factory certificate. Use --bmc-agent ${REDFISH.agent}, which pins the certificate, or --bmc-option ssl_insecure=1.`,
      );
  }
  if (isRejected && working.length === 0)
    report('  Verify the credentials before you retry, because further failed logins may lock the account.');
  return working;
}
