/** Attributes with the `__` prefix, which control how a resource failure affects the rest of its service. */

import type { ResourceConfig } from '../model.ts';
import { parseFlag } from '../reading/attribute-values.ts';
import type { Attributes } from '../reading/attributes.ts';
import { warnAboutOldFlag } from '../reading/old-flags.ts';

export type Meta = Pick<
  ResourceConfig,
  'independent' | 'maxRestarts' | 'restartExpireTime' | 'maxFailures' | 'failureExpireTime'
>;

/** The values set on one element. Each is undefined if the element omits it. */
type GivenMeta = { readonly [K in keyof Meta]: Meta[K] | undefined };

export function readMeta(attributes: Attributes): GivenMeta {
  // Accepted without effect: Picket always enforces timeouts.
  attributes.flag('__enforce_timeouts', undefined);
  return {
    independent: readIndependent(attributes),
    maxRestarts: attributes.integer('__max_restarts', undefined),
    restartExpireTime: attributes.duration('__restart_expire_time', undefined),
    maxFailures: attributes.integer('__max_failures', undefined),
    failureExpireTime: attributes.duration('__failure_expire_time', undefined),
  };
}

/** Values set where a resource is used override those in its definition. */
export function mergeMeta(meta: Meta, more: GivenMeta): Meta {
  return {
    independent: more.independent ?? meta.independent,
    maxRestarts: more.maxRestarts ?? meta.maxRestarts,
    restartExpireTime: more.restartExpireTime ?? meta.restartExpireTime,
    maxFailures: more.maxFailures ?? meta.maxFailures,
    failureExpireTime: more.failureExpireTime ?? meta.failureExpireTime,
  };
}

/** Warns about counters that have no effect. `attributes` belongs to the element that uses the resource. */
export function warnAboutCounters(attributes: Attributes, meta: Meta): void {
  const { maxRestarts, restartExpireTime, maxFailures, failureExpireTime } = meta;
  const pairs = [
    ['__max_restarts', maxRestarts, '__restart_expire_time', restartExpireTime],
    ['__max_failures', maxFailures, '__failure_expire_time', failureExpireTime],
  ] as const;
  for (const [counter, count, window, time] of pairs) {
    if (count > 0 === time > 0) continue;
    const [alone, other] = count > 0 ? [counter, window] : [window, counter];
    attributes.warning(
      alone,
      `${alone} has no effect without ${other}`,
      `set both to a value greater than 0`,
    );
  }
  if (maxRestarts > 0 && restartExpireTime > 0 && meta.independent === 'no') {
    const hint = 'add __independent_subtree="1", or set max_restarts on the service';
    attributes.warning('__max_restarts', '__max_restarts has no effect without __independent_subtree', hint);
  }
}

/** rgmanager accepts 1, yes, 2 and non-critical. */
function readIndependent(attributes: Attributes): Meta['independent'] | undefined {
  const name = '__independent_subtree';
  const value = attributes.text(name)?.toLowerCase();
  if (value === undefined) return undefined;
  if (value === '2' || value === 'non-critical') return 'non-critical';
  const flag = parseFlag(value);
  if (flag === undefined) {
    attributes.wrong(name, `${name} must be 0, 1 or 2, not "${value}"`, '2 is the same as non-critical');
    return undefined;
  }
  if (value !== 'yes') warnAboutOldFlag(attributes, name);
  return flag ? 'restart' : 'no';
}
