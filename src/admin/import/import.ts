/** Converts a Heartbeat setup (ha.cf, haresources) to cluster.xml, for `picket config import`. */
import { formatDuration } from '#src/base/duration.ts';
import type { Millis } from '#src/base/ports.ts';
import { DEFAULT_DEADTIME, DEFAULT_KEEPALIVE } from '#src/config/defaults.ts';
import { type AddressTable, assignAddresses, type GivenAddress } from './addresses.ts';
import { type ConvertedFencing, convertFencing, type FencingOptions, type SecretFile } from './fencing.ts';
import { createFindings, type Findings, longTimeoutNote, type Remark } from './findings.ts';
import { type HaCf, readHaCf, TIMES } from './ha-cf.ts';
import { readDirectives, type SourceText } from './ha-cf-lines.ts';
import { convertServices } from './services.ts';
import { withOwnReading, writeXml, type XmlText } from './xml-text.ts';

export interface HeartbeatSetup {
  readonly haCf: SourceText;
  readonly haresources: SourceText | undefined;
}

export interface ImportOptions extends FencingOptions {
  /** The cluster name. Takes precedence over the name in ha.cf. */
  readonly name: string | undefined;
  readonly addresses: readonly GivenAddress[];
  /** Init scripts become systemd units instead of scripts in /etc/init.d. */
  readonly systemd: boolean;
}

export interface ImportResult {
  /** The text of cluster.xml; undefined exactly when there are `problems`. */
  readonly xml: string | undefined;
  /** Fence device passwords. None of them appears in `xml`. */
  readonly secrets: readonly SecretFile[];
  /** Assumptions, skipped directives, and differences between Heartbeat and Picket. */
  readonly notes: readonly Remark[];
  readonly problems: readonly Remark[];
}

const DEFAULT_NAME = 'ha-cluster';

const SECOND = 1000;

/** Returns the file from a `stonith TYPE FILE` line, which contains the device's parameters. */
export function namedStonithFile(haCf: SourceText): string | undefined {
  return readDirectives(haCf).find(({ keyword: word }) => word === 'stonith')?.args[1];
}

function writable(source: SourceText): SourceText {
  return {
    ...source,
    text: source.text.replaceAll(/[^\t\n\r\x20-\uD7FF\uE000-\uFFFD\u{10000}-\u{10FFFF}]/gu, ''),
  };
}

/** Never throws, and reports all problems in one pass. Findings never contain a password. */
export function importHeartbeat(setup: HeartbeatSetup, options: ImportOptions): ImportResult {
  const haCf = writable(setup.haCf);
  const haresources = setup.haresources && writable(setup.haresources);
  const findings = createFindings();
  const settings = readHaCf(haCf, findings);
  const times = convertTimes(settings, findings);
  const table = assignAddresses(settings, options.addresses, findings);
  const fencing = convertFencing(settings, options, findings);
  const rm = convertServices(settings, haresources, options.systemd, findings);
  const name = options.name ?? settings.cluster ?? DEFAULT_NAME;
  const cluster: XmlText = {
    name: 'cluster',
    attributes: { name, config_version: '1' },
    children: [
      heartbeat(settings, times, table, options.directory, findings.note),
      { name: 'clusternodes', children: nodes(settings, table, fencing) },
      ...(fencing.devices.length === 0 ? [] : [{ name: 'fencedevices', children: fencing.devices }]),
      ...(fencing.allowNone ? [{ name: 'fence_daemon', attributes: { allow_none: 'yes' } }] : []),
      withOwnReading(rm),
    ],
  };
  if (settings.nodes.length > 2) {
    const message = `Heartbeat did not use quorum; with ${settings.nodes.length} nodes, Picket starts services only in a partition that has more than half of them`;
    findings.note({ file: haCf.file, line: undefined }, message);
  }
  const { notes, problems } = findings;
  return {
    xml: problems.length === 0 ? writeXml(cluster) : undefined,
    secrets: fencing.secrets,
    notes,
    problems,
  };
}

