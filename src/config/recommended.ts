/** The settings for fast failover that `picket init` and the Pacemaker import write, and that `picket doctor` suggests for older files. */
import type { Millis } from '#src/host/ports.ts';

export const RECOMMENDED: { readonly keepalive: Millis } = { keepalive: 500 };
