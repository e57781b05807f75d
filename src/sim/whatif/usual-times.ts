/** Assumed durations for each resource type. `--start-time` and `--boot-time` override them. */
import type { Millis } from '#src/base/ports.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';

/** The start time by resource type. A stop takes half as long. */
const STARTS: Readonly<Record<string, Millis>> = {
  ip: 1_000,
  fs: 1_000,
  btrfs: 1_000,
  'bind-mount': 500,
  netfs: 1_000,
  lvm: 1_000,
  clvm: 1_000,
  drbd: 1_000,
  clusterfs: 3_000,
  gfs2: 3_000,
  nfsserver: 3_000,
  nfsexport: 500,
  nfsclient: 500,
  process: 1_000,
  systemd: 2_000,
  vm: 2_000,
  mysql: 10_000,
  'postgres-8': 10_000,
  openldap: 5_000,
  oracledb: 60_000,
  orainstance: 60_000,
  oralistener: 5_000,
  SAPInstance: 60_000,
  SAPDatabase: 60_000,
};
const OTHER_START: Millis = 3_000;

/** The time from power-on until picketd starts, including the server's memory test. */
export const USUAL_BOOT: Millis = 180_000;
/** The duration of a live migration. */
export const USUAL_MIGRATION: Millis = 15_000;

/** User-supplied start times by service ID. */
export type StartTimes = ReadonlyMap<string, Millis>;

export interface UsualTimes {
  start(service: string, type: string): Millis;
  stop(type: string): Millis;
}

export function usualTimes(services: readonly ServiceConfig[], given: StartTimes): UsualTimes {
  // DRBD takes its own time, so a given time is divided among the other resources.
  const parts = new Map(
    services.map((service) => [service.id, startOrder(service).filter(({ type }) => type !== 'drbd').length]),
  );
  const usual = (type: string): Millis => STARTS[type] ?? OTHER_START;
  return {
    start(service, type) {
      const whole = given.get(service);
      return whole === undefined || type === 'drbd' ? usual(type) : whole / (parts.get(service) ?? 1);
    },
    stop: (type) => usual(type) / 2,
  };
}
