/** `<rm>`: failover domains, resources, services and guests. */
import { canonicalIp, unusableIp } from '#src/base/address.ts';
import { durationHelp, HOUR, parseDuration } from '#src/base/duration.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import { resourceNames } from '#src/config/grammar/resource-rules.ts';
import { element as bareRule, FACTOR } from '#src/config/grammar/rules.ts';
import { HEALTH, NETWORK_LOSSES, READ_AS, RM } from '#src/config/grammar/services.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { RM_DEFAULTS, SERVICE_DEFAULTS } from '../defaults.ts';
import { valueError } from '../grammar/fits.ts';
import type { ClusterConfig, HealthCheck, NodeConfig } from '../model.ts';
import { type Attributes, readAttributes } from '../reading/attributes.ts';
import { readChildren, together } from '../reading/children.ts';
import type { Problems } from '../reading/problems.ts';
import { asRead, type Reading, reportReading } from '../reading/read-as.ts';
import { readResourceDefaults, withDefaults } from '../resources/resource-defaults.ts';
import { createResourceReader, TAKEN_HINT } from '../resources/resources.ts';
import { readDomains } from './domains.ts';
import { readFailback } from './failback.ts';
import { expandInstances } from './instances.ts';
import { checkRelations } from './relations.ts';
import { readServices } from './services.ts';

export type RmConfig = Pick<
  ClusterConfig,
  | 'domains'
  | 'services'
  | 'health'
  | 'statusPollInterval'
  | 'maxParallel'
  | 'overcommit'
  | 'onNetworkLoss'
  | 'networkProbes'
  | 'skipNetworkProbes'
  | 'trialInterval'
  | 'verifyInterval'
>;

/** The model omits a protection that is turned off. */
const PROTECTIONS = {
  overcommit: 1,
  onNetworkLoss: 'migrate',
  networkProbes: true,
  trialInterval: 6 * HOUR,
  verifyInterval: 720 * HOUR,
} as const;

const INTERVAL = 10_000;
/** Reading carrier from a kernel file takes microseconds, and guests that lost their network should move quickly. */
const CARRIER_INTERVAL = 1_000;
const TIMEOUT = 5_000;
const KINDS = ['carrier', 'ping', 'script'] as const;

/** `nodes` is undefined for a partial file, in which any node name is accepted. */
export function readRm(
  element: XmlElement | undefined,
  nodes: readonly NodeConfig[] | undefined,
  agents: AgentRegistry,
  reading: Reading,
  problems: Problems,
): RmConfig {
  if (element === undefined) return { domains: [], services: [], ...RM_DEFAULTS, ...PROTECTIONS };
  const attributes = readAttributes(element, '<rm>', problems, RM);
  const autoFailback = readFailback(attributes) ?? (reading.as === 'rgmanager' ? 'on' : 'off');
  const failbackDelay = attributes.duration('failback_delay', SERVICE_DEFAULTS.failbackDelay);
  // 0 means the default, as in rgmanager.
  const statusPollInterval = attributes.duration('status_poll_interval', 0) || RM_DEFAULTS.statusPollInterval;
  const maxParallel = attributes.integer('max_parallel', RM_DEFAULTS.maxParallel);
  const overcommit = readOvercommit(attributes);
  const onNetworkLoss = attributes.choice('on_network_loss', NETWORK_LOSSES, PROTECTIONS.onNetworkLoss);
  const networkProbes = attributes.flag('network_probes', PROTECTIONS.networkProbes);
  const skipped = attributes.text('skip_network_probes')?.match(/[^\s,]+/g);
  const trialInterval = readInterval(attributes, 'trial_interval', PROTECTIONS.trialInterval);
  const verifyInterval = readInterval(attributes, 'verify_interval', PROTECTIONS.verifyInterval);
  if (attributes.flag('disabled', false)) {
    const message = `disabled="${attributes.text('disabled')}" prevented rgmanager from starting, so another resource manager runs these services`;
    attributes.error('disabled', message, 'stop that resource manager on every node, then set disabled="0"');
  }
  attributes.choice('read_as', READ_AS, undefined);
  attributes.finish();
  const children = readChildren(withoutLoose(element, agents, problems), RM, problems);
  const entries = readDomains(together(children.failoverdomains, problems), nodes, problems);
  const defaultsElement = together(children['resource-defaults'], problems);
  const defaults = readResourceDefaults(defaultsElement, agents, problems);
  const resources = createResourceReader(agents, defaults, problems);
  const shared = together(children.resources, problems);
  for (const each of [shared, defaultsElement]) {
    if (each !== undefined) readAttributes(each, `<${each.name}>`, problems, bareRule({})).finish();
  }
  resources.define(shared?.children ?? []);
  const health = readHealth(children.health, problems);
  const elements = element.children
    .filter(({ name }) => name === 'service' || name === 'vm')
    .map((each) => withDefaults(each, each.name, defaults));
  const context = { nodes, domains: entries, resources, autoFailback, failbackDelay, problems };
  const read = readServices(elements, { ...context, guestAgent: agents.find('vm') });
  checkRelations(read, health);
  reportReading(reading, { domains: [...entries.values()], services: read }, element, problems);
  const domains = [...entries.values()].map(({ domain }) => domain);
  const services = expandInstances(asRead(read, reading), nodes ?? [], domains);
  return {
    domains,
    services,
    health,
    statusPollInterval,
    maxParallel,
    ...(overcommit !== undefined && { overcommit }),
    ...(onNetworkLoss !== 'warn' && { onNetworkLoss }),
    ...(networkProbes && { networkProbes }),
    ...(skipped && { skipNetworkProbes: skipped }),
    ...(trialInterval !== 0 && { trialInterval }),
    ...(verifyInterval > 0 && { verifyInterval }),
  };
}

