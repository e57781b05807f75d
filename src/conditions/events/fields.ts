/** Fields that events carry beside their name, time and message, with their meaning for docs/events.md. */

/** Fields of the event itself: whom it is about. */
export const ABOUT = {
  node: 'the node that it is about',
  service: 'the service that it is about',
  failover: 'one id for all that follows from the loss of one node',
} as const;

/** Fields of its `data`. */
export const DATA = {
  action: 'what the fence agent is told: `off`, `on` or `reboot`',
  agent: 'the fence agent',
  agentMs: 'ms that the successful attempt took',
  coordinator: 'the node that decides in this view',
  deafFor: 'ms for which the node has not heard this one',
  device: 'the fence device',
  digest: 'SHA-256 of that `cluster.xml`',
  epoch: 'number of the view',
  evidence: 'what proves that the node is off',
  from: 'the member that fences in place of the coordinator',
  handler: 'the handler that DRBD has called',
  identity: 'what the watchdog calls itself',
  link: 'name of the link',
  members: 'the nodes of this view',
  method: 'the fence method; `self` for the watchdog, `operator` for a confirmation by hand',
  ms: 'how long it took; 0 when it begins',
  partial: 'what of the service is down, and why',
  paths: 'for each member and device: whether it would work, and why not',
  policy: '`no_quorum_policy`',
  reading: 'what its fence devices say of its power',
  reason: 'why it failed',
  resource: 'the resource; for `drbd.` its name in DRBD',
  retryAt: 'when all methods are tried again; null when the next one follows at once',
  rgmanager: 'the numbered line that rgmanager has logged for this',
  round: '1 for the first pass through all methods',
  services: 'the services that it befalls',
  shotMs: 'ms of these for the commands that switch power',
  silentFor: 'ms since the node was heard',
  timeout: 'ms after which the watchdog resets the node',
  until: 'when that is',
  version: '`config_version`',
  who: 'who has decided it',
  why: 'what Picket knows of the peer',
} as const;

export type AboutField = keyof typeof ABOUT;
export type DataField = keyof typeof DATA;
