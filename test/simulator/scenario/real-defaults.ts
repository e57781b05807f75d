/** Leaves the optional mechanisms of some random clusters to the defaults, as in the cluster.xml of a real cluster. */
import type { RandomCluster } from './cluster.ts';
import { hasFeature } from './features.ts';
import { REAL_DEFAULTS } from './plain-settings.ts';

export function withRealDefaults(seed: number, cluster: RandomCluster): RandomCluster {
  if (!hasFeature(seed, 'realDefaults')) return cluster;
  const xml = cluster.xml
    .replace(/<watchdog timeout=.*\/>/, '<watchdog/>')
    .replace('  <clusternodes>', `  ${REAL_DEFAULTS}\n$&`);
  return { ...cluster, xml };
}
