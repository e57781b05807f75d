/**
 * Encodes Picket's most frequent requests in libvirt's RPC protocol (src/remote/remote_protocol.x), and decodes the
 * replies into the text or values that virsh would print.
 */
import type { Reading } from './readings.ts';
import { QEMU_PROGRAM } from './rpc.ts';
import { createXdrReader, joined, sizeParameter, text, textParameter, word, type XdrReader } from './xdr.ts';

export interface Request {
  /** Name of the guest; undefined when the request is not about one. */
  readonly guest: string | undefined;
  readonly procedure: number;
  /** Absent for libvirt's main protocol. */
  readonly program?: number;
  /** `domain` is libvirt's encoded reference to the guest, or empty if there is no guest. */
  readonly content: (domain: Uint8Array) => Uint8Array;
  readonly answer: (reply: Uint8Array) => string | Reading;
  /** Whether the request is only made for a guest that is off. */
  readonly inactiveOnly: boolean;
}

/** The given options and their values. Flags have an empty value. */
type Given = ReadonlyMap<string, string>;

interface Verb {
  readonly procedure: number;
  /** Options of the verb; true for those that have a value. */
  readonly options: Readonly<Record<string, boolean>>;
  readonly content: (domain: Uint8Array, given: Given) => Uint8Array;
  readonly answer?: (reply: XdrReader, given: Given) => string | Reading;
  readonly inactiveOnly?: true;
}

/** Creates a verb whose options are flag bits. */
function flagged(procedure: number, bits: Readonly<Record<string, number>> = {}): Verb {
  return {
    procedure,
    options: Object.fromEntries(Object.keys(bits).map((option) => [option, false])),
    content: (domain, given) => joined(domain, word(flagsOf(given, bits))),
  };
}

function plain(procedure: number): Verb {
  return { procedure, options: {}, content: (domain) => domain };
}

function flagsOf(given: Given, bits: Readonly<Record<string, number>>): number {
  return [...given.keys()].reduce((sum, option) => sum + (bits[option] ?? 0), 0);
}

/** Lists the names of a guest's snapshots or checkpoints, one per line. `topological` puts parents first. */
function listed(procedure: number, topological: number): Verb {
  const bits = { '--name': 0, '--topological': topological };
  return {
    ...flagged(procedure, bits),
    content: (domain, given) => joined(domain, word(1), word(flagsOf(given, bits))),
    answer: (reply) =>
      Array.from({ length: reply.word() }, () => {
        const name = reply.text();
        readDomain(reply);
        return `${name}\n`;
      }).join(''),
  };
}

/** Reads the XML of the snapshot or checkpoint that `option` names. */
function dumped(procedure: number, option: string): Verb {
  return {
    procedure,
    options: { [option]: true },
    content: (domain, given) => joined(text(given.get(option) ?? ''), domain, word(0)),
    answer: (reply) => reply.text(),
  };
}

/** Returns the name of a domain, and skips its UUID and ID. */
export function readDomain(reader: XdrReader): string {
  const name = reader.text();
  for (let words = 0; words < 5; words += 1) reader.word();
  return name;
}

const MIGRATE_BITS = {
  '--live': 1,
  '--p2p': 2,
  '--tunnelled': 4,
  '--persistent': 8,
  '--suspend': 32,
  '--unsafe': 512,
  '--auto-converge': 8192,
  '--postcopy': 32_768,
  '--parallel': 131_072,
};

const MIGRATE_PARAMETERS: Readonly<Record<string, (value: string) => Uint8Array>> = {
  '--migrateuri': (value) => textParameter('migrate_uri', value),
  '--bandwidth': (value) => sizeParameter('bandwidth', Number(value)),
  '--postcopy-bandwidth': (value) => sizeParameter('bandwidth.postcopy', Number(value)),
  '--available-switchover-bandwidth': (value) => sizeParameter('bandwidth.avail.switchover', Number(value)),
  '--comp-methods': (value) => textParameter('compression', value),
  // 1: the type is a signed integer.
  '--parallel-connections': (value) => joined(text('parallel.connections'), word(1), word(Number(value))),
};

const SHUTDOWN_MODES: Readonly<Record<string, number>> = { acpi: 1, agent: 2 };

