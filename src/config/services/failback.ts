/** `auto_failback` on `<rm>`, a failover domain or a service. */

import type { ServiceConfig } from '../model.ts';
import { parseFlag } from '../reading/attribute-values.ts';
import type { Attributes } from '../reading/attributes.ts';

/** Returns undefined if auto_failback is absent or invalid. An invalid value is reported. */
export function readFailback(attributes: Attributes): ServiceConfig['autoFailback'] | undefined {
  const value = attributes.text('auto_failback')?.toLowerCase();
  if (value === undefined || value === 'live') return value;
  const flag = parseFlag(value);
  if (flag !== undefined) return flag ? 'on' : 'off';
  attributes.wrong('auto_failback', `auto_failback must be on, off or live, not "${value}"`);
  return undefined;
}
