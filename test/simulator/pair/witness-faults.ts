/** Sequences of two faults, which a pair with a witness must survive at least as well as a pair without one. */
import type { Millis } from '#src/base/ports.ts';
import { pullCords, stopPicket } from './faults.ts';
import type { Pair } from './pair.ts';
import { type Limit, type Trial, UNAFFECTED } from './trial.ts';

const BOOT_MS: Millis = 120_000;
const SETTLE_MS: Millis = 40_000;
/** Status must reflect a fault within this time. */
const DETECTION_MS: Millis = 60_000;
/** From the start of picketd until the guests run, including `initdead` and a fence by timeout. */
const START_MS: Millis = 45_000;

const peerOf = (node: number): number => 3 - node;

async function unplugWitness({ lan, run }: Pair): Promise<void> {
  lan.set('witness', 'down');
  await run(SETTLE_MS);
}

async function breakWitnessDisk({ world, run }: Pair): Promise<void> {
  world.witness.setDisk('read-only');
  await run(DETECTION_MS);
}

async function reboot(pair: Pair, node: number): Promise<void> {
  await pair.run(SETTLE_MS);
  pair.setBootTime(node, BOOT_MS);
  pair.world.apply({ kind: 'reset', node });
  await pair.run(BOOT_MS + START_MS);
}

function repair({ world, lan }: Pair, node: number): void {
  lan.set('witness', 'forwarding');
  world.witness.setDisk(0);
  const host = world.host(node);
  world.apply(host.powered && !host.hasDaemon ? { kind: 'start-daemon', node } : { kind: 'power-on', node });
}

const SELF_FENCING = { witness: true, watchdog: 'fallback', withoutLease: false } as const;
const FAILS_OVER: Limit = { gap: 28_000, boots: true, moves: true };
const REBOOTS: Limit = { gap: BOOT_MS + START_MS, boots: true };

export const WITNESS_FAULTS: readonly Trial[] = [
  {
    name: 'the sole survivor reboots',
    needs: SELF_FENCING,
    async inject(pair, node) {
      pullCords(pair, node);
      await reboot(pair, peerOf(node));
    },
    undo: repair,
    own: { ...REBOOTS, boots: 2 },
    others: REBOOTS,
    off: 'both',
  },
  {
    name: 'a host reboots after its peer has been stopped and unplugged',
    needs: SELF_FENCING,
    async inject(pair, node) {
      await stopPicket(pair, node);
      pullCords(pair, node);
      await reboot(pair, peerOf(node));
    },
    undo: repair,
    own: REBOOTS,
    others: REBOOTS,
    off: 'both',
  },
  {
    name: 'the sole survivor loses the witness',
    needs: SELF_FENCING,
    async inject(pair, node) {
      pullCords(pair, node);
      await pair.run(SETTLE_MS);
      await unplugWitness(pair);
    },
    undo: repair,
    own: FAILS_OVER,
    others: { gap: FAILS_OVER.gap },
    off: 'own',
  },
  {
    name: 'a host is powered off while the witness is down',
    needs: SELF_FENCING,
    async inject(pair, node) {
      await unplugWitness(pair);
      pair.world.apply({ kind: 'power-off', node });
    },
    undo: repair,
    own: { ...FAILS_OVER, gap: 4_500 },
    others: { gap: 5_000 },
    off: 'own',
  },
  {
    name: 'Picket is stopped on a host while the witness is down',
    needs: SELF_FENCING,
    async inject(pair, node) {
      await unplugWitness(pair);
      await stopPicket(pair, node);
    },
    undo: repair,
    own: { ...UNAFFECTED, moves: true },
    others: UNAFFECTED,
  },
  {
    name: 'Picket is stopped on a host just after the witness has failed',
    needs: SELF_FENCING,
    async inject(pair, node) {
      pair.lan.set('witness', 'down');
      await stopPicket(pair, node);
    },
    undo: repair,
    own: { ...UNAFFECTED, moves: true },
    others: UNAFFECTED,
  },
  {
    name: "Picket is stopped on a host while the witness's disk is read-only",
    needs: SELF_FENCING,
    async inject(pair, node) {
      await breakWitnessDisk(pair);
      await stopPicket(pair, node);
    },
    undo: repair,
    own: { ...UNAFFECTED, moves: true },
    others: UNAFFECTED,
  },
  {
    name: 'a host is powered off just after the witness has begun to need 5 s per write',
    needs: SELF_FENCING,
    inject({ world }, node) {
      world.witness.setDisk(5_000);
      world.apply({ kind: 'power-off', node });
    },
    undo: repair,
    own: { ...FAILS_OVER, gap: 15_000 },
    others: { gap: 15_000 },
    off: 'own',
  },
];
