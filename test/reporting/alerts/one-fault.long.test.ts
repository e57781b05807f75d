/** The alerts of the reference pair: a few with the right cause for each fault, and none for routine operations. */
import { expect, test } from 'vitest';
import { check } from '#src/views/status/check.ts';
import { sample, thorough } from '#test/runner/full-length.ts';
import { BLACKOUTS } from '#test/simulator/pair/blackouts.ts';
import { AS_IN_THE_GUIDE, RECOMMENDED } from '#test/simulator/pair/config.ts';
import { FAULTS } from '#test/simulator/pair/faults.ts';
import { OPERATIONS } from '#test/simulator/pair/operations.ts';
import type { Trial } from '#test/simulator/pair/trial.ts';
import { WITNESS_FAULTS } from '#test/simulator/pair/witness-faults.ts';
import { type AlertedPair, MINUTE, startAlertedPair } from './alerted-pair.ts';

const FAILOVER = /^NODE (stopped responding|is lost)/;
const BMC = /^fence device bmc\d of NODE does not work|^NODE: cannot feed the BMC timer/;
const DATA_DISK = /the data disk \S+ of NODE/;

/** The title of the first alert. `undefined` means that no alert is due. */
const CAUSES: Readonly<Record<string, RegExp | undefined>> = {
  'a host is powered off': FAILOVER,
  'a kernel crashes': FAILOVER,
  'a kernel crashes without evidence': FAILOVER,
  'all cords of a host are pulled, and there is a witness': FAILOVER,
  'all cords of a host are pulled, and there is a PDU': FAILOVER,
  'all cords of a host are pulled, and an operator confirms it': FAILOVER,
  'the replication cable fails': /^link cable: down .*no carrier/,
  "a host's LAN cable fails": /^link lan: down .*\(NODE: no carrier\)/,
  "a host's LAN card passes nothing, but has carrier": /^link lan: down|on NODE.* passes no traffic/,
  "a host's firewall drops bridged packets": /on NODE.* firewall drops bridged packets/,
  'the switch restarts': /^resolved: .*(no carrier|uplink)/,
  'the switch restarts, and there is no direct cable': /^resolved: .*(carrier|uplink)/,
  'a BMC restarts': BMC,
  'a BMC hangs': BMC,
  'a BMC loses its cable': BMC,
  'a data disk fails': /on NODE: DRBD \w+ is Diskless/,
  'a data disk hangs': DATA_DISK,
  'a data disk stalls for 90 s': DATA_DISK,
  'a data disk crawls': DATA_DISK,
  'a system disk is read-only': /^NODE cannot write .*read-only file system/,
  'a system disk is full': /is full.* on NODE/,
  'picketd is killed': /^picketd on NODE exited unexpectedly/,
  'picketd stalls': /^NODE stalled/,
  'picketd stays down': /^NODE has lost its daemon/,
  'picketd hangs': /^NODE has lost its daemon/,
  'the witness fails': /the witness .* does not respond/,
  // Only a pair without a witness pings the router.
  'the router fails': /ping target 10\.20\.0\.254 does not respond/,
  // These two are over within the settling time.
  "a host's networking is restarted": undefined,
  'libvirtd stalls': undefined,
  // This is planned work.
  'Picket is stopped on a host, which is then unplugged': undefined,
};

/** The trials take turns with the wirings and the hosts. */
function cases(trials: readonly Trial[]) {
  return (thorough ? [0, 1] : [0]).flatMap((turn) =>
    trials.map((trial, index) => {
      const seed = index + turn;
      const wiring = seed % 2 === 0 && trial.name !== 'the router fails' ? RECOMMENDED : AS_IN_THE_GUIDE;
      return { trial, seed, wiring: { ...wiring, ...trial.needs }, node: 1 + ((seed >> 1) % 2) };
    }),
  );
}

async function run({ trial, seed, wiring, node }: ReturnType<typeof cases>[number]): Promise<AlertedPair> {
  const pair = await startAlertedPair(wiring, seed);
  await trial.inject(pair, node);
  await pair.run(75_000);
  await trial.undo?.(pair, node);
  await pair.until('"Failover ready"', pair.isReady, 5 * MINUTE);
  await pair.run(MINUTE);
  return pair;
}

async function expectOneIncident(pair: AlertedPair, most: number): Promise<void> {
  await pair.untilCleared(65 * MINUTE);
  const verdicts = pair.world.hosts.map(({ daemon }) => daemon && check(daemon.status()).state);
  expect(verdicts).toEqual(['OK', 'OK']);
  expect(pair.alerts.length, pair.transcript()).toBeLessThanOrEqual(most);
  expect(
    pair.alerts.filter(({ phase }) => phase === 'cleared'),
    pair.transcript(),
  ).toHaveLength(1);
}

test('the table has every fault', () => {
  expect(Object.keys(CAUSES).toSorted()).toEqual(FAULTS.map(({ name }) => name).toSorted());
});

test.each(sample(cases(FAULTS), 3))(
  '$trial.name (seed $seed)',
  async (one) => {
    const pair = await run(one);
    const cause = CAUSES[one.trial.name];
    if (cause === undefined) return expect(pair.transcript()).toBe('');
    // The warning about a stall lasts an hour, which takes too long to simulate in CI.
    if (one.trial.name === 'picketd stalls' && !thorough) expect(pair.alerts).toHaveLength(1);
    else await expectOneIncident(pair, 3);
    expect(pair.alerts[0]?.title.replaceAll(`node${one.node}`, 'NODE'), pair.transcript()).toMatch(cause);
  },
  120_000,
);

test.each(sample(cases(OPERATIONS), 3))(
  '$trial.name causes no alert (seed $seed)',
  async (one) => {
    expect((await run(one)).transcript()).toBe('');
  },
  60_000,
);

const OUTAGES = [...BLACKOUTS, ...WITNESS_FAULTS].filter(({ name }) =>
  thorough ? !name.startsWith('a UPS shutdown') : name === 'a blackout: one host stays off',
);

test.each(cases(OUTAGES))(
  '$trial.name (seed $seed)',
  async (one) => {
    const pair = await run(one);
    await expectOneIncident(pair, 6);
    if (one.trial.name.startsWith('a blackout')) expect(pair.alerts[0]?.severity).toBe('critical');
  },
  120_000,
);
