/** The reference pair: two hosts on one switch, with a direct cable for DRBD, guests on both hosts, and a client. */
import type { Millis } from '#src/base/ports.ts';
import type { MorePrograms } from '#src/sim/world.ts';
import { Violation } from '#test/simulator/rules/invariants.ts';
import { readSimulationConfig } from '#test/simulator/scenario/config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';
import { type Client, connectClient } from './client.ts';
import { GUEST_MIB, pairXml, type Wiring } from './config.ts';
import { createSwitch, type Switch } from './switch.ts';

export interface Pair {
  readonly world: World;
  readonly lan: Switch;
  /** Starts both hosts, places the guests, and connects the client. */
  start(): Promise<Client>;
  /** Sets the duration of the host's next boots. With `undefined`, it is random again. */
  setBootTime(node: number, ms: Millis | undefined): void;
  /** Advances time while the client keeps writing. */
  run(ms: Millis): Promise<void>;
  /** Advances time until the predicate holds. Violates L4 if that takes longer than `within`. */
  until(what: string, holds: () => boolean, within: Millis): Promise<void>;
  /** Whether both copies of every disk are in sync, and both nodes report "Failover ready". */
  isReady(): boolean;
}

/** The time from power-on until picketd starts on a server. */
const MIN_BOOT_MS: Millis = 60_000;
export const MAX_BOOT_MS: Millis = 180_000;
/** The first boot precedes the test, so it is kept short. */
const FIRST_BOOT_MS: Millis = 2_000;
const SETUP_MS: Millis = 120_000;
const SAMPLE_MS: Millis = 200;
/** Building a status is expensive, so predicates are evaluated less often than the client's samples. */
const POLL_MS: Millis = 1_000;

/** What a test adds to the reference pair. */
export interface Additions {
  /** Further children of `<cluster>`. */
  readonly xml?: string;
  readonly programs?: MorePrograms;
  /** Replaces the generator of cluster.xml. */
  readonly generate?: (wiring: Wiring) => string;
  /** See WorldOptions. */
  readonly judgesTakeover?: boolean;
}

export function createPair(
  wiring: Wiring,
  seed: number,
  { xml = '', programs, generate = pairXml, judgesTakeover = false }: Additions = {},
): Pair {
  const { config } = readSimulationConfig(
    generate(wiring).replace('</cluster>', `${xml}</cluster>`),
    'cluster.xml',
  );
  let client: Client | undefined;
  const bootTimes = new Map<number, Millis | undefined>();
  const world: World = createWorldFrom(config, seed, programs, {
    judgesTakeover,
    bootTime: (node) =>
      client === undefined
        ? FIRST_BOOT_MS
        : (bootTimes.get(node) ?? world.dice.between(MIN_BOOT_MS, MAX_BOOT_MS)),
  });
  const lan = createSwitch(world);
  world.drbd.shortenPingInterval();

  async function run(ms: Millis): Promise<void> {
    for (const end = world.now + ms; world.now < end;) {
      await world.run(SAMPLE_MS);
      client?.sample();
    }
  }

  async function until(what: string, holds: () => boolean, within: Millis): Promise<void> {
    const end = world.now + within;
    while (!holds()) {
      if (world.now >= end)
        throw new Violation('L4', world.now, `timed out after ${within / 1_000} s waiting for ${what}`);
      await run(POLL_MS);
    }
  }

  function isReady(): boolean {
    const isInSync = world.drbd.devices.every(
      ({ connected, sides }) => connected && sides.every(({ disk }) => disk === 'UpToDate'),
    );
    return isInSync && world.hosts.every(({ daemon }) => daemon?.status().readiness?.state === 'ready');
  }

  async function start(): Promise<Client> {
    for (const { id } of world.hosts)
      world.memory.set(id, { capacityMiB: (config.services.length + 1) * GUEST_MIB });
    world.powerOnAll();
    await until('"Failover ready"', isReady, SETUP_MS);
    for (const [index, { id: service }] of config.services.entries()) {
      const target = 1 + (index % 2);
      const isThere = (): boolean => world.where(service)[0] === target;
      if (!isThere()) world.apply({ kind: 'operator', node: 1, verb: 'migrate', service, target });
      await until(`${service} to migrate`, isThere, SETUP_MS);
    }
    await until('"Failover ready"', isReady, SETUP_MS);
    // A fault must be able to occur at any phase of the periodic checks.
    await run(world.dice.below(10_000));
    client = connectClient(
      world,
      (service, node) => lan.forwards(`host${node}`) && world.bridges.reaches(service, node),
    );
    return client;
  }

  return { world, lan, start, run, until, isReady, setBootTime: (node, ms) => void bootTimes.set(node, ms) };
}
