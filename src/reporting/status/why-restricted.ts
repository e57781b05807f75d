/** The directives that prevent Picket from acting on a service, and how to lift them. */

import {
  byWhom,
  type DirectiveRecord,
  directive,
  isRebootPending,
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

/** `starts` is whether the service needs to start or move. Only then does a cluster lock affect it. */
export function restrictions(
  id: string,
  { frozen, frozenBy }: ServiceEntry,
  ledger: Ledger,
  starts: boolean,
): readonly Restriction[] {
  const found: Restriction[] = [];
  const maintenance = directive(ledger, MAINTENANCE);
  if (maintenance !== undefined) {
    const why = `the cluster was put in maintenance mode${byWhom(maintenance)}, so all services are unmanaged`;
    found.push({ why, end: advise`to end maintenance mode, run: ${picket('maintenance', 'off')}` });
  }
  if (frozen) {
    const why = `${operator(frozenBy)} froze it, so Picket does not monitor or manage it`;
    found.push({ why, end: advise`to resume management, run: ${picket('thaw', id)}` });
  }
  const lock = starts ? directive(ledger, LOCK) : undefined;
  if (lock !== undefined) {
    const why = `the cluster is locked${byWhom(lock)}, so no services are started`;
    found.push({ why, end: advise`to unlock the cluster, run: ${picket('unlock')}` });
  }
  return found;
}

/** How a standby ends. A standby for a reboot ends automatically, and `picket online` cancels the reboot. */
export function backFromStandby(name: string, standby: DirectiveRecord): Advice {
  const online = picket('online', name);
  return isRebootPending(standby)
    ? advise`${name} accepts services again after it has rebooted. To cancel the reboot, run: ${online}`
    : advise`to take ${name} out of standby, run: ${online}`;
}

/** Advice for the dependencies that must be running before the service can start. */
export function below({ depend }: ServiceConfig, ledger: Ledger): readonly Advice[] {
  return depend.flatMap((other): readonly Advice[] => {
    const dependency = serviceEntry(ledger, other);
    if (dependency === undefined || dependency.state === 'started') return [];
    return needsEnable(dependency)
      ? [advise`to start its dependency ${other}, run: ${picket('enable', other)}`]
      : [advise`to see why its dependency ${other} is not running, run: ${picket('why', other)}`];
  });
}

export function operator(issued: { readonly who: string } | undefined): string {
  return issued === undefined || issued.who === '' ? 'an operator' : issued.who;
}
