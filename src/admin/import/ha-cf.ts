/** Reads ha.cf. Every directive is either imported, or reported with its line number and the reason. */
import { canonicalIp, unusableIp } from '#src/base/address.ts';
import type { Millis } from '#src/base/ports.ts';
import { didYouMean } from '#src/base/suggest.ts';
import { COMMENT_HINT, type Findings, hinted, type Place } from './findings.ts';
import { type Directive, parseHeartbeatTime, readDirectives, type SourceText } from './ha-cf-lines.ts';
import { isMark, withoutComment } from './remarks.ts';

export interface Given<T> {
  readonly value: T;
  readonly place: Place;
}

/** A heartbeat network. There is one per ha.cf line, so an interface may appear more than once. */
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
  /** False if an error may have left `nodes` incomplete. Unknown node names are then not reported as further errors. */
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
  ping_group: ({ args, place }, draft, findings) => {
    readPings(args.slice(1), place, draft, findings);
    if (args[0] !== undefined)
      findings.note(place, `the addresses in ping_group ${args[0]} are treated as separate ping targets`);
  },
  auto_failback: readAutoFailback,
  nice_failback: ({ values, place }, draft, findings) => {
    // nice_failback is the old, inverted option: services stay where they are.
    const nice = TRUE.has(values[0]?.toLowerCase() ?? '');
    draft.autoFailback = { value: nice ? 'off' : 'on', place };
    const line = ['nice_failback', ...values.slice(0, 1)].join(' ');
    findings.note(place, `${line} was converted to auto_failback="${draft.autoFailback.value}"`);
  },
  stonith: (directive, draft) => void draft.stonith.push(directive),
  stonith_host: (directive, draft) => void draft.stonith.push(directive),
  crm: readPacemaker,
  pacemaker: readPacemaker,
  autojoin: ({ values, place }, _draft, findings) => {
    if ((values[0] ?? 'none').toLowerCase() !== 'none')
      findings.note(place, `autojoin ${values[0]}: only the nodes listed in the file can join the cluster`);
  },
  respawn: readRespawn,
  failfast: readRespawn,
};

// ha.cf directives that have no equivalent in cluster.xml, each with the reason shown to the administrator.

const JOURNAL = 'Picket logs to the journal; set the log level with PICKET_LOG in the environment of picketd';
const WIRE = "it applies to Heartbeat's protocol, which Picket does not use";
const SERIAL = 'Picket communicates only over IP networks';
const SYSTEMD = 'this is configured in picket.service';
const CRM = 'it applies only to Pacemaker';

const SKIPPED: Readonly<Record<string, string>> = {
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
  hbgenmethod: 'Picket identifies each start of a node by its boot ID and a counter on disk',
  uuidfrom: 'nodes are identified by nodeid',
  serial: `${SERIAL}; replace the serial line with a second network`,
  baud: SERIAL,
  hopfudge: SERIAL,
  openais: SERIAL,
  rds: SERIAL,
  hbaping: 'Picket pings IP addresses only',
  ping6: 'add <ping address="..."/> manually to use the address as a tiebreaker between two nodes',
  realtime: SYSTEMD,
  rtprio: SYSTEMD,
  normalpoll: SYSTEMD,
  coredumps: SYSTEMD,
  coreroot: SYSTEMD,
  memreserve: SYSTEMD,
  env: SYSTEMD,
  apiauth: 'access is controlled by the group of the socket /run/picket/control.sock',
  deadping: 'Picket pings its targets only when a node is lost, not continuously',
  use_apphbd: 'systemd restarts picketd when it hangs (WatchdogSec)',
  watchdog:
    'to reset a host that hangs, add <watchdog device="/dev/watchdog"/> to cluster.xml (see docs/watchdog.md)',
  quorum_server: 'use picket-witness on a third host instead; see docs/witness.md',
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
  const known = [...Object.keys(READERS), ...Object.keys(SKIPPED)];
  for (const directive of readDirectives(source)) {
    const { keyword: word, written, place } = directive;
    const read = Object.hasOwn(READERS, word) ? READERS[word] : undefined;
    if (read !== undefined) {
      const before = findings.problems.length;
      const meant = withoutComment(directive, findings);
      if (word === 'node' && findings.problems.length > before) draft.hasAllNodes = false;
      if (meant !== undefined) read(meant, draft, findings);
    } else if (Object.hasOwn(SKIPPED, word)) findings.note(place, `${word} is skipped: ${SKIPPED[word]}`);
    else {
      const message = `"${written}" is not an ha.cf directive`;
      findings.problem(
        place,
        isMark(written) ? `${message}; ${COMMENT_HINT}` : hinted(message, didYouMean(word, known)),
      );
    }
  }
  const whole = { file: source.file, line: undefined };
  if (draft.nodes.length === 0 && draft.hasAllNodes) {
    findings.problem(whole, 'no nodes are defined; add "node NAME ..." with all cluster nodes');
    draft.hasAllNodes = false;
  }
  if (draft.media.length === 0)
    findings.problem(whole, 'no network is defined; add a bcast, mcast or ucast line');
  return draft;
}