const VERBS: Readonly<Record<string, Verb>> = {
  domstate: { ...flagged(212, { '--reason': 0 }), answer: readState },
  domjobinfo: { ...flagged(298), answer: readJob },
  // The content of the reply is irrelevant.
  domstats: {
    procedure: 344,
    options: { '--iothread': false },
    content: (domain) => joined(word(1), domain, word(128), word(0)),
  },
  domtime: flagged(337),
  // An empty device name selects the sum of all disks.
  domblkstat: {
    procedure: 64,
    options: { '--device': true },
    content: (domain, given) => joined(domain, text(given.get('--device') ?? '')),
    answer: readBlockStats,
  },
  dumpxml: {
    ...flagged(14, { '--security-info': 1, '--inactive': 2, '--migratable': 8 }),
    answer: (reply) => reply.text(),
  },
  autostart: {
    procedure: 29,
    options: { '--disable': false },
    content: (domain, given) => joined(domain, word(given.has('--disable') ? 0 : 1)),
  },
  start: { ...flagged(196, { '--force-boot': 8 }), inactiveOnly: true },
  'snapshot-list': listed(274, 1024),
  'snapshot-dumpxml': dumped(186, '--snapshotname'),
  'snapshot-current': { ...flagged(191, { '--name': 0 }), answer: (reply) => reply.text() },
  'checkpoint-list': listed(413, 2),
  'checkpoint-dumpxml': dumped(412, '--checkpointname'),
  resume: plain(28),
  suspend: plain(34),
  destroy: plain(12),
  shutdown: {
    procedure: 258,
    options: { '--mode': true },
    content: (domain, given) => joined(domain, word(SHUTDOWN_MODES[given.get('--mode') ?? ''] ?? 0)),
  },
  domjobabort: plain(164),
  'migrate-postcopy': flagged(364),
  migrate: {
    procedure: 305,
    options: {
      ...Object.fromEntries(Object.keys(MIGRATE_BITS).map((option) => [option, false])),
      ...Object.fromEntries(
        ['--desturi', ...Object.keys(MIGRATE_PARAMETERS)].map((option) => [option, true]),
      ),
    },
    content: migrateContent,
  },
};

/** Translates virsh arguments, starting with the verb, into a request. Undefined if only virsh supports them. */
export function requestFor([name = '', ...rest]: readonly string[], input?: string): Request | undefined {
  if (input !== undefined && name === 'create') return creation(rest, input);
  if (input !== undefined)
    return name === 'define' && !rest.includes('--validate') ? definition(input) : undefined;
  if (name === 'list') return list(rest);
  if (name === 'qemu-monitor-command') return monitorCommand(rest);
  const verb = Object.hasOwn(VERBS, name) ? VERBS[name] : undefined;
  if (verb === undefined) return undefined;
  const given = new Map<string, string>();
  const guests: string[] = [];
  const words = rest.values();
  for (const word of words) {
    if (!word.startsWith('--')) guests.push(word);
    else if (word === '--domain') guests.push(words.next().value ?? '');
    else if (!Object.hasOwn(verb.options, word)) return undefined;
    else given.set(word, verb.options[word] === true ? (words.next().value ?? '') : '');
  }
  const [guest] = guests;
  if (guest === undefined || guests.length > 1) return undefined;
  return {
    guest,
    procedure: verb.procedure,
    content: (domain) => verb.content(domain, given),
    answer: (reply) => verb.answer?.(createXdrReader(reply), given) ?? '',
    inactiveOnly: verb.inactiveOnly === true,
  };
}

/** See src/remote/qemu_protocol.x. */
function monitorCommand([guest, command, ...more]: readonly string[]): Request | undefined {
  if (command?.startsWith('{') !== true || more.length > 0) return undefined;
  return {
    guest,
    program: QEMU_PROGRAM,
    procedure: 1,
    content: (domain) => joined(domain, text(command), word(0)),
    answer: (reply) => createXdrReader(reply).text(),
    inactiveOnly: false,
  };
}

function definition(xml: string): Request {
  return { guest: undefined, procedure: 11, content: () => text(xml), answer: () => '', inactiveOnly: false };
}

/** The domain is destroyed when the connection closes. */
function creation(args: readonly string[], xml: string): Request | undefined {
  if (args.join(' ') !== '--paused --autodestroy /dev/stdin') return undefined;
  const [paused, autodestroy] = [1, 2];
  return { ...definition(xml), procedure: 10, content: () => joined(text(xml), word(paused + autodestroy)) };
}

const [ACTIVE, INACTIVE] = [1, 2];
const LIST_BITS: Readonly<Record<string, number>> = {
  '--name': 0,
  '--all': 0,
  '--transient': 8,
  '--autostart': 1024,
  '--state-running': 16,
  '--state-paused': 32,
  '--state-shutoff': 64,
  '--with-managed-save': 256,
};

