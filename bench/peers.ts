/** bench:peers compares the same failures under Picket, Pacemaker with Corosync, and Heartbeat on one machine. */
import { existsSync } from 'node:fs';
import { loadavg } from 'node:os';
import { type Disturbance, restartBmc, stallDaemon, unplugLinks } from '#test/lab/disturbances.ts';
import { labMissing } from '#test/lab/lab.ts';
import { options } from './lib/args.ts';
import { installed } from './lib/installed.ts';
import { progress, report, spread } from './lib/stats.ts';
import type { Contender } from './peers/contender.ts';
import { crash, type Fault, falseAlarm, powerLoss, pulledCords } from './peers/faults.ts';
import { heartbeat } from './peers/heartbeat.ts';
import { defaultPacemakers, quickPacemaker, redfishPacemakers, tunedPacemaker } from './peers/pacemaker.ts';
import { type Peer, peerContender } from './peers/peer.ts';
import { defaultPickets, type Setup, tunedPicket } from './peers/picket.ts';
import { isAlone, runRound, type Trial } from './peers/rounds.ts';

const HELP = `Usage: npm run bench:peers -- [--runs N] [--rows A,B] [--peers A,B]

Inject a fault into the node that runs the services, and measure how each cluster manager reacts. Requires root.
Installs nothing, and skips a cluster manager that is missing. Each ratio is that manager's median divided by Picket's
slowest median, so above 1 Picket is faster. overheadMs is Picket's verdictToStartMs minus the fence agent's run time.

  --runs N   number of rounds (3)
  --rows     (all)
    As set up by picket init with a witness, the time from the failure of either node to the start of its service:
      power        the host is powered off, and its BMC stays up
      crash        the kernel crashes, and the BMC timer shows that
      no-evidence  the kernel crashes, and the host has no access to the BMC timer
      redfish      a power-off, with Redfish at 0.8 s per new connection and 0.1 s per further request
      cords        all power cords are pulled, so the BMC is off too
    The same without a witness:
      alone-power, alone-crash, alone-no-evidence
    With a witness, the number of rounds in which a node was fenced or reset, or a service was restarted:
      stall      the daemon is stopped for 8 s
      links      all heartbeat links are down for 8 s, including the link to the witness
      bmc        the BMC restarts, which takes 8 s
    With a timeout of 1 s:
      tuned      time from a crash to the start of one service; Picket uses its built-in fence_ipmi
      ipmilan    the same, but Picket uses fence_ipmilan, as Pacemaker does
      hundred    time from the confirmed fence to the last of 100 starts, with the same fence and resource agents for all
  --peers    (all)
      pacemaker-coordinator  default settings, and the coordinator fails
      pacemaker-member       default settings, and the other node fails
      redfish-coordinator, redfish-member  the same two with fence_redfish
      pacemaker-tuned        Corosync token 1 s, fence_ipmilan with power_wait=0
      pacemaker-quick        also tuned for two nodes: consensus 100 ms, and the node stays off. Not in hundred
      heartbeat              keepalive 200 ms, deadtime 1 s, external/ipmi. Not in hundred`;

interface Row {
  readonly name: string;
  /** Rows of one group share their rounds, and the trials that they have in common. */
  readonly group: 'failures' | 'alarms' | 'tuned' | 'hundred';
  readonly fault: Fault;
  /** Whether Picket is idle for most of the failover, so that its trials can overlap. */
  readonly waitsForTimeout?: boolean;
  readonly pickets: readonly Contender[];
  readonly peers: readonly Peer[];
}

const TUNED = [tunedPacemaker, quickPacemaker, heartbeat];
const PEERS = [...defaultPacemakers, ...redfishPacemakers, ...TUNED];
const RECOMMENDED: Setup = { witness: true, bmcWatchdog: true };
const ALONE: Setup = { bmcWatchdog: true };
const failure = (name: string, fault: Fault, setup: Setup, peers = defaultPacemakers): Row => ({
  name,
  group: 'failures',
  fault,
  pickets: defaultPickets(setup),
  peers,
});
const alarm = (name: string, disturbance: Disturbance): Row => ({
  name,
  group: 'alarms',
  fault: falseAlarm(disturbance),
  pickets: defaultPickets(RECOMMENDED),
  peers: defaultPacemakers.slice(-1),
});
const ipmilan = { fault: crash, pickets: [tunedPicket('fence_ipmilan')] };
const ROWS: readonly Row[] = [
  failure('power', powerLoss, RECOMMENDED),
  failure('crash', crash, RECOMMENDED),
  { ...failure('no-evidence', crash, { witness: true }), waitsForTimeout: true },
  failure('redfish', powerLoss, { witness: true, redfish: true }, redfishPacemakers),
  // With only a BMC, Pacemaker never fails over.
  { ...failure('cords', pulledCords, RECOMMENDED, []), waitsForTimeout: true },
  failure('alone-power', powerLoss, ALONE),
  failure('alone-crash', crash, ALONE),
  { ...failure('alone-no-evidence', crash, {}), waitsForTimeout: true },
  alarm('stall', stallDaemon),
  alarm('links', unplugLinks),
  alarm('bmc', restartBmc),
  { name: 'tuned', group: 'tuned', fault: crash, pickets: [tunedPicket('fence_ipmi')], peers: TUNED },
  { name: 'ipmilan', group: 'tuned', ...ipmilan, peers: TUNED },
  { name: 'hundred', group: 'hundred', ...ipmilan, peers: [tunedPacemaker] },
];

