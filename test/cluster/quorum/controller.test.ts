/** The rights of a view are decided when it is formed, together with its ledger, and are never extended. */
import { expect, test } from 'vitest';
import { createQuorumController, type QuorumControllerDeps } from '#src/cluster/quorum/controller.ts';
import { createRandom } from '#src/host/random.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { epoch, member, view } from '#test/membership/support/samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import { KEYS, settle, wayTo, witnessServer } from '#test/witness/support.ts';

const WITNESSED = clusterConfig({
  nodes: 2,
  services: [],
  quorum: {
    twoNode: false,
    expectedVotes: 3,
    witness: { host: '10.0.0.250', port: 694, votes: 1 },
  },
});

function fixture(config = WITNESSED) {
  const clock = manualClock();
  const witness = witnessServer(clock);
  let up = true;
  let given = 0;
  const agreement = {
    activeView: undefined as ReturnType<typeof view> | undefined,
    isCoordinator: true,
    highestEpoch: 1,
    ledger: new Map(),
    disk: { state: { view: undefined } },
    abandonView: () => void given++,
    sawEpoch() {},
  };
  const membership = {
    agreement,
    waiting: { decision: { kind: 'nothing' } },
    state: 'member',
    peers: () => [],
    consider() {},
  };
  const controller = createQuorumController({
    unsettledVoters: () => [],
    reweighted: () => [],
    self: member(1),
    config: () => config,
    keys: KEYS,
    membership: () => membership,
    local: { prerequisites: { known: () => [] } },
    nodeName: String,
    ports: { clock, datagrams: wayTo(witness, () => up), random: createRandom(), commands: {} },
    log: SILENT,
    emit() {},
  } as unknown as QuorumControllerDeps);
  const merge = (startUp: boolean, ...ids: readonly number[]) => ({
    epoch: epoch(1, 1),
    members: ids.map((id) => member(id)),
    acceptances: [],
    startUp,
  });
  return {
    controller,
    merge,
    agreement,
    clock,
    given: () => given,
    reach(is: boolean) {
      up = is;
    },
  };
}

test('a vote that arrives after the view was formed grants no rights, so a new view is formed', async () => {
  const at = fixture();
  at.reach(false);
  await at.controller.start();
  await settle();
  expect(at.controller.merged(at.merge(false, 1), new Map())).toBe(false);
  const alone = view(1, 1, 1);
  at.agreement.activeView = alone;
  at.reach(true);
  const asked = at.controller.proposing(alone.epoch, alone.members);
  await settle();
  await asked;
  expect(at.controller.now().quorate).toBe(true);
  expect(at.controller.verdict(alone)).toMatchObject({
    quorate: false,
    reason: expect.stringContaining('1 of 3 votes'),
  });
  // The next view waits for its own vote, which a slow witness would otherwise deliver late again.
  expect(at.given()).toBe(0);
  at.clock.advance(WITNESSED.heartbeat.keepalive);
  await settle();
  expect([at.controller.votePromised(), at.given()]).toEqual([true, 1]);
});

test('the first view after a start is not formed without quorum while a node is unaccounted for', () => {
  const { controller, merge } = fixture();
  expect(() => controller.merged(merge(true, 1), new Map())).toThrow('no quorum: 1 of 3 votes');
  expect(controller.merged(merge(true, 1, 2), new Map())).toBe(true);
  // An operator accounts for the other one.
  expect(controller.merged(merge(true, 1), new Map([[2, 'confirmed']]))).toBe(false);
  // Later views are still formed, but start nothing.
  expect(controller.merged(merge(false, 1), new Map())).toBe(false);
});

test('only a node in a two-node cluster without a witness checks its ping targets', () => {
  const ping = { ping: ['10.0.0.254'] };
  const pair = fixture(clusterConfig({ nodes: 2, services: [], heartbeat: ping }));
  expect(pair.controller.permit(2)).toBeTypeOf('function');
  expect(fixture(clusterConfig({ nodes: 2, services: [] })).controller.permit(2)).toBeUndefined();
  expect(
    fixture(clusterConfig({ nodes: 3, services: [], heartbeat: ping })).controller.permit(2),
  ).toBeUndefined();
});
