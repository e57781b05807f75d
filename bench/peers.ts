/** bench:peers compares the same failovers under Picket, Pacemaker with Corosync, and Heartbeat on one machine. */
import { existsSync } from 'node:fs';
import { loadavg } from 'node:os';
import { labMissing } from '#test/lab/lab.ts';
import { options } from './lib/args.ts';
import { progress, report, spread } from './lib/stats.ts';
import { heartbeat } from './peers/heartbeat.ts';
import { pacemaker, quickPacemaker } from './peers/pacemaker.ts';
import { type Peer, peerContender } from './peers/peer.ts';
import { type PicketSetup, picketContender } from './peers/picket.ts';
import { type Contender, measure, type Takeover } from './peers/rounds.ts';

const HELP = `Usage: npm run bench:peers -- [--runs N] [--rows A,B] [--peers A,B]

Kill a whole node with SIGKILL, and measure how the survivor fences it through ipmi_sim and starts its services.
Requires root. Installs nothing, and skips a cluster manager that is missing. Each ratio is that manager's median divided
by Picket's, so above 1 Picket is faster. overheadMs is Picket's verdictToStartMs minus the fence agent's run time.

  --runs N   number of runs (5)
  --rows     (all)
      failover   time from kill to the start of one service; Picket uses its built-in fence_ipmi
      ipmilan    the same, but Picket uses fence_ipmilan, as Pacemaker does
      lighter    like failover, but Picket's survivor has the lower fencing priority
      watchdog   like lighter, and Picket feeds the BMC watchdogs
      hundred    time from the confirmed fence to the last of 100 starts, with the same fence and resource agents for all
  --peers    (all)
      pacemaker        Corosync token 1 s, fence_ipmilan with power_wait=0
      pacemaker-quick  also tuned for two nodes: consensus 100 ms, and the node stays off. Not in hundred
      heartbeat        keepalive 200 ms, deadtime 1 s, external/ipmi. Not in hundred`;

interface Row {
  readonly picket: PicketSetup;
  readonly services: number;
  readonly time: keyof Takeover;
  readonly peers: readonly Peer[];
}

const PEERS = [pacemaker, quickPacemaker, heartbeat];
const ONE = { services: 1, time: 'killToStart', peers: PEERS } as const;
const ROWS: readonly Row[] = [
  { ...ONE, picket: { name: 'failover', agent: 'fence_ipmi' } },
  { ...ONE, picket: { name: 'ipmilan', agent: 'fence_ipmilan' } },
  { ...ONE, picket: { name: 'lighter', agent: 'fence_ipmi', isLighter: true } },
  { ...ONE, picket: { name: 'watchdog', agent: 'fence_ipmi', isLighter: true, feedsBmc: true } },
  {
    picket: { name: 'hundred', agent: 'fence_ipmilan' },
    services: 100,
    time: 'fencedToAllStarted',
    peers: [pacemaker],
  },
];

const { numbers, lists } = options(HELP, { runs: 5 }, [], {
  rows: ROWS.map(({ picket }) => picket.name),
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

/** Rows with the same number of services are measured together, and share the runs of the other cluster managers. */
async function compare(services: number, rows: readonly Row[]): Promise<readonly object[]> {
  const peersOf = (row: Row): readonly Peer[] => row.peers.filter((peer) => present.includes(peer));
  const own = new Map(rows.map((row) => [row, picketContender(row.picket)]));
  const peers = [...new Set(rows.flatMap(peersOf))].map(peerContender);
  const runs = await measure([...own.values()], peers, { services, rounds: numbers.runs });
  return [...own].map(([row, picket]) => {
    const figures = ({ name, settings }: Pick<Contender, 'name' | 'settings'>) => ({
      settings,
      runs: runs.get(name)?.length,
      ms: spread((runs.get(name) ?? []).map((times) => times[row.time])),
    });
    const ours = figures(picket);
    const theirs = peersOf(row).map((peer) => {
      const found = figures(peer);
      return [peer.name, { ...found, ratio: Math.round((found.ms.median / ours.ms.median) * 100) / 100 }];
    });
    const of = (time: keyof Takeover) => spread((runs.get(picket.name) ?? []).map((times) => times[time]));
    return {
      row: picket.name,
      time: row.time,
      picket: { ...ours, verdictToStartMs: of('verdictToStart'), overheadMs: of('overhead') },
      peers: Object.fromEntries(theirs),
    };
  });
}

const before = loadavg()[0];
const chosen = ROWS.filter(({ picket }) => lists.rows.includes(picket.name));
const rows: object[] = [];
for (const [count, group] of Map.groupBy(chosen, ({ services }) => services))
  rows.push(...(await compare(count, group)));
report({ bench: 'peers', runs: numbers.runs, rows, skipped, load: [before, loadavg()[0]] });
