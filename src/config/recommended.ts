/** The settings for fast failover that `picket init` and the Pacemaker import write, and that `picket doctor` suggests for older files. */
import type { Millis } from '#src/host/ports.ts';

export const RECOMMENDED: { readonly keepalive: Millis; readonly bmcWatchdogTimeout: Millis } = {
  keepalive: 500,
  // systemd restarts a hung daemon after 30 s, which keeps the services running. The reset is the last resort.
  bmcWatchdogTimeout: 60_000,
};
