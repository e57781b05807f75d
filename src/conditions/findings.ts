/** The codes of `picket doctor` that are not conditions: advice, details, and the reasons why there is no status. */
export const FINDINGS = {
  'backup.unsafe-retention': 'No longer reported. `picket check` warns about such a command in cluster.xml.',
  'clock.not-synchronized': 'The clock of a host is not synchronized.',
  'config.unreadable': 'cluster.xml is missing or cannot be read.',
  'daemon.crashed': 'systemd has restarted picketd after an error.',
  'daemon.unreachable': 'picketd is not running on this host, or does not respond.',
  'disk.slow': 'A write to the state directory took more than a second.',
  'drbd.resyncing': 'A DRBD resource is being resynchronized.',
  'fence.untested': 'The fencing of a node has never been tested.',
  'guest.check-failed': 'A guest, or its host, fails a check of `picket doctor GUEST`.',
  'host.probe-missing': 'The program that detects duplicate service addresses is not installed.',
  'link.late': 'Heartbeats arrive too late for the configured deadtime.',
  'service.disabled': 'A service has been disabled for more than a day.',
} as const;