/** Returns undefined if there is no limit. */
function readOvercommit(attributes: Attributes): number | undefined {
  const text = attributes.text('overcommit');
  if (text === undefined) return PROTECTIONS.overcommit;
  if (text.toLowerCase() === 'unlimited') return undefined;
  const invalid = valueError(FACTOR, text);
  if (invalid !== undefined)
    attributes.wrong(
      'overcommit',
      `overcommit must be unlimited or ${invalid.what}, not "${text}"`,
      '1.0 allows no overcommit, and 1.2 allows 20%',
    );
  return Number(text);
}

/** Returns 0 for `never`. */
function readInterval(attributes: Attributes, name: string, fallback: number): number {
  const text = attributes.text(name);
  if (text === undefined) return fallback;
  if (text.toLowerCase() === 'never') return 0;
  if (parseDuration(text, 'plain') !== undefined) return attributes.duration(name, fallback);
  attributes.wrong(name, `${name} must be never or a duration, not "${text}"`, durationHelp(text, 'plain'));
  return fallback;
}

/** Reports and removes resources that are direct children of `<rm>`. */
function withoutLoose(element: XmlElement, agents: AgentRegistry, problems: Problems): XmlElement {
  const types = new Set(resourceNames(agents).filter((name) => name !== 'vm'));
  const loose = element.children.filter(({ name }) => types.has(name));
  for (const child of loose) {
    problems.structural(child, `<${child.name}> is not allowed directly in <rm>`, 'put it in a <service>');
  }
  return { ...element, children: element.children.filter((child) => !loose.includes(child)) };
}

/** `<health>`: checks that a node must pass in addition to being a member. */
function readHealth(elements: readonly XmlElement[], problems: Problems): readonly HealthCheck[] {
  const checks: HealthCheck[] = [];
  for (const element of elements) {
    const label = `health "${element.attributes.get('name')?.value ?? ''}"`;
    const attributes = readAttributes(element, label, problems, HEALTH);
    const name = attributes.name();
    const subject = readSubject(attributes);
    const interval = attributes.duration(
      'interval',
      subject?.kind === 'carrier' ? CARRIER_INTERVAL : INTERVAL,
    );
    const timeout = attributes.duration('timeout', TIMEOUT);
    const isDefault = subject?.kind === 'script' && !element.attributes.has('timeout');
    attributes.finishLeaf();
    if (name === undefined || subject === undefined) continue;
    if (checks.some((check) => check.name === name)) {
      attributes.error('name', `the name is already used by another <health>`, TAKEN_HINT);
    } else
      checks.push({ name, ...subject, interval, timeout, ...(isDefault && { hasDefaultTimeout: true }) });
  }
  return checks;
}

function readSubject(attributes: Attributes): Pick<HealthCheck, 'kind' | 'target'> | undefined {
  const given = KINDS.filter((kind) => attributes.text(kind) !== undefined);
  const [kind, second] = given;
  attributes.path('script');
  if (kind === undefined) {
    const hint = 'add carrier="INTERFACE", ping="IP" or script="/PATH"';
    attributes.error('name', 'one of carrier, ping or script is required', hint);
    return undefined;
  }
  if (second !== undefined) {
    attributes.error(second, `${kind} and ${second} cannot both be set`, 'use two <health> entries');
    return undefined;
  }
  const target = attributes.text(kind) ?? '';
  if (kind === 'carrier' && !/^[^\s/]{1,15}$/.test(target)) {
    attributes.error('carrier', `"${target}" is not a valid network interface name`);
  }
  if (kind !== 'ping') return { kind, target };
  const ip = canonicalIp(target);
  if (ip === undefined)
    attributes.error('ping', `ping must be an IP address, not "${target}"`, 'host names are not resolved');
  else if (unusableIp(ip) !== undefined)
    attributes.error('ping', `${ip} cannot be a ping target: ${unusableIp(ip)}`);
  return { kind, target: ip ?? target };
}
