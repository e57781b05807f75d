/** Describes the fencing of a new configuration, as text and for `--json`. */
import { isSecretName } from '#src/base/secrets/secret-parts.ts';
import { assessPowerLoss, describePowerLoss } from '#src/config/fencing/power-loss.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { maskSecrets } from '#src/config/secrets/secrets.ts';

/** Reports whether the services of the given nodes fail over after a pulled power cord. */
export function powerLossLines(config: ClusterConfig, nodes: readonly string[]): readonly string[] {
  const results = assessPowerLoss(config).filter(({ node }) => nodes.includes(node));
  const { witness } = config.quorum;
  const command = `picket witness add ${witness?.host ?? 'HOST'}`;
  const remedy =
    config.nodes.length === 2 || witness !== undefined
      ? `For an automatic failover, set up ${witness === undefined ? 'a witness' : 'self-fencing'} (${command}) or a switched PDU (--pdu).`
      : 'For an automatic failover, use a switched PDU (--pdu) or a watchdog (--watchdog-fallback). To add one later, see docs/power-loss.md.';
  return [
    ...describePowerLoss(results).map(({ text }) => `${text}.`),
    ...(results.some(({ survives }) => survives === 'no') ? [remedy] : []),
  ];
}

export function fencingSummary(config: ClusterConfig, notes: readonly string[]): object {
  const devices = config.nodes.flatMap(({ name: node, fence }) =>
    fence.flatMap(({ name: method, devices: all }) =>
      all.map(({ name, agent, attributes }) => ({
        node,
        method,
        device: name,
        agent,
        fingerprint: attributes['ssl_fingerprint'],
      })),
    ),
  );
  return { devices, powerLoss: assessPowerLoss(config), notes };
}

/** cluster.xml contains a secret if its agent cannot read it from a script, as with an SNMP community. */
export function withoutSecrets(xml: string): string {
  return maskSecrets(xml, isSecretName);
}
