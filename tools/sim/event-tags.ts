/**
 * Stable names for the causes and values that an event states only in its message. Scenario logs contain these tags
 * instead of the message, so rewording a message changes at most a pattern here, and no scenario.
 */

/** Tag -> pattern. The groups of a pattern become the tag's value. */
type Tags = Readonly<Record<string, RegExp>>;

const PROOFS: Tags = {
  'read-off': /read off twice on (\w+)(?: and (\w+))?/,
  'already-off': /already off/,
  'confirmed-down': /confirmed down/,
  'self-fenced': /acknowledged its heartbeats for ([\d.]+) s/,
  'left-and-expired': /watchdog has expired/,
  'fenced-by': /fenced by (\w+)/,
};

const DEVICE_FAULTS: Tags = {
  unreachable: /Connection timed out/,
  'agent-timeout': /timed out after/,
  'no-agent': /no such program/,
  'login-failed': /Unable to connect\/login/,
  unreadable: /status cannot be read/,
  'still-reads': /still reads (on|off)/,
  'false-off': /is alive/,
  'answers-ping': /responds to ping/,
  'sends-heartbeats': /(?:sent|sending) heartbeats/,
  distrusted: /not trusted/,
  'maybe-restarted': /failed since it last reported on/,
};

const RESOURCE_FAULTS: Tags = {
  'not-running': /not running/,
  'timed-out': /timed-out/,
  withdrawn: /withdrawn/,
  'disk-in-use': /is in use by/,
  'held-open': /held open/,
  'post-copy': /still needs memory/,
  'tried-twice': /tried twice/,
  diskless: /no local disk/,
};

const OPERATOR: Tags = { operator: /an operator|operator: / };

