/** `<heartbeat>`: the heartbeat interval, failure detection timeouts and links. */
import { formatDuration, SECOND } from '#src/base/duration.ts';
import type { Millis } from '#src/base/ports.ts';
import { emptyElement, type XmlElement } from '#src/config/xml/element.ts';
import { DEFAULT_DEADTIME, DEFAULT_KEEPALIVE, SLOW_KEEPALIVE } from '../defaults.ts';
import { DEFAULT_AUTH, DEFAULT_PORT, HEARTBEAT, LINK, LINK_ROLES } from '../grammar/links.ts';
import type { ClusterConfig, HeartbeatConfig } from '../model.ts';
import { type Attributes, readAttributes } from '../reading/attributes.ts';
import { readChildren } from '../reading/children.ts';
import type { Problems } from '../reading/problems.ts';
import { readPing } from './ping.ts';

const RESTART_HOLD = 30 * SECOND;

/** `links` is empty if the file defines none. Without a `<heartbeat>`, problems are reported at `<cluster>`. */
export function readHeartbeat(
  element: XmlElement | undefined,
  cluster: XmlElement,
  problems: Problems,
): HeartbeatConfig & Pick<ClusterConfig, 'replicationLink'> {
  const bare = emptyElement('heartbeat', cluster);
  const attributes = readAttributes(element ?? bare, '<heartbeat>', problems, HEARTBEAT);
  const timings = readTimings(attributes);
  if (timings.keepalive < timings.deadtime && timings.deadtime < 3 * timings.keepalive) {
    const message =
      '<heartbeat>: deadtime is less than three times keepalive, so a lost packet can be mistaken for a dead node';
    problems.warning(element ?? cluster, message, 'reduce keepalive');
  }
  const port = attributes.integer('udpport', DEFAULT_PORT);
  const auth = attributes.path('auth', 'specify the path of the key file') ?? DEFAULT_AUTH;
  const restartHold = attributes.duration('restart_hold', RESTART_HOLD);
  const fastDeath = attributes.flag('fast_death', false);
  const fastFailover = attributes.flag('fast_failover', timings.deadtime <= DEFAULT_DEADTIME);
  attributes.accept('addresses');
  attributes.finish();
  const { link, ping } = readChildren(element ?? bare, HEARTBEAT, problems);
  const links = readLinks(link, problems);
  return {
    ...timings,
    restartHold,
    fastDeath,
    ...(fastFailover && { fastFailover }),
    port,
    auth,
    ...links,
    ping: readPing(ping, problems),
  };
}

function readTimings(
  attributes: Attributes,
): Pick<HeartbeatConfig, 'keepalive' | 'warntime' | 'deadtime' | 'initdead'> {
  const given = (name: string): Millis | undefined => attributes.duration(name, undefined);
  const interval = given('keepalive');
  const warntime = given('warntime');
  const deadtime = given('deadtime') ?? DEFAULT_DEADTIME;
  const keepalive = interval ?? (deadtime > DEFAULT_DEADTIME ? SLOW_KEEPALIVE : DEFAULT_KEEPALIVE);
  const initdead = given('initdead') ?? 2 * deadtime;
  const timings = {
    keepalive,
    warntime: warntime ?? defaultWarntime(keepalive, deadtime),
    deadtime,
    initdead,
  };
  const order = `required order: keepalive < warntime < deadtime <= initdead; current values: ${Object.values(timings).map(formatDuration).join(', ')}`;
  const refuse = (first: string, second: string, message: string): void => {
    const name = attributes.element.attributes.has(first) ? first : second;
    attributes.error(name, message, order);
  };
  if (keepalive >= deadtime) refuse('keepalive', 'deadtime', 'keepalive must be shorter than deadtime');
  else if (timings.warntime <= keepalive)
    refuse('warntime', 'keepalive', 'warntime must be longer than keepalive');
  else if (timings.warntime >= deadtime)
    refuse('warntime', 'deadtime', 'warntime must be shorter than deadtime');
  if (initdead < deadtime) refuse('initdead', 'deadtime', 'initdead must not be shorter than deadtime');
  return timings;
}

/**
 * Returns a third of deadtime, but at least twice keepalive. If that is not shorter than deadtime, it returns the
 * midpoint between keepalive and deadtime.
 */
export function defaultWarntime(keepalive: Millis, deadtime: Millis): Millis {
  const wanted = Math.max(Math.round(deadtime / 3), 2 * keepalive);
  return wanted < deadtime ? wanted : Math.round((keepalive + deadtime) / 2);
}

function readLinks(
  elements: readonly XmlElement[],
  problems: Problems,
): Pick<HeartbeatConfig, 'links'> & Pick<ClusterConfig, 'replicationLink'> {
  const links: string[] = [];
  let replicationLink: string | undefined;
  for (const element of elements) {
    const attributes = readAttributes(element, '<link>', problems, LINK);
    const name = attributes.name();
    const role = attributes.choice('role', LINK_ROLES, undefined);
    attributes.accept('addresses');
    attributes.finish();
    readChildren(element, LINK, problems);
    if (name === undefined) continue;
    if (links.includes(name)) attributes.error('name', `link "${name}" is defined twice`);
    else links.push(name);
    if (role === undefined) continue;
    if (replicationLink === undefined) replicationLink = name;
    else
      attributes.error(
        'role',
        `link "${replicationLink}" already has the role replication`,
        'keep the role on one link',
      );
  }
  return { links, ...(replicationLink !== undefined && { replicationLink }) };
}