const { numbers, lists } = options(HELP, { runs: 3 }, [], {
  rows: ROWS.map(({ name }) => name),
  peers: PEERS.map(({ name }) => name),
});
const absent = await labMissing();
if (absent !== undefined) {
  progress(`bench:peers ${absent}`);
  process.exit(1);
}

const skipped: Record<string, string> = {};
const present = PEERS.filter(({ name, needs }) => {
  if (!lists.peers.includes(name)) return false;
  const missing = needs.find((file) => !existsSync(file));
  if (missing !== undefined) skipped[name] = `${missing} is not installed`;
  return missing === undefined;
});
for (const [name, why] of Object.entries(skipped)) progress(`${name}: skipped because ${why}`);

/** Pacemaker idles for the first 6 s of a failover and needs 4 s for the rest, so the busy phases do not coincide. */
const PACEMAKER_OVERLAP_MS = 5_000;
const PICKET_OVERLAP_MS = 1_000;

function trialOf({ name, group, fault, waitsForTimeout }: Row, contender: Contender, isPeer: boolean): Trial {
  const ownOverlap = waitsForTimeout ? PICKET_OVERLAP_MS : undefined;
  const overlap = isPeer && group === 'failures' ? PACEMAKER_OVERLAP_MS : ownOverlap;
  return {
    label: `${name}, ${contender.name}`,
    contender,
    fault,
    services: group === 'hundred' ? 100 : 1,
    // False alarms are not timed, so they all run concurrently.
    overlapAfterMs: group === 'alarms' ? 0 : overlap,
    outcomes: [],
  };
}

async function compare(rows: readonly Row[]): Promise<readonly object[]> {
  const shared: Trial[] = [];
  const sharedTrial = (row: Row, peer: Peer): Trial => {
    const known = shared.find(({ contender, fault }) => contender.name === peer.name && fault === row.fault);
    const trial = known ?? trialOf(row, peerContender(peer), true);
    if (known === undefined) shared.push(trial);
    return trial;
  };
  const plans = rows.map((row) => ({
    row,
    own: row.pickets.map((picket) => trialOf(row, picket, false)),
    peers: row.peers.filter((peer) => present.includes(peer)).map((peer) => sharedTrial(row, peer)),
  }));
  const trials = [...plans.flatMap(({ own }) => own), ...shared];
  // Idle clusters use CPU time too, so the trials that run alone get a batch of their own.
  const batches = [...Map.groupBy(trials, isAlone).values()];
  for (let round = 1; round <= numbers.runs; round++)
    for (const batch of batches) await runRound(round, batch);
  return plans.map(({ row, own, peers }) => summarize(row, own, peers));
}

function summarize({ name, group }: Row, own: readonly Trial[], peers: readonly Trial[]): object {
  const values = ({ outcomes }: Trial, key: string) => outcomes.map((outcome) => outcome[key] ?? Number.NaN);
  const each = (trials: readonly Trial[], figures: (trial: Trial) => object) =>
    Object.fromEntries(
      trials.map((trial) => [
        trial.contender.name,
        { settings: trial.contender.settings, runs: trial.outcomes.length, ...figures(trial) },
      ]),
    );
  if (group === 'alarms') {
    const counts = (trial: Trial) => ({
      fenced: values(trial, 'fenced').filter((nodes) => nodes > 0).length,
      bothFenced: values(trial, 'fenced').filter((nodes) => nodes > 1).length,
      restarted: values(trial, 'restarted').filter((starts) => starts > 0).length,
    });
    return { row: name, picket: each(own, counts), peers: each(peers, counts) };
  }
  const time = group === 'hundred' ? 'fencedToAllStarted' : 'failureToStart';
  const ms = (trial: Trial, key = time) => spread(values(trial, key));
  const slowest = Math.max(...own.map((trial) => ms(trial).median));
  return {
    row: name,
    time,
    picket: each(own, (trial) => ({
      ms: ms(trial),
      verdictToStartMs: ms(trial, 'verdictToStart'),
      overheadMs: ms(trial, 'overhead'),
    })),
    peers: each(peers, (trial) => ({
      ms: ms(trial),
      ratio: Math.round((ms(trial).median / slowest) * 100) / 100,
    })),
  };
}

// Otherwise the first clusters would wait for the build, and then all boot simultaneously.
await installed();
const before = loadavg()[0];
const chosen = ROWS.filter(({ name }) => lists.rows.includes(name));
const rows: object[] = [];
for (const group of Map.groupBy(chosen, ({ group }) => group).values()) rows.push(...(await compare(group)));
report({ bench: 'peers', runs: numbers.runs, rows, skipped, load: [before, loadavg()[0]] });
