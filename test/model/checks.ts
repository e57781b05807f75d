/** The checks that run.ts runs, each with its model, bounds, switches and expected result. */

export interface Check {
  readonly name: string;
  /** README.md describes what each model checks. */
  readonly model: 'picket.pml' | 'rest.pml' | 'race.pml' | 'self-fence.pml' | 'witness.pml';
  /** -D options of the model. */
  readonly options: readonly string[];
  /** `exact` stores every state. `bits` stores one bit per state, so it may skip some. */
  readonly search: 'exact' | 'bits';
  /** The time limit. */
  readonly seconds: number;
  readonly expect: /** The search completes without a violation. */
    | 'safe'
    /** No violation within the time limit, which is not a proof. */
    | 'safe so far'
    | 'violation'
    /** Another measure compensates for the disabled one, so the search completes without a violation. */
    | 'second line';
  readonly quick: boolean;
}

type Bounds = Readonly<Record<string, number>>;

/** Two nodes. Links are cut only where a check says so, because the model already includes lost messages. */
const TWO: Bounds = { EMAX: 3, CUTS: 0, STOPS: 0 };
const THREE: Bounds = { N: 3, EMAX: 4, CUTS: 0, STOPS: 0, STARTS: 2, LIVES: 2 };
const REST: Bounds = { LOSSES: 1, CRASHES: 1 };

function options(bounds: Bounds, switches = ''): readonly string[] {
  return [...Object.entries(bounds).map(([key, value]) => `${key}=${value}`), ...switches.split(' ')].filter(
    (option) => option !== '',
  );
}

/** Encodes a sequence of proposed views. Each is the proposer's digit followed by the members as a bit mask. */
function script(views: string): Bounds {
  const list = views.split(' ').map(Number);
  const slots = Array.from({ length: 8 }, (_, at) => [`VIEW${at + 1}`, list[at] ?? 99] as const);
  return { SCRIPT: list.length, ...Object.fromEntries(slots) };
}

function two(name: string, bounds: Bounds, quick = false): Check {
  const all = { ...TWO, ...bounds };
  return {
    name: `2 nodes, ${name}`,
    model: 'picket.pml',
    options: options(all),
    search: 'exact',
    seconds: 900,
    expect: 'safe',
    quick,
  };
}

function three(views: string, bounds: Bounds, what = '', switches = ''): Check {
  const all = { ...THREE, ...script(views), ...bounds };
  return {
    name: `3 nodes, views ${views}${what}`,
    model: 'picket.pml',
    options: options(all, switches),
    search: 'exact',
    seconds: 900,
    expect: 'safe',
    quick: false,
  };
}

function rest(name: string, bounds: Bounds): Check {
  const all = { ...REST, ...bounds };
  return {
    name: `3 nodes converge, ${name}`,
    model: 'rest.pml',
    options: options(all),
    search: 'exact',
    seconds: 900,
    expect: 'safe',
    quick: false,
  };
}

function broken(switches: string, bounds: Bounds = {}, quick = false): Check {
  const isThree = 'SCRIPT' in bounds;
  const all = { ...(isThree ? THREE : TWO), ...bounds };
  return {
    name: `${switches} (${isThree ? 3 : 2} nodes)`,
    model: 'picket.pml',
    options: options(all, switches),
    search: isThree ? 'exact' : 'bits',
    seconds: 900,
    expect: 'violation',
    quick,
  };
}

function diverges(switches: string): Check {
  return {
    ...rest(switches, {}),
    name: `${switches} (3 nodes converge)`,
    options: options(REST, switches),
    expect: 'violation',
    quick: true,
  };
}

function redundant(switches: string, bounds: Bounds = {}): Check {
  return { ...broken(switches, bounds), search: 'exact', expect: 'second line' };
}

function race(name: string, bounds: Bounds, quick = false): Check {
  return {
    ...two(name, bounds, quick),
    name: `fence race, ${name}`,
    model: 'race.pml',
    options: options(bounds),
  };
}

function brokenRace(switches: string, bounds: Bounds): Check {
  return { ...race(switches, bounds), options: options(bounds, switches), expect: 'violation' };
}

function selfFence(switches: string, expect: Check['expect']): Check {
  return {
    ...two('', {}, switches === ''),
    name: `self-fencing, ${switches || 'all rules'}`,
    model: 'self-fence.pml',
    options: options({}, switches),
    expect,
  };
}

function optionalWitness(switches: string): Check {
  return {
    ...selfFence(switches, switches === '' ? 'safe' : 'violation'),
    name: `optional witness, ${switches || 'all rules'}`,
    model: 'witness.pml',
    quick: false,
  };
}