/** Lists guest names, one per line. By default, only active guests are listed. */
function list(options: readonly string[]): Request | undefined {
  if (!options.includes('--name') || !options.every((option) => Object.hasOwn(LIST_BITS, option)))
    return undefined;
  const off = options.includes('--state-shutoff') ? INACTIVE : ACTIVE;
  const which = options.includes('--all') ? ACTIVE + INACTIVE : off;
  const flags = options.reduce((sum, option) => sum + (LIST_BITS[option] ?? 0), which);
  return {
    guest: undefined,
    procedure: 273,
    content: () => joined(word(1), word(flags)),
    answer(reply) {
      const reader = createXdrReader(reply);
      const names = Array.from({ length: reader.word() }, () => readDomain(reader));
      return names.map((name) => `${name}\n`).join('');
    },
    inactiveOnly: false,
  };
}

function migrateContent(domain: Uint8Array, given: Given): Uint8Array {
  const parameters = Object.entries(MIGRATE_PARAMETERS).flatMap(([option, encode]) =>
    given.has(option) ? [encode(given.get(option) ?? '')] : [],
  );
  // 1: the optional URI is present.
  const uri = joined(word(1), text(given.get('--desturi') ?? ''));
  const [cookie, flags] = [word(0), word(flagsOf(given, MIGRATE_BITS))];
  return joined(domain, uri, word(parameters.length), ...parameters, cookie, flags);
}

/** virDomainState, with the reasons for each state. */
const STATES: readonly (readonly [state: string, ...reasons: readonly string[]])[] = [
  ['no state', 'unknown'],
  [
    ...['running', 'unknown', 'booted', 'migrated', 'restored', 'from snapshot', 'unpaused'],
    ...['migration canceled', 'save canceled', 'event wakeup', 'crashed', 'post-copy', 'post-copy failed'],
  ] as [string],
  ['idle', 'unknown'],
  [
    ...['paused', 'unknown', 'user', 'migrating', 'saving', 'dumping', 'I/O error', 'watchdog'],
    ...['from snapshot', 'shutting down', 'creating snapshot', 'crashed', 'starting up', 'post-copy'],
    ...['post-copy failed', 'API error'],
  ] as [string],
  ['in shutdown', 'unknown', 'user'],
  [
    ...['shut off', 'unknown', 'shutdown', 'destroyed', 'crashed', 'migrated', 'saved', 'failed'],
    ...['from snapshot', 'daemon'],
  ] as [string],
  ['crashed', 'unknown', 'panicked'],
  ['pmsuspended', 'unknown'],
];

function readState(reply: XdrReader, given: Given): Reading {
  const [state = 'no state', ...reasons] = STATES[reply.word()] ?? [];
  return { state: { state, reason: given.has('--reason') ? (reasons[reply.word()] ?? 'unknown') : '' } };
}

function readBlockStats(reply: XdrReader): string {
  return ['rd_req', 'rd_bytes', 'wr_req', 'wr_bytes'].map((name) => `${name} ${reply.hyper()}\n`).join('');
}

/** virDomainJobType and virDomainJobOperation. */
const JOB_TYPES = ['None', 'Bounded', 'Unbounded', 'Completed', 'Failed', 'Cancelled'];
const JOB_OPERATIONS = [
  ...['Unknown', 'Start', 'Save', 'Restore', 'Incoming migration', 'Outgoing migration', 'Snapshot'],
  ...['Snapshot revert', 'Dump', 'Backup', 'Snapshot delete'],
];

function readJob(reply: XdrReader): Reading {
  const type = reply.word();
  const parameters = new Map(type === 0 ? [] : Array.from({ length: reply.word() }, () => reply.parameter()));
  const value = (name: string) => (parameters.has(name) ? Number(parameters.get(name)) : undefined);
  const operation = value('operation');
  const throttle = value('auto_converge_throttle') ?? 0;
  return {
    job: {
      type: JOB_TYPES[type] ?? 'None',
      operation: operation === undefined ? '' : (JOB_OPERATIONS[operation] ?? 'Unknown'),
      processed: value('data_processed') ?? 0,
      remaining: value('data_remaining') ?? 0,
      total: value('data_total') ?? 0,
      bandwidth: value('memory_bps'),
      iteration: value('memory_iteration'),
      ...(throttle > 0 && { throttle }),
    },
  };
}
