/**
 * Tests the failover readiness against the simulated world. It stages latent faults in a random cluster, reads the
 * verdict a minute later, crashes a node, and compares the prediction with the services that really stay down.
 */
import type { NodeReadiness, Readiness } from '#src/api/types/readiness.ts';
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { createDice, type Dice } from '#src/sim/random.ts';
import { isServing } from '#test/simulator/rules/serving.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';
import { readScenarioConfig } from './config.ts';
import { HOST_MIB, latentCluster, stageLatentFault, usedMiB } from './latent-faults.ts';
import { logLine } from './run.ts';

export interface ReadinessOutcome {
  /** The verdict for the crashed node and the real result, such as `not-ready, outage`. */
  readonly result: string;
  readonly violation: string | undefined;
  readonly faults: readonly string[];
  /** The cluster.xml, the faults, the verdict and the events. */
  readonly trace: readonly string[];
}

const SALT = 0x1a7e;
const BOOT_MS: Millis = 2_000;
const NEVER_MS: Millis = 1e9;
const SETTLE_MS: Millis = 20_000;
const BETWEEN_FAULTS_MS: Millis = 2_000;
/** A fault must be reflected in the verdict within this time. */
const DETECTION_MS: Millis = 60_000;
/** This covers fencing, and the grace period after which nodes without quorum stop their services. */
const FAILOVER_MS: Millis = 50_000;
/** The additional time for a service that was predicted to recover. */
const LATE_MS: Millis = 120_000;

export async function checkReadiness(seed: number): Promise<ReadinessOutcome> {
  const dice = createDice(seed ^ SALT);
  const xml = latentCluster(dice);
  const { config } = readScenarioConfig(xml, 'cluster.xml');
  let bootMs = BOOT_MS;
  // The random scenarios check the safety rules. Skipping them here saves much of the time.
  const world = createWorldFrom(config, seed, undefined, { bootTime: () => bootMs, judged: false });
  const faults: string[] = [];
  const trace = [xml];
  const capacities = new Map(config.nodes.map(({ id }) => [id, HOST_MIB]));
  try {
    for (const [node, mebibytes] of capacities) world.apply({ kind: 'memory', node, mebibytes });
    world.powerOnAll();
    // A host that goes down stays down, even if its fence device powers it on again.
    bootMs = NEVER_MS;
    await world.run(SETTLE_MS);
    for (let left = dice.below(4); left > 0; left--) {
      await world.run(BETWEEN_FAULTS_MS);
      const fault = await stageLatentFault(world, dice);
      if (fault === undefined) break;
      faults.push(fault.kind);
      trace.push(`fault at ${world.now} ms: ${JSON.stringify(fault)}`);
      for (const what of fault.actions) if (what.kind === 'memory') capacities.set(what.node, what.mebibytes);
    }
    await world.run(DETECTION_MS);
    const outcome = await crashAndCompare(world, dice, capacities, trace);
    return { ...outcome, faults, trace: [...trace, ...world.events.map(logLine)] };
  } finally {
    world.end();
  }
}

async function crashAndCompare(
  world: World,
  dice: Dice,
  capacities: ReadonlyMap<number, number>,
  trace: string[],
): Promise<Pick<ReadinessOutcome, 'result' | 'violation'>> {
  const { config, hosts } = world;
  const verdicts = hosts.flatMap(({ daemon }) => daemon?.status().readiness ?? []);
  const [verdict] = verdicts;
  if (verdict === undefined) return { result: 'no quorum', violation: undefined };
  const opinions = new Set(verdicts.map(essence));
  if (opinions.size > 1)
    return { result: 'disagreement', violation: `the members disagree: ${[...opinions].join(' versus ')}` };

  const before = config.services.map(({ id }) => id).filter((id) => isServing(world, id));
  const members = hosts.filter(({ name }) => verdict.nodes.some(({ node }) => node === name));
  const owners = members.filter(({ id }) => before.some((service) => world.where(service).includes(id)));
  const victim = dice.pick([...members, ...owners]);
  const predicted = verdict.nodes.find(({ node }) => node === victim.name) as NodeReadiness;
  trace.push(`verdict at ${world.now} ms: ${JSON.stringify(predicted)}`);
  const usedBefore = new Map(hosts.map(({ id }) => [id, usedMiB(world, id)]));
  const listed = [
    ...predicted.down,
    ...(predicted.yielding ?? []),
    ...predicted.bound.filter((id) => isConfined(config, id, victim.id)),
  ];
  const down = (): readonly string[] => before.filter((id) => !isServing(world, id));
  const omitted = (): readonly string[] => down().filter((id) => !listed.includes(id));

  world.apply({ kind: 'power-off', node: victim.id });
  await world.run(FAILOVER_MS);
  for (const end = world.now + LATE_MS; omitted().length > 0 && world.now < end;) await world.run(1_000);

  // The simulated hosts survive an overcommit, but a real one would kill a guest.
  const overcommitted = hosts.find(
    ({ id }) => usedMiB(world, id) > Math.max(capacities.get(id) ?? 0, usedBefore.get(id) ?? 0),
  );
  const { state, bound } = predicted;
  const isOutage =
    overcommitted !== undefined ||
    down().some((id) => !bound.includes(id) && !predicted.yielding?.includes(id));
  const recovery = down().length > 0 ? 'only bound services down' : 'recovered';
  const result = `${state}, ${isOutage ? 'outage' : recovery}`;
  const claim = `the verdict for ${victim.name} was ${state}`;
  if (omitted().length > 0)
    return { result, violation: `${claim} and omitted ${omitted().join(', ')}, which stayed down` };
  if (overcommitted !== undefined && state === 'ready')
    return { result, violation: `${claim}, but ${overcommitted.name} ran out of memory` };
  return { result, violation: undefined };
}

/** The part of a verdict that must be the same on all members. */
function essence({ nodes }: Readiness): string {
  return nodes.map(({ node, state, down }) => [node, state, ...down].join(' ')).join(', ');
}

/** Whether cluster.xml confines the service or one of its dependencies to the node, so that it cannot fail over. */
function isConfined(config: ClusterConfig, id: string, node: number): boolean {
  const service = config.services.find((one) => one.id === id);
  if (service === undefined) return false;
  return (
    config.nodes.every((other) => other.id === node || !mayRunOn(service, config, other.id)) ||
    service.depend.some((needed) => isConfined(config, needed, node))
  );
}
