/** Converts a Heartbeat set-up (ha.cf, haresources) to cluster.xml, for `picket config import`. Pure. */

import { formatDuration } from '#src/config/duration.ts';
import type { Millis } from '#src/host/ports.ts';
import { type AddressTable, assignAddresses, type GivenAddress } from './addresses.ts';
import { type ConvertedFencing, convertFencing, type FencingOptions, type SecretFile } from './fencing.ts';
import { createFindings, type Finding, type Findings } from './findings.ts';
import { type HaCf, readHaCf, TIMES } from './ha-cf.ts';
import { readDirectives, type SourceText } from './ha-cf-lines.ts';
import { convertServices } from './services.ts';
import { writeXml, type XmlText } from './xml-text.ts';

export interface HeartbeatSetup {
  readonly haCf: SourceText;
  readonly haresources: SourceText | undefined;
}

export interface ImportOptions extends FencingOptions {
  /** Name of the cluster, when ha.cf has none. */
  readonly name: string | undefined;
  readonly addresses: readonly GivenAddress[];
  /** Init scripts become systemd units instead of scripts in /etc/init.d. */
  readonly systemd: boolean;
}

export interface ImportResult {
  /** The text of cluster.xml; undefined exactly when there are `problems`. */
  readonly xml: string | undefined;
  /** Passwords of fence devices; none of them stands in `xml`. */
  readonly secrets: readonly SecretFile[];
  /** `xml` holds a secret that has no other place. */
  readonly secretInside: boolean;
  /** Assumptions, directives that were left out, and differences between Heartbeat and Picket. */
  readonly notes: readonly Finding[];
  readonly problems: readonly Finding[];
}

const DEFAULT_NAME = 'ha-cluster';

const SECOND = 1000;

/** The file that a `stonith TYPE FILE` line names: its content is the device's parameters. */
export function namedStonithFile(haCf: SourceText): string | undefined {
  return readDirectives(haCf).find(({ word }) => word === 'stonith')?.words[1];
}

function writable(source: SourceText): SourceText {
  return {
    ...source,
    text: source.text.replaceAll(/[^\t\n\r\x20-\uD7FF\uE000-\uFFFD\u{10000}-\u{10FFFF}]/gu, ''),
  };
}

/** Converts a set-up. Never throws; reports all problems at once. No finding holds a password. */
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
      heartbeat(settings, times, table, options.folder, findings.note),
      { name: 'clusternodes', children: nodes(settings, table, fencing) },
      ...(fencing.devices.length === 0 ? [] : [{ name: 'fencedevices', children: fencing.devices }]),
      ...(fencing.allowNone ? [{ name: 'fence_daemon', attributes: { allow_none: 'yes' } }] : []),
      rm,
    ],
  };
  if (settings.nodes.length > 2) {
    const message = `Heartbeat knew no quorum; with ${settings.nodes.length} nodes Picket starts services only where more than half of them are together`;
    findings.note({ file: haCf.file, line: undefined }, message);
  }
  const { notes, problems } = findings;
  return {
    xml: problems.length === 0 ? writeXml(cluster) : undefined,
    secrets: fencing.secrets,
    secretInside: fencing.secretInside,
    notes,
    problems,
  };
}

function heartbeat(
  { file, port, pings, nodes: all }: HaCf,
  times: Readonly<Record<string, string>>,
  { links }: AddressTable,
  folder: string,
  note: (place: { file: string; line: number | undefined }, message: string) => void,
): XmlText {
  // Among more than two nodes votes or a witness decide, and a ping target would have no say.
  const targets = all.length === 2 ? pings : [];
  const place = { file, line: pings[0]?.place.line };
  if (targets.length > 0)
    note(
      place,
      'ping: of two nodes that lose each other, one that reaches no ping target does not fence the other',
    );
  else if (pings.length > 0) note(place, 'ping is left out: among more than two nodes votes decide');
  return {
    name: 'heartbeat',
    attributes: { ...times, udpport: String(port ?? 694), auth: `${folder}/authkey` },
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
 * Converts times to attributes of `<heartbeat>`. Missing ones get Heartbeat's defaults: the cluster runs with them.
 * Always returns all four times, in an order that `picket check` accepts; what had to be changed for that is noted.
 */
function convertTimes({ file, times }: HaCf, findings: Findings): Readonly<Record<string, string>> {
  const whole = { file, line: undefined };
  const keepalive = times.keepalive?.value ?? SECOND;
  const deadtime = times.deadtime?.value ?? 30 * SECOND;
  if (deadtime <= 2 * keepalive) {
    const message = `deadtime ${formatDuration(deadtime)} must be more than two keepalives of ${formatDuration(keepalive)}, for Heartbeat too`;
    findings.problem(times.deadtime?.place ?? times.keepalive?.place ?? whole, message);
  }
  const result = {
    keepalive,
    warntime: times.warntime?.value ?? Math.round(deadtime / 2),
    deadtime,
    initdead: times.initdead?.value ?? defaultInitdead(deadtime),
  };
  if (result.warntime <= keepalive || result.warntime >= deadtime) {
    const better = Math.round((keepalive + deadtime) / 2);
    findings.note(
      times.warntime?.place ?? whole,
      `warntime ${formatDuration(result.warntime)} became ${formatDuration(better)}: it must lie between keepalive and deadtime`,
    );
    result.warntime = better;
  }
  if (result.initdead < deadtime) {
    const message = `initdead ${formatDuration(result.initdead)} became ${formatDuration(deadtime)}: it must not be shorter than deadtime`;
    findings.note(times.initdead?.place ?? whole, message);
    result.initdead = deadtime;
  }
  const absent = TIMES.filter((name) => times[name] === undefined);
  if (absent.length > 0) {
    const list = absent.map((name) => `${name} ${formatDuration(result[name])}`).join(', ');
    findings.note(whole, `not set there, so Heartbeat's defaults were written: ${list}`);
  }
  return Object.fromEntries(TIMES.map((name) => [name, formatDuration(result[name])]));
}

/** Heartbeat's default of initdead: deadtime when that is long, else twice as long, and at least 12 s. */
function defaultInitdead(deadtime: Millis): Millis {
  if (deadtime > 10 * SECOND) return deadtime;
  return deadtime < 6 * SECOND ? 12 * SECOND : 2 * deadtime;
}
