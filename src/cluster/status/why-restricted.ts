/** What operators have said that keeps Picket from acting on a service, and what ends it. Pure. */

import {
  byWhom,
  type DirectiveRecord,
  directive,
  isToReboot,
  LOCK,
  MAINTENANCE,
} from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import type { Ledger } from '#src/membership/types.ts';
import { needsEnable } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export interface Restriction {
  readonly why: string;
  readonly end: Advice;
}

/** `starts`: whether a start or a move is to follow, which a lock forbids. */
export function restrictions(
  id: string,
  { frozen, frozenBy }: ServiceEntry,
  ledger: Ledger,
  starts: boolean,
): readonly Restriction[] {
  const found: Restriction[] = [];
  const maintenance = directive(ledger, MAINTENANCE);
  if (maintenance !== undefined) {
    const why = `the cluster is in maintenance${byWhom(maintenance)}: all services are left alone`;
    found.push({ why, end: advise`to end the maintenance: ${picket('maintenance', 'off')}` });
  }
  if (frozen) {
    const why = `${operator(frozenBy)} froze it: Picket leaves it alone, and does not see whether it still runs`;
    found.push({ why, end: advise`to have Picket care for it again: ${picket('thaw', id)}` });
  }
  const lock = starts ? directive(ledger, LOCK) : undefined;
  if (lock !== undefined) {
    const why = `the cluster is locked${byWhom(lock)}: nothing new is started`;
    found.push({ why, end: advise`to end the lock: ${picket('unlock')}` });
  }
  return found;
}

/** How a node in standby takes services again. One that is to reboot does so by itself, and `online` calls that off. */
export function backFromStandby(name: string, standby: DirectiveRecord): Advice {
  const online = picket('online', name);
  return isToReboot(standby)
    ? advise`${name} takes services again when it has rebooted; to call the reboot off: ${online}`
    : advise`to have ${name} take services again: ${online}`;
}

/** What has to run before the service can start. */
export function below({ depend }: ServiceConfig, ledger: Ledger): readonly Advice[] {
  return depend.flatMap((other): readonly Advice[] => {
    const its = serviceEntry(ledger, other);
    if (its === undefined || its.state === 'started') return [];
    return needsEnable(its)
      ? [advise`it depends on ${other}: ${picket('enable', other)}`]
      : [advise`it depends on ${other}, which does not run: ${picket('why', other)}`];
  });
}

export function operator(said: { readonly who: string } | undefined): string {
  return said === undefined || said.who === '' ? 'an operator' : said.who;
}