function heartbeat(
  { file, port, pings, nodes: all }: HaCf,
  times: Readonly<Record<string, string>>,
  { links }: AddressTable,
  directory: string,
  note: (place: { file: string; line: number | undefined }, message: string) => void,
): XmlText {
  // With more than two nodes, votes or a witness decide, so a ping target would have no effect.
  const targets = all.length === 2 ? pings : [];
  const place = { file, line: pings[0]?.place.line };
  if (targets.length > 0)
    note(
      place,
      'ping: if the two nodes lose contact, a node that cannot reach any ping target does not fence its peer',
    );
  else if (pings.length > 0)
    note(place, 'ping is skipped: clusters with more than two nodes use quorum instead');
  return {
    name: 'heartbeat',
    attributes: { ...times, udpport: String(port ?? 694), auth: `${directory}/authkey` },
    children: [
      ...links.map((name) => ({ name: 'link', attributes: { name } })),
      ...targets.map(({ value }) => ({ name: 'ping', attributes: { address: value } })),
    ],
  };
}

function nodes(
  { nodes: all }: HaCf,
  { links, addresses }: AddressTable,
  { methods }: ConvertedFencing,
): readonly XmlText[] {
  return all.map(({ value: name }, index) => {
    const own = links.map((link): XmlText => {
      return { name: 'address', attributes: { link, ip: addresses.get(name)?.get(link) } };
    });
    const fence = methods.get(name) ?? [];
    return {
      name: 'clusternode',
      attributes: { name, nodeid: String(index + 1) },
      children: [...own, ...(fence.length === 0 ? [] : [{ name: 'fence', children: fence }])],
    };
  });
}

/**
 * Converts timings to `<heartbeat>` attributes. The cluster gets the default ones unless ha.cf asks for long timeouts.
 * The values are in an order that `picket check` accepts, and any adjustment is noted.
 */
function convertTimes({ file, times }: HaCf, findings: Findings): Readonly<Record<string, string>> {
  const whole = { file, line: undefined };
  const oldKeepalive = times.keepalive?.value ?? SECOND;
  const oldDeadtime = times.deadtime?.value ?? 30 * SECOND;
  if (oldDeadtime <= 2 * oldKeepalive) {
    const message = `deadtime ${formatDuration(oldDeadtime)} must be more than twice keepalive (${formatDuration(oldKeepalive)}), as Heartbeat also requires`;
    findings.problem(times.deadtime?.place ?? times.keepalive?.place ?? whole, message);
  }
  // Without a deadtime, the other timings show how long a silence the administrator expects.
  const tolerated = times.deadtime?.value ?? Math.max(3 * oldKeepalive, 2 * (times.warntime?.value ?? 0));
  const isLong = tolerated > DEFAULT_DEADTIME;
  const keepalive = isLong ? oldKeepalive : Math.min(oldKeepalive, DEFAULT_KEEPALIVE);
  const deadtime = isLong ? oldDeadtime : Math.min(oldDeadtime, DEFAULT_DEADTIME);
  findings.note(
    times.deadtime?.place ?? whole,
    isLong
      ? longTimeoutNote(`the deadtime of ${formatDuration(deadtime)}`)
      : `fast failover is enabled, with keepalive ${formatDuration(keepalive)} and deadtime ${formatDuration(deadtime)} (docs/failover-time.md)`,
  );
  const result = {
    keepalive,
    warntime: times.warntime?.value ?? Math.round(deadtime / 2),
    deadtime,
    initdead: times.initdead?.value ?? defaultInitdead(oldDeadtime),
  };
  if (result.warntime <= keepalive || result.warntime >= deadtime) {
    const better = Math.round((keepalive + deadtime) / 2);
    findings.note(
      times.warntime?.place ?? whole,
      `warntime ${formatDuration(result.warntime)} was changed to ${formatDuration(better)}: it must be between keepalive and deadtime`,
    );
    result.warntime = better;
  }
  if (result.initdead < deadtime) {
    const message = `initdead ${formatDuration(result.initdead)} was changed to ${formatDuration(deadtime)}: it must not be shorter than deadtime`;
    findings.note(times.initdead?.place ?? whole, message);
    result.initdead = deadtime;
  }
  const defaults: Partial<typeof result> = isLong
    ? {}
    : { keepalive: DEFAULT_KEEPALIVE, deadtime: DEFAULT_DEADTIME };
  const written = TIMES.filter((name) => result[name] !== defaults[name]);
  return Object.fromEntries(written.map((name) => [name, formatDuration(result[name])]));
}

/** Heartbeat's default initdead: deadtime if that exceeds 10 s, otherwise twice deadtime but at least 12 s. */
function defaultInitdead(deadtime: Millis): Millis {
  if (deadtime > 10 * SECOND) return deadtime;
  return deadtime < 6 * SECOND ? 12 * SECOND : 2 * deadtime;
}
