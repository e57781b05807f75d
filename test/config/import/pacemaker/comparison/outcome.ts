/** The events that both cluster managers are given, and what each of them reports. Resources are the IDs of primitives. */

export type Incident =
  /** `switch`: Picket takes over the running resources. `boot`: all nodes start. */
  | { readonly kind: 'switch' | 'boot' }
  | { readonly kind: 'loss' | 'standby'; readonly node: string }
  /** With `disconnection`, the resource is the agent that publishes the node's connectivity. */
  | { readonly kind: 'failure' | 'disconnection'; readonly node: string; readonly resource: string };

export interface Outcome {
  /** The nodes on which the resource finally runs or, if it is promotable, is promoted. */
  nodesOf(resource: string): readonly string[];
  /** How often the resource was started. A live migration is not a start. */
  startsOf(resource: string): number;
}

export function describeIncident(incident: Incident): string {
  if ('resource' in incident) return `${incident.kind} of ${incident.resource} on ${incident.node}`;
  return 'node' in incident ? `${incident.kind} of ${incident.node}` : incident.kind;
}
