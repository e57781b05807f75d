/** Reads ha.cf for the rest of the import. Every directive is taken over, or reported with its line and the reason. */

import { canonicalIp, unusableIp } from '#src/config/address.ts';
import { didYouMean } from '#src/config/suggest.ts';
import type { Millis } from '#src/host/ports.ts';
import { type Findings, hinted, type Place, REMARK_HINT } from './findings.ts';
import { type Directive, parseHeartbeatTime, readDirectives, type SourceText } from './ha-cf-lines.ts';
import { isMark, withoutRemark } from './remarks.ts';

export interface Given<T> {
  readonly value: T;
  readonly place: Place;
}

/** A network for heartbeats: one per line of ha.cf, so an interface may come more than once. */
export interface Medium {
  readonly device: string;
  /** Address of a peer, with ucast only. */
  readonly ip: string | undefined;
  readonly place: Place;
}

export const TIMES = ['keepalive', 'warntime', 'deadtime', 'initdead'] as const;

export interface HaCf {
  readonly file: string;
  readonly cluster: string | undefined;
  readonly nodes: readonly Given<string>[];
  /** False when a node may be missing. That is reported, so an unknown node elsewhere is not another problem. */
  readonly hasAllNodes: boolean;
  readonly times: Readonly<Partial<Record<(typeof TIMES)[number], Given<Millis>>>>;
  readonly port: number | undefined;
  readonly media: readonly Medium[];
  readonly pings: readonly Given<string>[];
  readonly autoFailback: Given<'on' | 'off'> | undefined;
  readonly stonith: readonly Directive[];
}

type Draft = {
  -readonly [K in keyof HaCf]: HaCf[K] extends readonly (infer T)[] ? T[] : HaCf[K];
} & { times: Partial<Record<(typeof TIMES)[number], Given<Millis>>> };

type Reader = (directive: Directive, draft: Draft, findings: Findings) => void;

const TRUE = new Set(['true', 'on', 'yes', 'y', '1']);
const FALSE = new Set(['false', 'off', 'no', 'n', '0']);

const READERS: Readonly<Record<string, Reader>> = {
  ...Object.fromEntries(TIMES.map((name) => [name, readTime(name)])),
  cluster: ({ values }, draft) => {
    draft.cluster = values[0] ?? draft.cluster;
  },
  node: readNode,
  udpport: readPort,
  bcast: ({ values, place }, draft) => {
    for (const device of values) draft.media.push({ device: linkName(device), ip: undefined, place });
  },
  mcast: readMulticast,
  mcast6: readMulticast,
  ucast: readUnicast,
  ucast6: readUnicast,
  ping: ({ values, place }, draft, findings) => readPings(values, place, draft, findings),
  ping_group: ({ words, place }, draft, findings) => {
    readPings(words.slice(1), place, draft, findings);
    if (words[0] !== undefined)
      findings.note(place, `the addresses of ping_group ${words[0]} count each on its own`);
  },
  auto_failback: readAutoFailback,
  nice_failback: ({ values, place }, draft, findings) => {
    // nice_failback is the old name for the opposite: services stay where they are.
    const nice = TRUE.has(values[0]?.toLowerCase() ?? '');
    draft.autoFailback = { value: nice ? 'off' : 'on', place };
    const line = ['nice_failback', ...values.slice(0, 1)].join(' ');
    findings.note(place, `${line} became auto_failback="${draft.autoFailback.value}"`);
  },
  stonith: (directive, draft) => void draft.stonith.push(directive),
  stonith_host: (directive, draft) => void draft.stonith.push(directive),
  crm: readPacemaker,
  pacemaker: readPacemaker,
  autojoin: ({ values, place }, _draft, findings) => {
    if ((values[0] ?? 'none').toLowerCase() !== 'none')
      findings.note(place, `autojoin ${values[0]}: only the nodes that stand in the file are in the cluster`);
  },
  respawn: readRespawn,
  failfast: readRespawn,
};

// Directives of ha.cf that need no counterpart in cluster.xml, each with the reason that the administrator reads.

const JOURNAL = 'Picket logs to the journal; PICKET_LOG in the environment of picketd sets how much';
const WIRE = 'it shaped the messages of Heartbeat, which Picket does not speak';
const SERIAL = 'Picket speaks over IP networks only';
const SYSTEMD = 'the unit picket.service decides this';
const CRM = 'it is for Pacemaker';

