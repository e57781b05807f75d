/** Determines the bandwidth that migrations off this node get, so that every member can estimate their duration. */
import { budgetOf, migrationBudget } from '#src/agents/vm/bandwidth.ts';
import { driverOf } from '#src/agents/vm/driver.ts';
import { routesTo } from '#src/agents/vm/migrate-command.ts';
import { migrationSettings } from '#src/agents/vm/settings.ts';
import type { LinkSpeedPorts } from '#src/base/link-speed.ts';
import type { MigrationTarget } from '#src/config/agent.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { QEMU_URI } from '#src/libvirt/host-uri.ts';

/** The link that an estimate assumes if the speed is unknown. */
export const ASSUMED_LINK = { megabits: 1_000, budget: budgetOf(1_000) };

/**
 * Returns the MiB/s on the slowest route that a guest would try first, or undefined if a speed is unknown. Reading a
 * speed starts a process, so the result is kept until the routes or the `view` change.
 */
export type LinkBudget = (
  guests: readonly ResourceConfig[],
  targets: readonly MigrationTarget[],
  view: string,
) => Promise<number | undefined>;

export function createLinkBudget(ports: LinkSpeedPorts): LinkBudget {
  let last: { readonly key: string; readonly budget: Promise<number | undefined> } | undefined;

  async function slowest(hosts: readonly string[]): Promise<number | undefined> {
    const budgets = await Promise.all(hosts.map((host) => migrationBudget(ports, host)));
    const known = budgets.filter((budget) => budget !== undefined);
    return known.length === 0 || known.length < hosts.length ? undefined : Math.min(...known);
  }

  return (guests, targets, view) => {
    const hosts = [...new Set(guests.flatMap((guest) => targets.flatMap((target) => hostOf(guest, target))))];
    const key = `${view} ${hosts.join()}`;
    if (last?.key !== key) last = { key, budget: slowest(hosts) };
    return last.budget;
  };
}

/** The driver affects only the scheme of the URI. */
function hostOf({ attributes }: ResourceConfig, target: MigrationTarget): string | readonly [] {
  const driver = driverOf(QEMU_URI);
  const [route] = routesTo(target, migrationSettings(attributes, driver), driver);
  return (route && URL.parse(route.data ?? route.uri)?.hostname.replace(/^\[(.*)]$/, '$1')) || [];
}
