/** Detects the protocols of a BMC without credentials, and derives the fence methods that are worth a login. */

import { CliError } from '#src/base/cli-error.ts';
import { oneLine } from '#src/base/safe-text.ts';
import type { SetupHost } from './hosts.ts';
import type { AgentSettings, Attributes } from './node-fencing.ts';
import { type Detected, type Probe, remoteProbe } from './probe.ts';
import { IPMI, PROTOCOLS, protocolOf, REDFISH } from './protocols.ts';

export interface GivenBmc {
  readonly host: SetupHost;
  /** Undefined if the protocols must be detected. */
  readonly agent: string | undefined;
  readonly ip: string | undefined;
  readonly user: string | undefined;
  readonly password: string | undefined;
  /** The attributes from `--bmc-option`, by agent. */
  readonly attributes: ReadonlyMap<string, Attributes>;
}

export interface Candidate extends AgentSettings {
  /** A fingerprint that the BMC presented and the user has not specified. */
  readonly unconfirmed: string | undefined;
}

export interface Detection {
  /** The probe that reached the BMC. */
  readonly probe: Probe;
  /** The methods to test, in order. Empty if no suitable protocol responded. */
  readonly candidates: readonly Candidate[];
  /** The method to write if the BMC cannot be tested. Undefined if that would require its certificate. */
  readonly untested: AgentSettings | undefined;
  /** An agent for a protocol that responded, if the protocol of the specified agent did not. */
  readonly instead?: string | undefined;
  /** Whether any protocol responded. */
  readonly responds: boolean;
  /** The findings, for the user. */
  readonly lines: readonly string[];
}

/** Throws CliError if the BMC's certificate differs from a specified fingerprint. */
export async function detectBmc(
  given: GivenBmc,
  ip: string,
  hosts: readonly SetupHost[],
  local: Probe,
): Promise<Detection> {
  const { host, agent: chosen } = given;
  const attributesOf = (agent: string): Attributes => given.attributes.get(agent) ?? {};
  const fallback = { agent: chosen ?? IPMI.agent, attributes: attributesOf(chosen ?? IPMI.agent) };
  const wanted = chosen === undefined ? undefined : protocolOf(chosen);
  if (chosen !== undefined && wanted === undefined)
    return { probe: local, candidates: [], untested: fallback, responds: false, lines: [] };
  const agentFor = (builtIn: string): string =>
    chosen !== undefined && wanted?.agent === builtIn ? chosen : builtIn;
  const targets = PROTOCOLS.map(({ agent }) => {
    const port = attributesOf(agentFor(agent))['ipport'];
    return { agent, ip, ...(port !== undefined && { port: Number(port) }) };
  });
  let probe = local;
  let found: readonly Detected[] = [];
  for (probe of [...peerProbes(host, hosts), local]) {
    found = await probe.detect(targets);
    if (found.length > 0) break;
  }
  const label = `${host.name}'s BMC (${ip})`;
  const candidates = found
    .filter(({ agent }) => wanted === undefined || wanted.agent === agent)
    .map((one) => candidate(label, one, agentFor(one.agent), attributesOf(agentFor(one.agent))));
  const instead = candidates.length === 0 ? found[0]?.agent : undefined;
  const lines = [
    ...found.map(
      ({ agent, description }) =>
        `${label} responds to ${protocolOf(agent)?.name}${description === '' ? '' : `: ${oneLine(description)}`}`,
    ),
    ...(found.length > 0
      ? []
      : [
          `${label} responds to neither IPMI nor Redfish. Check the address and the cable, and enable IPMI over LAN or Redfish (see docs/bmcs.md).`,
        ]),
    ...(instead !== undefined
      ? [
          `${chosen} uses ${wanted?.name}, to which the BMC does not respond. Enable ${wanted?.name}, or use --bmc-agent ${instead}.`,
        ]
      : []),
    ...[...given.attributes]
      .filter(([agent]) => candidates.length > 0 && !candidates.some((one) => one.agent === agent))
      .flatMap(([agent, attributes]) =>
        Object.keys(attributes)
          .filter((name) => !candidates.some((one) => name in one.attributes))
          .map(
            (name) => `${name} is not used, because the BMC does not respond to ${protocolOf(agent)?.name}.`,
          ),
      ),
  ];
  const needsCertificate = fallback.agent === REDFISH.agent && !hasTrust(fallback.attributes);
  return {
    probe,
    candidates,
    untested: needsCertificate ? undefined : fallback,
    instead,
    responds: found.length > 0,
    lines,
  };
}

/** A BMC that shares its host's network port is unreachable from that host, and only the peers fence through it. */
function peerProbes({ reach }: SetupHost, hosts: readonly SetupHost[]): readonly Probe[] {
  const peer = hosts.find(
    (one) => one.reach !== undefined && one.shell && one.inventory?.picket !== 'missing',
  );
  return reach === undefined && peer?.shell !== undefined ? [remoteProbe(peer.name, peer.shell)] : [];
}

function candidate(label: string, detected: Detected, agent: string, given: Attributes): Candidate {
  // An external agent does not support the attributes of the built-in one.
  const { ssl_fingerprint: presented, ...others } = agent === detected.agent ? detected.attributes : {};
  const attributes = { ...others, ...given };
  const expected = given['ssl_fingerprint'];
  if (presented === undefined || (expected === undefined && hasTrust(given)))
    return { agent, attributes, unconfirmed: undefined };
  if (expected !== undefined && hexDigits(expected) !== hexDigits(presented))
    throw new CliError(
      `the certificate of ${label} has the SHA-256 fingerprint ${presented}, not ${expected}. The password was not sent. Verify the address and the certificate`,
    );
  const unconfirmed = expected === undefined ? presented : undefined;
  return { agent, attributes: { ...attributes, ssl_fingerprint: presented }, unconfirmed };
}

/** Whether the user has specified how the certificate is verified. */
function hasTrust({ ssl_fingerprint, ssl_ca_file, ssl_insecure = '' }: Attributes): boolean {
  return (ssl_fingerprint ?? ssl_ca_file) !== undefined || /^(1|yes|on|true)$/i.test(ssl_insecure);
}

function hexDigits(fingerprint: string): string {
  return fingerprint.replace(/^.*=|^sha-?256:|[\s:]/gi, '').toUpperCase();
}