const LEFT_OUT: Readonly<Record<string, string>> = {
  debug: JOURNAL,
  debugfile: JOURNAL,
  logfile: JOURNAL,
  logfacility: JOURNAL,
  use_logd: JOURNAL,
  conn_logd_time: JOURNAL,
  log_badpack: JOURNAL,
  syslogmsgfmt: JOURNAL,
  syslogfmt: JOURNAL,
  compression: WIRE,
  compression_threshold: WIRE,
  traditional_compression: WIRE,
  msgfmt: WIRE,
  max_rexmit_delay: WIRE,
  hbgenmethod: 'Picket tells the starts of a node apart by the boot and a counter on its disk',
  uuidfrom: 'nodes are told apart by nodeid',
  serial: `${SERIAL}: the serial line is no link any more; let a second network take its place`,
  baud: SERIAL,
  hopfudge: SERIAL,
  openais: SERIAL,
  rds: SERIAL,
  hbaping: 'Picket pings IP addresses only',
  ping6: 'write <ping address="..."/> by hand if the address is to have a say between two nodes',
  realtime: SYSTEMD,
  rtprio: SYSTEMD,
  normalpoll: SYSTEMD,
  coredumps: SYSTEMD,
  coreroot: SYSTEMD,
  memreserve: SYSTEMD,
  env: SYSTEMD,
  apiauth: 'who may command the cluster is decided by the group of the socket /run/picket/control.sock',
  deadping: 'Picket asks its ping targets when a node is lost, not all the time',
  use_apphbd: 'systemd restarts picketd when it hangs (WatchdogSec)',
  watchdog:
    'systemd restarts picketd when it hangs (WatchdogSec), and the other node fences a host that hangs',
  quorum_server: 'picket-witness on a third host does the same, see docs/witness.md',
  record_config_changes: CRM,
  record_pengine_inputs: CRM,
  enable_config_writes: CRM,
  crm_daemon_dir: CRM,
  crmd_spawns_pengine: CRM,
};

export function readHaCf(source: SourceText, findings: Findings): HaCf {
  const draft: Draft = {
    file: source.file,
    cluster: undefined,
    nodes: [],
    hasAllNodes: true,
    times: {},
    port: undefined,
    media: [],
    pings: [],
    autoFailback: undefined,
    stonith: [],
  };
  const known = [...Object.keys(READERS), ...Object.keys(LEFT_OUT)];
  for (const directive of readDirectives(source)) {
    const { word, written, place } = directive;
    const read = Object.hasOwn(READERS, word) ? READERS[word] : undefined;
    if (read !== undefined) {
      const before = findings.problems.length;
      const meant = withoutRemark(directive, findings);
      if (word === 'node' && findings.problems.length > before) draft.hasAllNodes = false;
      if (meant !== undefined) read(meant, draft, findings);
    } else if (Object.hasOwn(LEFT_OUT, word)) findings.note(place, `${word} is left out: ${LEFT_OUT[word]}`);
    else {
      const message = `"${written}" is no directive of ha.cf`;
      findings.problem(
        place,
        isMark(written) ? `${message}; ${REMARK_HINT}` : hinted(message, didYouMean(word, known)),
      );
    }
  }
  const whole = { file: source.file, line: undefined };
  if (draft.nodes.length === 0 && draft.hasAllNodes) {
    findings.problem(whole, 'no node is named; add "node NAME ..." with all nodes of the cluster');
    draft.hasAllNodes = false;
  }
  if (draft.media.length === 0)
    findings.problem(whole, 'no network is named; a bcast, mcast or ucast line is needed');
  return draft;
}

function readTime(name: (typeof TIMES)[number]): Reader {
  return ({ values, place }, draft, findings) => {
    const value = parseHeartbeatTime(values.join(''));
    if (value !== undefined) draft.times[name] = { value, place };
    else
      findings.problem(
        place,
        `${name} must be a time such as 10, 1.5 or 500ms${not(values)}; a bare number means seconds`,
      );
  };
}

function readNode({ values, place }: Directive, draft: Draft, findings: Findings): void {
  if (values.length === 0) findings.problem(place, 'node names no node');
  for (const value of values) {
    const twin = draft.nodes.find((node) => node.value.toLowerCase() === value.toLowerCase());
    if (twin === undefined) draft.nodes.push({ value, place });
    else findings.note(place, `node ${value} is named in line ${twin.place.line} already`);
  }
}

