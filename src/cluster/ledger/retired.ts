/** Services that are still in the ledger but no longer in the configuration, and their placeholders. */
import { SERVICE_DEFAULTS } from '#src/config/defaults.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { servicesById } from '#src/config/services/find.ts';
import type { Ledger } from '#src/membership/types.ts';
import { isServiceKey } from './records.ts';

/**
 * The IDs of services that are in the ledger but not in the configuration. Stopped services are included, because a
 * returning node may have brought back such a record, and it would apply to a new service of the same name.
 */
export function retiredServices(config: ClusterConfig, ledger: Ledger): readonly string[] {
  const known = servicesById(config.services);
  return [...ledger.keys()].filter((key) => !known.has(key) && isServiceKey(key));
}

/** Adds placeholders for services that are being removed. They have no resources and never start automatically. */
export function withRetired(config: ClusterConfig, ledger: Ledger): ClusterConfig {
  const retired = retiredServices(config, ledger);
  if (retired.length === 0) return config;
  return { ...config, services: [...config.services, ...retired.map(placeholder)] };
}

function placeholder(id: string): ServiceConfig {
  const kind = id.startsWith('vm:') ? 'vm' : 'service';
  const name = id.slice(id.indexOf(':') + 1);
  return { ...SERVICE_DEFAULTS, id, kind, name, autostart: false, recovery: 'disable', resources: [] };
}
