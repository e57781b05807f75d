/** `<alert>`: the recipients of alerts, and dead man's switches. */

import type { XmlElement } from '#src/config/xml/element.ts';
import { ALERT, ALERT_FORMATS, ALERT_SEVERITIES } from './grammar/notify.ts';
import type { AlertTarget, ClusterConfig, PingTarget } from './model.ts';
import { readUrl } from './notify.ts';
import { type Attributes, readAttributes } from './reading/attributes.ts';
import type { Problems } from './reading/problems.ts';

const TIMEOUT = 10_000;
const REMIND = 24 * 3_600_000;
const INTERVAL = 60_000;
const SHORTEST_REMINDER = 60_000;

/** Each attribute that selects a kind of target, with the options that apply to it. */
const OPTIONS = {
  mail: ['from', 'severity', 'remind'],
  url: ['format', 'token', 'severity', 'remind'],
  program: ['severity', 'remind'],
  ping: ['interval'],
} as const satisfies Record<string, readonly string[]>;
type Selector = keyof typeof OPTIONS;
const SELECTORS = Object.keys(OPTIONS) as readonly Selector[];

/** This is narrower than RFC 5322, because mail servers treat `|`, `/` and a leading `-` as commands, files and options. */
const MAIL_ADDRESS = /^\w[\w+='-]*(?:\.[\w+='-]+)*(?:@[a-z\d][a-z\d-]*(?:\.[a-z\d-]+)*)?$/i;
const LONGEST_ADDRESS = 254;

type Unnamed = Omit<AlertTarget, 'name'> | Omit<PingTarget, 'name'>;

export function readAlerts(
  elements: readonly XmlElement[],
  problems: Problems,
): Pick<ClusterConfig, 'alerts' | 'pings'> {
  const taken = new Set<string>();
  const read = elements.flatMap((element) => {
    const attributes = readAttributes(element, '<alert>', problems, ALERT);
    const name = attributes.get('name') && attributes.name();
    if (name !== undefined && taken.has(name)) attributes.error('name', `duplicate name "${name}"`);
    if (name !== undefined) taken.add(name);
    const target = readTarget(attributes);
    attributes.accept(...Object.keys(ALERT.attributes));
    attributes.finishLeaf();
    return target === undefined ? [] : [{ name, target }];
  });
  const all = read.map(({ name: given, target }): AlertTarget | PingTarget => {
    const name = given ?? unusedName(target.kind, taken);
    taken.add(name);
    return { name, ...target };
  });
  const alerts = all.filter((one) => one.kind !== 'ping');
  const pings = all.filter((one) => one.kind === 'ping');
  return { ...(alerts.length > 0 && { alerts }), ...(pings.length > 0 && { pings }) };
}

export function targetsOf({
  alerts = [],
  pings = [],
}: Pick<ClusterConfig, 'alerts' | 'pings'>): readonly (AlertTarget | PingTarget)[] {
  return [...alerts, ...pings];
}

/** Returns `mail`, `mail2`, `mail3` and so on. */
export function unusedName(kind: string, taken: ReadonlySet<string>): string {
  let name = kind;
  for (let number = 2; taken.has(name); number += 1) name = `${kind}${number}`;
  return name;
}

/** Parses a list of email addresses into the form of `AlertTarget.target`. */
export function readAddresses(text: string): string | { readonly problem: string } {
  const addresses = text.trim().split(/[\s,]+/);
  const wrong = addresses.find((one) => one.length > LONGEST_ADDRESS || !MAIL_ADDRESS.test(one));
  return wrong === undefined
    ? addresses.join(' ')
    : { problem: `"${wrong}" is not an email address, such as admin@example.com or root` };
}

function readTarget(attributes: Attributes): Unnamed | undefined {
  const [selector, second] = SELECTORS.filter((name) => attributes.text(name) !== undefined);
  if (selector === undefined) {
    attributes.error(
      'mail',
      'one of mail, url, program and ping is required',
      'add mail="admin@example.com"',
    );
    return undefined;
  }
  if (second !== undefined) {
    attributes.error(second, `${selector} and ${second} cannot both be set`, 'use two <alert> entries');
    return undefined;
  }
  const allowed: readonly string[] = OPTIONS[selector];
  for (const option of new Set(Object.values(OPTIONS).flat()))
    if (!allowed.includes(option) && attributes.text(option) !== undefined)
      attributes.error(option, `${option} does not apply to ${selector}`, 'remove it');
  const timeout = attributes.duration('timeout', TIMEOUT);
  if (selector === 'ping') {
    const target = readUrl(attributes, 'ping');
    const interval = attributes.duration('interval', INTERVAL);
    return target === undefined ? undefined : { kind: 'ping', target, interval, timeout };
  }
  const severity = attributes.choice('severity', ALERT_SEVERITIES, 'warning');
  const remind = attributes.duration('remind', REMIND);
  if (remind > 0 && remind < SHORTEST_REMINDER)
    attributes.error('remind', 'remind must be 0 or at least 1min', 'a number without a unit means seconds');
  const destination = { mail: readMail, url: readWebhook, program: readProgram }[selector](attributes);
  return destination && { ...destination, severity, remind, timeout };
}

type Destination = Pick<AlertTarget, 'kind' | 'target' | 'from' | 'token'>;

function readMail(attributes: Attributes): Destination | undefined {
  const [target, from] = ['mail', 'from'].map((name) => {
    const text = attributes.text(name);
    const found = text === undefined ? undefined : readAddresses(text);
    if (typeof found !== 'object') return found;
    attributes.error(name, found.problem);
    return undefined;
  });
  if (from?.includes(' ')) attributes.error('from', 'from must be a single address');
  return target === undefined ? undefined : { kind: 'mail', target, ...(from !== undefined && { from }) };
}

function readWebhook(attributes: Attributes): Destination | undefined {
  const target = readUrl(attributes, 'url');
  attributes.required('format', 'add format="slack", "ntfy" or "json"');
  const kind = attributes.choice('format', ALERT_FORMATS, undefined);
  const token = attributes.text('token');
  if (token !== undefined && !/^[!-~]+$/.test(token))
    attributes.error('token', 'token must consist of printable ASCII characters without spaces');
  if (kind === undefined || target === undefined) return undefined;
  if (kind === 'ntfy' && new URL(target).pathname === '/')
    attributes.error('url', 'url must include the topic', 'for example, https://ntfy.example.com/TOPIC');
  return { kind, target, ...(token !== undefined && { token }) };
}

function readProgram(attributes: Attributes): Destination {
  return { kind: 'program', target: attributes.path('program') ?? '' };
}