/** Node 0 is lost and confirmed down on the isolated node 2. Node 0 boots and joins 1. Later, 1 alone meets 2. */
const STALE_PROOF: Bounds = { ...script('26 24 13 12 16'), CRASHES: 0, VOUCHES: 1, WORDS: 1 };
/**
 * Node 1 is fenced and boots alone, and 2 is confirmed down there. Node 2 boots, meets 0 and starts the service.
 * Node 0 restarts and meets 1.
 */
const EARLY_CONFIRMATION: Bounds = { ...script('5 5 13'), CRASHES: 2, VOUCHES: 1 };
/** Node 1 announces its departure but stays. Node 2 returns and continues with 0. */
const WITHDRAWN_LEAVE: Bounds = { ...script('3 5'), CRASHES: 1, LEAVES: 1 };
/** After that, node 0 loses its ledger and meets 1, which is out of date. The witness's vote is lost and regained. */
const BLANK: Bounds = { ...script('13 13'), TOOK_BACK: 1, CRASHES: 1, BLANKS: 1, WITNESS: 2 };
/** Nodes 0 and 2 lose contact, and each can form a view with 1. */
const DUEL: Bounds = { ...script('3 26'), DUEL: 1, CRASHES: 0, LATE: 1 };

export const CHECKS: readonly Check[] = [
  two('3 epochs, 1 crash, 1 cut', { CUTS: 1 }, true),
  two('3 epochs, 1 crash, 1 cut, 1 stop', { CUTS: 1, STOPS: 1 }),
  two('3 epochs, 2 crashes', { CRASHES: 2, LIVES: 4 }),
  two('4 epochs, 1 crash', { EMAX: 4, LIVES: 4 }),
  two('2 epochs, 1 crash, 1 cut, 1 stop, late power-offs', { EMAX: 2, CUTS: 1, STOPS: 1, LATE: 1 }),
  two('3 epochs, 1 crash, 1 cut, an operator confirmation', { CUTS: 1, VOUCHES: 1 }),
  two('3 epochs, 1 crash, a node that leaves, or cancels its departure', { LEAVES: 1 }),
  three('16 13 27', { CRASHES: 1 }),
  three('27 13 26', { CRASHES: 1 }),
  three('13 26 17', { CRASHES: 1 }),
  three('16 7 26 16', { CRASHES: 1 }),
  three('16 1 26', { CRASHES: 0 }),
  three('26 24 13 12 16', STALE_PROOF),
  three('5 5 13', EARLY_CONFIRMATION, ', an operator confirmation before the first view'),
  three('3 5', WITHDRAWN_LEAVE, ', a node that leaves, or cancels its departure'),
  three('3 5', WITHDRAWN_LEAVE, ', a majority keeps its proofs after a restart', 'TRUST_OLD'),
  three('13 13', BLANK, ', a lost ledger after a withdrawn leave announcement'),
  three('16 13', { CRASHES: 1, LATE: 1 }, ', late power-offs and activations'),
  three('3 26', DUEL, ', no mutual fencing (L2)'),
  rest('a message is lost, a daemon restarts', {}),
  rest('two messages are lost, a daemon restarts', { LOSSES: 2 }),
  rest('a message is lost, two daemons restart', { CRASHES: 2 }),
  {
    name: '3 nodes, any view, 2 epochs, 1 crash',
    model: 'picket.pml',
    options: options({ N: 3, EMAX: 2, CUTS: 0, STOPS: 0, LIVES: 2 }),
    search: 'bits',
    seconds: 45,
    expect: 'safe so far',
    quick: false,
  },
  broken('NO_FENCE'),
  broken('SHOT_IS_OFF'),
  broken('FENCE_UNBOUND', {}, true),
  broken('NEW_BOOT'),
  broken('STOP_FAILED', { STOPS: 1 }, true),
  broken('NO_REPORT', {}, true),
  broken('IN_HAND', {}, true),
  broken('ORPHANS'),
  broken('ANY_EPOCH'),
  broken('MISSING_GONE', {}, true),
  broken('TRUST_OLD', { CUTS: 1, VOUCHES: 1 }),
  broken('LEFT_BY_WORD', { LEAVES: 1 }),
  broken('PLACE_ON_LEFT', { LEAVES: 1 }),
  broken('NO_QUORUM', { ...script('16 1 26'), CRASHES: 0 }),
  broken('STAMPS_ONLY', STALE_PROOF),
  broken('WORD_STANDS', EARLY_CONFIRMATION),
  broken('OLD_STAMP', WITHDRAWN_LEAVE),
  broken('TRUST_BLANK', BLANK),
  broken('BLANK_SPENT', BLANK),
  broken('FOLLOW_TARGET', DUEL),
  diverges('NO_REMINDER'),
  diverges('REMIND_ONLY'),
  broken('HALF INSTALL_SOME NO_ALL_ACK', { CUTS: 1 }),
  broken('HALF INSTALL_SOME TRUST_OLD', { CUTS: 1 }),
  redundant('HALF'),
  redundant('HALF_JOINS'),
  redundant('INSTALL_SOME'),
  redundant('NO_ALL_ACK'),
  redundant('NO_PERSIST'),
  redundant('ANY_INCARNATION'),
  redundant('PROOF_OF_ANY'),
  redundant('NO_DOUBTS'),
  redundant('NO_WAIT'),
  redundant('SAME_EPOCH'),
  redundant('POOR_START', BLANK),
  race('1 cut, 2 pauses', { PAUSES: 2 }),
  race('2 cuts, 1 pause', { CUTS: 2, PAUSES: 1 }),
  race('1 cut, 1 stall, 1 crash or power loss', { STALLS: 1, DEATHS: 1 }),
  race('1 cut, 1 pause, a false off for the first node', { PAUSES: 1, LIAR: 0 }, true),
  race('1 cut, 1 pause, a false off for the second node', { PAUSES: 1, LIAR: 1 }),
  race('2 cuts, a false off', { CUTS: 2, LIAR: 0 }),
  race('fast_failover on the first node only', { PAUSES: 1, LIAR: 1, FAST: 1 }),
  race('fast_failover on the second node only', { PAUSES: 1, LIAR: 0, FAST: 2 }),
  race('brief cuts cause no fence', { BRIEF: 1, CUTS: 3 }),
  race('brief daemon stalls cause no fence', { BRIEF: 1, CUTS: 0, STALLS: 3 }),
  race('a dead node is fenced', { PROMPT: 1, CUTS: 0, DEATHS: 1 }),
  brokenRace('NO_PROBE', { BRIEF: 1, CUTS: 0, STALLS: 1 }),
  brokenRace('NO_LIMIT', { BRIEF: 1 }),
  brokenRace('EXACT_TIMER', { PAUSES: 1 }),
  brokenRace('FED_SINCE', { PAUSES: 1 }),
  brokenRace('OWN_GAP', { PAUSES: 2 }),
  brokenRace('NO_YIELD', { PAUSES: 1 }),
  brokenRace('STALE', { PAUSES: 1 }),
  brokenRace('ANY_VIEW', { PAUSES: 1 }),
  brokenRace('EARLY_TURN', { PAUSES: 2 }),
  brokenRace('OFF_LATE', { LIAR: 0 }),
  brokenRace('OFF_BY_SILENCE', { CUTS: 2, LIAR: 0 }),
  brokenRace('OFF_AFTER_GAP', { PAUSES: 1, LIAR: 0 }),
  brokenRace('NO_LEAD', { CUTS: 2, PAUSES: 1 }),
  brokenRace('SLOW_FIRST', {}),
  brokenRace('ANY_PEER', { FAST: 2 }),
  brokenRace('STALL_AFTER_OFF', { PAUSES: 1, LIAR: 0 }),
  brokenRace('REVERSED', { CUTS: 2, PAUSES: 1 }),
  selfFence('', 'safe'),
  selfFence('RELEASED_WITNESS', 'safe'),
  selfFence('TIMEOUTS=1 INSTANT_WRITE NO_CLOSE', 'safe'),
  selfFence('TIMEOUTS=0 INSTANT_WRITE NO_CLOSE', 'violation'),
  selfFence('TIMEOUTS=1 NO_CLOSE', 'violation'),
  selfFence('TIMEOUTS=1 INSTANT_WRITE', 'violation'),
  selfFence('TIMEOUTS=2', 'violation'),
  selfFence('NO_LEASE', 'violation'),
  selfFence('NO_WITNESS', 'violation'),
  selfFence('VOTE_ENDS', 'violation'),
  selfFence('IDLE_LEASE', 'violation'),
  selfFence('BLIND_OPEN', 'violation'),
  selfFence('NO_LOCK', 'violation'),
  selfFence('SOFTWARE=2', 'safe'),
  selfFence('SOFTWARE=4', 'violation'),
  selfFence('KEEPER', 'safe'),
  selfFence('KEEPER RELEASED_WITNESS', 'safe'),
  selfFence('KEEPER SOFTWARE=2', 'safe'),
  selfFence('KEEPER UNCOUNTED_GRANT', 'violation'),
  selfFence('KEEPER LATE_SETTINGS', 'violation'),
  selfFence('KEEPER LATE_CLOCK', 'violation'),
  selfFence('HOSTS', 'safe'),
  selfFence('HOSTS LATE_RECORD', 'violation'),
  selfFence('HOSTS STILL_VOUCHING', 'violation'),
  selfFence('HOSTS OLD_REPORT', 'violation'),
  ...[
    '',
    'NO_NEUTRAL',
    'NO_WITNESS_CHECK',
    'NO_VOTE_FIRST',
    'KEEP_AFTER_BOOT',
    'NO_SURVIVAL_CHECK',
    'TRUST_DEPARTURE',
    'KEEP_ANY_DEPARTURE',
  ].map(optionalWitness),
];
