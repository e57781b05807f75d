/** The settings that `picket init` and the importers write, and that `picket doctor` suggests for older files. */
import type { Millis } from '#src/host/ports.ts';

/** `deadtime` is the default. An imported cluster with a longer one keeps its own timing. */
export const RECOMMENDED: { readonly keepalive: Millis; readonly deadtime: Millis } = {
  keepalive: 500,
  deadtime: 10_000,
};

/** The attributes of a new cluster.xml, by element. */
export const RECOMMENDED_ATTRIBUTES = {
  heartbeat: { fast_failover: 'yes', keepalive: `${RECOMMENDED.keepalive}ms` },
  /** Only for two nodes. */
  witness: { optional: 'yes' },
  /** A fence by watchdog takes three timeouts, so it needs a short one. The lease lets the daemon stall for longer. */
  watchdog: { timeout: '5s', lease: '8s' },
  /** Without `read_as`, a later `priority` or `depend` would cause a warning about its meaning in rgmanager. */
  rm: { overcommit: '1.0', on_network_loss: 'migrate', trial_interval: '6h', read_as: 'picket' },
} as const;

/**
 * These belong in `<rm>` too. The importers omit them, because an existing switch may allow no further MAC address, and
 * existing DRBD resources may lack a `verify-alg`.
 */
export const RECOMMENDED_FOR_INIT = { network_probes: 'yes', verify_interval: '720h' } as const;