function readTime(name: (typeof TIMES)[number]): Reader {
  return ({ values, place }, draft, findings) => {
    const value = parseHeartbeatTime(values.join(''));
    if (value !== undefined) draft.times[name] = { value, place };
    else
      findings.problem(
        place,
        `${name} must be a duration such as 10, 1.5 or 500ms${not(values)}; a number without a unit means seconds`,
      );
  };
}

function readNode({ values, place }: Directive, draft: Draft, findings: Findings): void {
  if (values.length === 0) findings.problem(place, 'node requires at least one node name');
  for (const value of values) {
    const duplicate = draft.nodes.find((node) => node.value.toLowerCase() === value.toLowerCase());
    if (duplicate === undefined) draft.nodes.push({ value, place });
    else findings.note(place, `node ${value} is already listed on line ${duplicate.place.line}`);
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
    const message = `udpport ${port} applies to all links; Heartbeat applied it only to links defined after it`;
    findings.note(place, message);
  }
}

function readMulticast(
  { keyword: word, args: [device, , port], place }: Directive,
  draft: Draft,
  findings: Findings,
): void {
  if (device === undefined) {
    findings.problem(place, `${word} requires an interface`);
    return;
  }
  draft.media.push({ device: linkName(device), ip: undefined, place });
  if (port !== undefined && port !== String(draft.port ?? 694))
    findings.note(place, `port ${port} of ${word} is skipped: udpport applies to all links`);
}

function readUnicast(
  { keyword: word, args: [device, ip], place }: Directive,
  draft: Draft,
  findings: Findings,
): void {
  if (device === undefined || ip === undefined) {
    findings.problem(place, `${word} must be "${word} INTERFACE ADDRESS"`);
    return;
  }
  const address = canonicalIp(ip);
  const why =
    address === undefined ? 'it is not an IP address, and host names are not resolved' : unusableIp(address);
  draft.media.push({ device: linkName(device), ip: why === undefined ? address : undefined, place });
  if (why !== undefined) findings.note(place, `the ${word} address ${ip} is skipped: ${why}`);
}

function readPings(args: readonly string[], place: Place, draft: Draft, findings: Findings): void {
  for (const word of args) {
    const ip = canonicalIp(word);
    const why =
      ip === undefined ? 'it is not an IP address, and host names are not resolved' : unusableIp(ip);
    if (ip === undefined || why !== undefined) findings.note(place, `ping ${word} is skipped: ${why}`);
    else if (!draft.pings.some(({ value }) => value === ip)) draft.pings.push({ value: ip, place });
  }
}

function readAutoFailback({ values, place }: Directive, draft: Draft, findings: Findings): void {
  const word = values[0]?.toLowerCase() ?? '';
  if (word === 'legacy')
    findings.note(
      place,
      'auto_failback legacy was converted to "on": services still move back to their preferred node',
    );
  else if (!TRUE.has(word) && !FALSE.has(word)) {
    findings.problem(place, `auto_failback must be on, off or legacy${not(values.slice(0, 1))}`);
    return;
  }
  draft.autoFailback = { value: FALSE.has(word) ? 'off' : 'on', place };
}

function readPacemaker(
  { keyword: word, values: [value = ''], place }: Directive,
  _: Draft,
  findings: Findings,
): void {
  // Without a value, the directive had no effect.
  if (value === '' || FALSE.has(value.toLowerCase())) return;
  const message = `${word} ${value}: this cluster defines its services in Pacemaker's CIB instead of haresources`;
  findings.problem(place, `${message}; import the CIB instead: picket config import --cib FILE`);
}

function readRespawn({ keyword: word, args, place }: Directive, _: Draft, findings: Findings): void {
  const program = args[1] ?? args[0];
  if (program === undefined) {
    findings.note(place, `${word} does not specify a program`);
    return;
  }
  const name = program.split('/').at(-1) ?? program;
  const instead: Readonly<Record<string, string>> = {
    ipfail:
      'ping targets only prevent an isolated node from fencing; to move services when a router is unreachable, see <health> in docs/cluster-xml.md',
    dopd: 'DRBD contacts Picket through its fence-peer handler instead of dopd',
    ccm: 'Picket manages membership itself',
  };
  findings.note(
    place,
    `${word} ${program} is skipped: ${instead[name] ?? 'run it with systemd, or as a <process> in a service'}`,
  );
}

/** A message suffix that quotes the invalid value, if there is one. */
function not(values: readonly string[]): string {
  return values.length === 0 ? '' : `, not "${values.join(' ')}"`;
}

/** Links are named after their interface. An alias such as eth0:1 contains a character that is invalid in names. */
function linkName(device: string): string {
  return device.replaceAll(/[^\w.@+-]/g, '-');
}
