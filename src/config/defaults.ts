/** Defaults of cluster.xml. Used by the readers and by code that builds services without a file. */
import type { ClusterConfig, ResourceConfig, ServiceConfig } from './model.ts';

export const DEFAULT_KEEPALIVE = 500;
export const DEFAULT_DEADTIME = 10_000;
/** A fence by watchdog takes three timeouts, so it needs a short one. The lease lets the daemon stall for longer. */
export const DEFAULT_WATCHDOG = { timeout: 5_000, lease: 8_000 } as const;

/** A file that tolerates a longer silence than the default gets these instead, and no fast failover. */
export const SLOW_KEEPALIVE = 1_000;
export const SLOW_WATCHDOG = { timeout: 10_000 } as const;

/** Default of `fence_loop_limit`. */
export const FENCE_LOOP_LIMIT = 3;

export const RM_DEFAULTS: Pick<ClusterConfig, 'health' | 'statusPollInterval' | 'maxParallel'> = {
  health: [],
  statusPollInterval: 10_000,
  maxParallel: 8,
};

export const SERVICE_DEFAULTS: Omit<ServiceConfig, 'id' | 'kind' | 'name' | 'resources'> = {
  domain: undefined,
  nodes: undefined,
  autostart: true,
  recovery: 'restart',
  onStopFailure: undefined,
  maxRestarts: 0,
  restartExpireTime: 0,
  priority: 0,
  autoFailback: 'off',
  failbackDelay: 60_000,
  exclusive: 0,
  depend: [],
  dependMode: 'hard',
  only: undefined,
  instanceOf: undefined,
  keepApart: undefined,
  yieldsTo: undefined,
  keepTogether: undefined,
  needs: [],
  weight: 1,
};

export const RESOURCE_DEFAULTS: Omit<ResourceConfig, 'type' | 'name' | 'id'> = {
  attributes: {},
  actions: [],
  independent: 'no',
  maxRestarts: 0,
  restartExpireTime: 0,
  maxFailures: 0,
  failureExpireTime: 0,
  children: [],
};
