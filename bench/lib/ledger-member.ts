/**
 * A member of a two-node cluster that only maintains a ledger: `ledger-member.ts ID DIRECTORY SERVICES RUNS PORT`.
 * bench:membership runs two processes, so that each has its own CPU, session and file, as two hosts would.
 *
 * The coordinator changes SERVICES records in one batch, RUNS times. For each run it prints a line of JSON with the time
 * until every member had stored the batch, the time of a plain durable write of the same size, and the file size. The
 * plain write is done once per member, concurrently, because the members share a disk here.
 */
import { createClock } from '#src/host/clock.ts';
import { createDatagrams } from '#src/host/datagrams.ts';
import { createFiles } from '#src/host/files.ts';
import { createLog } from '#src/host/log.ts';
import { createRandom } from '#src/host/random.ts';
import { createSessions } from '#src/host/sessions.ts';
import { createDurableDirectory } from '#src/membership/durable-directory.ts';
import { mergeLedgers } from '#src/membership/ledger.ts';
import { createLedgerStore } from '#src/membership/ledger-store.ts';
import { Membership } from '#src/membership/membership.ts';
import type { View } from '#src/membership/types.ts';
import { UNTOUCHED } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { deriveKeys } from '#src/wire/keys.ts';

const IDS = [1, 2];
const [id = 0, directory = '', services = 0, runs = 0, port = 0] = process.argv
  .slice(2)
  .map((word) => (/^\d+$/.test(word) ? Number(word) : word)) as [number, string, number, number, number];
const address = (node: number) => ({ host: `127.77.0.${node}`, port });

const files = createFiles();
const log = createLog({ level: 'warn', journal: false });
await files.makeDirectory(directory, 0o700);
const durable = createDurableDirectory(files, directory);
const store = createLedgerStore(files, durable, log);
const { state } = await store.load();

/** What the coordinator writes when it moves a service after a failover. */
function entry(run: number): ServiceEntry {
  return {
    state: run % 2 === 0 ? 'starting' : 'started',
    ...UNTOUCHED,
    owner: 1,
    lastOwner: 2,
    since: Date.now(),
    why: `chosen after node2 was fenced: priority 2 in failover domain prefer-node2, run ${run}`,
  };
}

async function bareWrite(bytes: number): Promise<number> {
  const data = new Uint8Array(bytes).fill(0x20);
  const began = performance.now();
  await Promise.all(IDS.map((number) => files.writeDurably(`${directory}/bare.${number}`, data, 0o600)));
  return performance.now() - began;
}

async function measure(): Promise<void> {
  for (let run = 0; run < runs; run++) {
    const batch = new Map(
      Array.from({ length: services }, (_, index) => [`service:guest${index + 1}`, entry(run)]),
    );
    const began = performance.now();
    if (!(await membership.agreement.replicate(batch))) throw new Error('the view ended');
    const totalMs = performance.now() - began;
    const { size = 0 } = (await files.stat(`${directory}/ledger`)) ?? {};
    const fsyncMs = await bareWrite(size);
    process.stdout.write(`${JSON.stringify({ totalMs, fsyncMs, size })}\n`);
  }
}

const votes = { nodes: IDS.map((node) => ({ id: node, votes: 1 })), expectedVotes: 1, twoNode: true };
let measuring = false;
const membership: Membership = new Membership({
  self: { id, incarnation: { boot: `${id}`.padStart(32, '0'), count: 1 } },
  config: {
    cluster: 'bench',
    keepalive: 500,
    warntime: 2_500,
    deadtime: 5_000,
    initdead: 30_000,
    restartHold: 30_000,
    links: [
      {
        name: 'lan0',
        local: address(id),
        peers: new Map(IDS.filter((peer) => peer !== id).map((peer) => [peer, address(peer)])),
      },
    ],
    votes,
    startupFencing: false,
    configVersion: 1,
  },
  keys: deriveKeys('bench', [{ id: 1, secret: new Uint8Array(32).fill(7) }]),
  store,
  initial: state,
  delegate: {
    report: async () => [],
    merge: ({ acceptances }) => mergeLedgers(acceptances.map(({ ledger }) => ledger)),
    viewActive(view: View) {
      if (view.members.length < IDS.length || view.epoch.proposer !== id || measuring) return;
      measuring = true;
      void measure().then(() => process.exit(0));
    },
    viewEnded() {},
    ledgerStored() {},
    handle: async () => ({ type: 'done' }),
    peerChanged() {},
    peerAnnouncementChanged() {},
    barred: () => undefined,
    votes: () => votes,
    quorate: () => true,
    mayFenceAtStartUp: () => true,
    hasPeerKeys: () => true,
    votePromised: () => false,
    isToBeFenced: () => false,
    resumes: () => false,
    toLeave: () => false,
    awaitsFence: () => false,
    hasStalledDisk: () => false,
    servesNothing: () => false,
    canReplace: () => false,
    awaitsStart: () => false,
    feedsBmc: () => false,
    lacksWitness: () => false,
    grantsLease: () => false,
    isRecordedAlive: () => false,
    unanswered: () => false,
    disksDown: () => undefined,
    raceTerms: () => undefined,
    doubting: () => undefined,
    recordedOff: () => undefined,
    heard: () => undefined,
    keeperGrantedAt: () => -Infinity,
  },
  ports: {
    clock: createClock(),
    random: createRandom(),
    datagrams: createDatagrams(),
    sessions: createSessions(),
  },
  log,
});
await membership.start();
membership.ready();
