/** The BMC protocols that setup detects, in the order in which their fence methods are tried. */
import { compatibleDriver } from '#src/fencing/drivers/select.ts';

export interface Protocol {
  /** The prefix in `--bmc-option`, and the name of the fence method if it is the node's second one. */
  readonly key: string;
  readonly name: string;
  /** The built-in agent. */
  readonly agent: string;
}

/** IPMI comes first, because it is faster and some BMCs require a license for Redfish. */
export const IPMI: Protocol = { key: 'ipmi', name: 'IPMI', agent: 'fence_ipmi' };
export const REDFISH: Protocol = { key: 'redfish', name: 'Redfish', agent: 'fence_redfish_builtin' };
export const PROTOCOLS: readonly Protocol[] = [IPMI, REDFISH];

/** Returns the protocol that a built-in or external agent uses, if it is known. */
export function protocolOf(agent: string): Protocol | undefined {
  return PROTOCOLS.find((protocol) => protocol.agent === compatibleDriver(agent)?.agent);
}