/** The key is the name of an event, or the part of the name before the dot. */
export const EVENT_TAGS: Readonly<Record<string, Tags>> = {
  backup: { 'node-lost': /stopped responding/, 'no-result': /without a recorded result/ },
  'cluster.reboot': { complete: /complete/ },
  'config.in-force': { 'own-files': /own files/ },
  drbd: PROOFS,
  'drbd.data-chosen': {
    'last-used': /last used on (\w+)(?: and (\w+))?/,
    'written-alone': /written alone on (\w+)(?: and (\w+))?/,
    'loss-since-down': /went down would be lost/,
  },
  'drbd.frozen': {
    'not-fenced': /not fenced yet/,
    'powered-on-since': /powered on since/,
    'watchdog-failed': /watchdog has failed/,
    'no-view': /not joined a view/,
  },
  'fence.called-off': { rebooted: /after a reboot/ },
  'fence.delay-kept': { 'slow-reading': /BMC took/, 'no-timer': /no timer/, 'watchdog-fed': /was fed/ },
  'fence.delay-skipped': { 'watchdog-unfed': /not fed/, 'cannot-rejoin': /cannot rejoin/ },
  'fence.device-failed': { device: /fence device (\w+)/, ...DEVICE_FAULTS },
  'fence.device-ok': { device: /fence device (\w+)/ },
  'fence.failed': DEVICE_FAULTS,
  'fence.isolated': { 'grace-s': /([\d.]+) s to reconnect/ },
  'fence.letting-in': { 'no-command-sent': /no command/, unreadable: /can be read/, 'reads-on': /reads on/ },
  'fence.power-on-failed': { ...DEVICE_FAULTS, 'after-fence': /is fenced/ },
  'fence.powered-on': { 'after-fence': /again/ },
  'fence.ran-twice': { services: /kept running ([^;]+)/ },
  'fence.restoring': {
    'service-waits': /service is waiting/,
    'node-waits': /cannot continue/,
    'coordinator-stopped': /coordinator/,
  },
  'fence.shot': { for: /requested by (\w+)/ },
  'fence.started': { by: /(\w+) is fencing/, drill: /drill/, ...OPERATOR },
  'fence.succeeded': PROOFS,
  'fence.waiting': {
    seconds: /waiting ([\d.]+) s/,
    weights: /weight (\d+) vs. (\d+)/,
    'has-priority': /this node has the higher/,
    'not-its-turn': /node's turn/,
    'missed-slot': /missed its slot/,
    'peer-booting': /booting/,
    setting: /(post_\w+_delay)/,
    'command-in-flight': /may have sent/,
    'no-carrier': /carrier/,
    'ping-lost': /no longer reach/,
    'maybe-outdated': /missed changes/,
    'watchdog-unfed': /not fed/,
  },
  health: { check: /health check (\w+)/ },
  'link.down': { 'never-up': /heartbeat yet/, 'peer-deaf': /the peer does not/, deaf: /this node does not/ },
  'link.fault': {
    between: /between (\w+) and (\w+)/,
    deaf: /(\w+) receives no heartbeats(?: from (\w+))?/,
    'bind-error': /cannot bind.*: (E[A-Z]+)/,
    'no-carrier': /(\w+): no carrier/,
    mtu: /longer than (\d+)/,
    working: /(\w+) is fine/,
  },
  node: { ...PROOFS, ...OPERATOR, withdrawn: /withdrawn/, 'stop-failed': /on_stop_failure/ },
  'node.lost': {
    silent: /stopped responding/,
    'missing-at-start': /did not join at startup/,
    'drbd-suspended': /DRBD/,
    drill: /drill/,
    'cannot-store': /cannot store/,
    'timed-out': /timed out|respond in time/,
    'outlived-fence': /kept running after/,
    'witness-vote': /witness/,
    'no-session': /no session/,
    'daemon-exited': /picketd exited/,
    'watchdog-failed': /watchdog has failed/,
    'one-way': /one direction/,
  },
  'node.online': { rebooted: /has rebooted/, canceled: /canceled/ },
  'node.reboot-failed': {
    reset: /reset of/,
    stays: /(\S+) stays/,
    frozen: /frozen/,
    'node-lost': /was lost/,
    'same-boot': /did not reboot/,
    'only-copy': /only up-to-date/,
  },
  'node.reboots': { 'by-fence': /being fenced/ },
  'node.standby': { reboot: /will reboot/, reset: /will be reset/ },
  'node.stays-out': { fences: /each other (\w+)/ },
  peer: {
    'new-daemon': /new daemon/,
    'one-way': /one-way/,
    stalled: /stalled/,
    'power-off': /power is off/,
    'watchdog-unfed': /not fed/,
  },
  quorum: {
    votes: /(\d+) of (\d+) votes/,
    'with-witness': /including the witness/,
    'without-witness': /without the witness/,
    'no-view': /no view/,
    lease: /lease/,
    ...RESOURCE_FAULTS,
  },
  resource: { ...RESOURCE_FAULTS, ...OPERATOR },
  'resource.degraded': {
    suspended: /suspended/,
    connection: /(Connecting|StandAlone)/,
    resync: /resync/,
    'peer-diskless': /peer has no disk/,
  },
  service: {
    ...PROOFS,
    ...RESOURCE_FAULTS,
    ...OPERATOR,
    command: /(enable|disable|relocate|restart|stop) requested/,
    'after-command': /operator: (\w+)/,
    initial: /not started yet|autostart/,
    found: /found (running|stopped)/,
    'moved-externally': /outside Picket/,
    'paused-by-migration': /paused \(migrating/,
    'maybe-running': /may be running/,
    duplicate: /running on both/,
    paused: /paused the copy on (\w+)/,
    from: /migrat\w+ from (\w+)/,
    migration: /migration to (\w+) (failed|aborted)/,
    'target-unfit': /cannot take it/,
    'view-changed': /membership changed/,
    standby: /in standby/,
    'after-standby': /after its standby/,
    leaving: /leaving the cluster/,
    shutdown: /shutting down/,
    failback: /failback/,
    'health-check': /health check/,
    dependency: /dependency (\S+) is (\w+)/,
    'together-with': /together with ([^\s)]+)/,
    'splits-group': /keep_together group/,
    'yields-to': /yields to (\S+)/,
    'after-yield': /must yield/,
    'last-resort': /last resort/,
    'outside-domain': /outside failover domain/,
    'start-failed': /failed to start|failed: start/,
    restart: /restarting(?: in place \((\d+) of (\d+))?/,
    'restart-limit': /restart limit/,
    relocate: /relocating/,
    'stays-stopped': /(frozen|maintenance): stays stopped/,
    'other-partition': /other partition/,
  },
  'service.checking': { 'was-started': /started on/ },
  'service.disabled': { on: /stopped on (\w+)/ },
  'service.migrating': { to: /from \w+ to (\w+)/ },
  'service.partial': { without: /without (\S+)/ },
  'service.stopped': { on: /(?:stopped|running) on (\w+)/ },
  'watchdog.armed': { device: /(\/dev\/\S+)/ },
  'watchdog.starving': {
    'lease-expired': /acknowledged this node for/,
    'no-lease-yet': /acknowledged this node yet/,
    'no-quorum': /quorum/,
  },
  'witness.suspended': OPERATOR,
};

export function tagsOf(name: string, message: string): readonly string[] {
  const tags = { ...EVENT_TAGS[name.replace(/\..*/, '')], ...EVENT_TAGS[name] };
  const found = Object.entries(tags).flatMap(([tag, pattern]) =>
    [...message.matchAll(new RegExp(pattern, 'g'))].map(([, ...groups]) => {
      const value = groups.filter((group) => group !== undefined).join(',');
      return value === '' ? tag : `${tag}=${value.replaceAll(' ', '')}`;
    }),
  );
  return [...new Set(found)];
}