function readPort({ values, place }: Directive, draft: Draft, findings: Findings): void {
  const port = Number(values[0]);
  if (!/^\d+$/.test(values[0] ?? '') || port < 1 || port > 65535) {
    findings.problem(place, `udpport must be a number from 1 to 65535${not(values)}`);
    return;
  }
  draft.port = port;
  if (draft.media.length > 0) {
    const message = `udpport ${port} holds for all links; Heartbeat used it only for those in later lines`;
    findings.note(place, message);
  }
}

function readMulticast(
  { word, words: [device, , port], place }: Directive,
  draft: Draft,
  findings: Findings,
): void {
  if (device === undefined) {
    findings.problem(place, `${word} names no interface`);
    return;
  }
  draft.media.push({ device: linkName(device), ip: undefined, place });
  if (port !== undefined && port !== String(draft.port ?? 694))
    findings.note(place, `the port ${port} of ${word} is left out: udpport holds for all links`);
}

function readUnicast(
  { word, words: [device, ip], place }: Directive,
  draft: Draft,
  findings: Findings,
): void {
  if (device === undefined || ip === undefined) {
    findings.problem(place, `${word} must be "${word} INTERFACE ADDRESS"`);
    return;
  }
  const address = canonicalIp(ip);
  const why =
    address === undefined ? 'it is no IP address, and names are not looked up' : unusableIp(address);
  draft.media.push({ device: linkName(device), ip: why === undefined ? address : undefined, place });
  if (why !== undefined) findings.note(place, `the address ${ip} of ${word} is left out: ${why}`);
}

function readPings(words: readonly string[], place: Place, draft: Draft, findings: Findings): void {
  for (const word of words) {
    const ip = canonicalIp(word);
    const why = ip === undefined ? 'it is no IP address, and names are not looked up' : unusableIp(ip);
    if (ip === undefined || why !== undefined) findings.note(place, `ping ${word} is left out: ${why}`);
    else if (!draft.pings.some(({ value }) => value === ip)) draft.pings.push({ value: ip, place });
  }
}

function readAutoFailback({ values, place }: Directive, draft: Draft, findings: Findings): void {
  const word = values[0]?.toLowerCase() ?? '';
  if (word === 'legacy')
    findings.note(place, 'auto_failback legacy became "on": services go back to their node, as they did');
  else if (!TRUE.has(word) && !FALSE.has(word)) {
    findings.problem(place, `auto_failback must be on, off or legacy${not(values.slice(0, 1))}`);
    return;
  }
  draft.autoFailback = { value: FALSE.has(word) ? 'off' : 'on', place };
}

function readPacemaker({ word, values: [value = ''], place }: Directive, _: Draft, findings: Findings): void {
  // Without a value the directive changed nothing.
  if (value === '' || FALSE.has(value.toLowerCase())) return;
  const message = `${word} ${value}: the services of this cluster stand in Pacemaker's CIB, not in haresources, and that is not read`;
  findings.problem(
    place,
    `${message}; write them as <service> elements (docs/cluster-xml.md), and import ha.cf without this line`,
  );
}

function readRespawn({ word, words, place }: Directive, _: Draft, findings: Findings): void {
  const program = words[1] ?? words[0];
  if (program === undefined) {
    findings.note(place, `${word} names no program`);
    return;
  }
  const name = program.split('/').at(-1) ?? program;
  const instead: Readonly<Record<string, string>> = {
    ipfail:
      'ping targets only keep a node that is cut off from fencing; for a move when a router is out of reach, see <health> in docs/cluster-xml.md',
    dopd: 'DRBD asks Picket through its fence-peer handler instead of dopd',
    ccm: 'Picket does this itself',
  };
  findings.note(
    place,
    `${word} ${program} is left out: ${instead[name] ?? 'let systemd run it, or make it a <process> of a service'}`,
  );
}

/** End of a message: the wrong value, if there is one. */
function not(values: readonly string[]): string {
  return values.length === 0 ? '' : `, not "${values.join(' ')}"`;
}

/** Name of a link, which is that of its interface; an alias such as eth0:1 has a character that names can't have. */
function linkName(device: string): string {
  return device.replaceAll(/[^\w.@+-]/g, '-');
}
