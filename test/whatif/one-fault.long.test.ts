/** `picket simulate` predicts what the client of the reference pair sees after each single fault. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { simulatedText } from '#src/apps/cli/simulate/text.ts';
import { readEvents } from '#src/sim/whatif/event-text.ts';
import { whatIf } from '#src/sim/whatif/question.ts';
import type { Simulated } from '#src/sim/whatif/result.ts';
import { simulate, startedCluster } from '#src/sim/whatif/simulate.ts';
import { USUAL_MIGRATION } from '#src/sim/whatif/usual-times.ts';
import { sample } from '#test/runner/full-length.ts';
import { AS_IN_THE_GUIDE, pairXml, type Wiring } from '#test/simulator/pair/config.ts';
import { FAULTS } from '#test/simulator/pair/faults.ts';
import { UNAFFECTED } from '#test/simulator/pair/trial.ts';
import { read, serviceOf } from './support.ts';

const SWITCH = ['cut link lan', 'repair link lan of node1 at 100s', 'repair link lan of node2 at 130s'];

/** The events for each fault on node1. `picket simulate` has none for a fault that is listed with an empty array. */
const EVENTS: Readonly<Record<string, readonly string[]>> = {
  'a host is powered off': ['power off node1'],
  'a kernel crashes': ['node1 crashes'],
  'a kernel crashes without evidence': ['node1 crashes'],
  'all cords of a host are pulled, and there is a witness': ['unplug node1'],
  'all cords of a host are pulled, and there is a PDU': ['unplug node1'],
  'all cords of a host are pulled, and an operator confirms it': [],
  'the replication cable fails': ['cut link cable'],
  "a host's LAN cable fails": ['cut link lan of node1'],
  "a host's LAN card passes nothing, but has carrier": [],
  "a host's firewall drops bridged packets": [],
  'the switch restarts': SWITCH,
  'the switch restarts, and there is no direct cable': SWITCH,
  'a BMC restarts': ['fence of node1 fails', 'fence of node1 works at 40s'],
  'a BMC hangs': ['fence of node1 fails'],
  'a BMC loses its cable': ['fence of node1 fails'],
  'a data disk fails': ['data disk of node1 fails'],
  'a system disk is full': ['system disk of node1 is full'],
  'a system disk is read-only': ['system disk of node1 is read-only'],
  "a host's networking is restarted": ['restart network of node1'],
  'picketd is killed': ['picketd of node1 dies'],
  'picketd stalls': ['picketd of node1 hangs', 'picketd of node1 resumes at 8s'],
  'picketd stays down': ['picketd of node1 dies permanently'],
  'picketd hangs': ['picketd of node1 hangs'],
  'libvirtd stalls': [],
  'a data disk hangs': [],
  'a data disk stalls for 90 s': [],
  'a data disk crawls': [],
  'Picket is stopped on a host, which is then unplugged': ['stop picketd of node1', 'unplug node1 at 40s'],
  'the witness fails': ['witness does not answer'],
  'the router fails': ['gateway does not answer'],
};

/** `picket simulate` assumes a slower BMC and a slower start than the pair has. */
const SLOWER_MS = 3_000;

/** The pair's cluster.xml with the real resource types and fence devices. */
function realXml(wiring: Partial<Wiring>): string {
  return pairXml({ ...AS_IN_THE_GUIDE, ...wiring })
    .replace(
      'agent="fence_sim" passwd="outlets"',
      'agent="fence_apc" ip="10.20.1.9" username="a" password="b"',
    )
    .replace('outlet="1/1"', 'plug="1"')
    .replace('outlet="1/1"', 'plug="2"')
    .replaceAll(/<simguest (name="\w+")[^>]*>/g, '<vm $1/>')
    .replaceAll(
      /agent="fence_sim" passwd="secret(\d)"/g,
      'agent="fence_ipmi" ip="10.20.1.$1" username="a" password="b"',
    );
}

function predict(xml: string, events: readonly string[]): Promise<Simulated> {
  const config = read(xml);
  return simulate({ config, today: undefined, events: readEvents(events, config), bootTime: 30_000 });
}

function textOf(result: Simulated): string {
  const palette = { good: String, bad: String, careful: String, heading: String, dim: String };
  return simulatedText(result, { palette, width: 200 });
}

const PREDICTABLE = FAULTS.filter(({ name }) => EVENTS[name]?.length !== 0);

test('the table has every fault', () => {
  expect(FAULTS.filter(({ name }) => !(name in EVENTS))).toEqual([]);
});

test.each(sample(PREDICTABLE, 6))('$name', async (fault) => {
  const { services, story } = await predict(
    realXml(fault.needs ?? {}),
    EVENTS[fault.name] ?? ['missing events'],
  );
  expect(services.map(({ before }) => before).sort()).toEqual(['node1', 'node2']);
  for (const { before, after, lost, restarted, down } of services) {
    const { gap, boots = false, moves = false } = before === 'node1' ? fault.own : fault.others;
    expect({ lost, restarted }).toEqual({ lost: false, restarted: boots });
    if (moves) expect(after).toBe('node2');
    expect(down > 0).toBe(gap > UNAFFECTED.gap);
    expect(down).toBeLessThanOrEqual(gap + (moves && !boots ? USUAL_MIGRATION : SLOWER_MS));
  }
  if (fault.off === undefined) expect(story.map(({ name }) => name)).not.toContain('node.fenced');
});

describe("the guide's cluster.xml", () => {
  const GUIDE = readFileSync('examples/guest-per-drbd/cluster.xml', 'utf8');

  test('pauses its guest if the replication cable fails', async () => {
    const text = textOf(await predict(GUIDE, ['cut link cable']));
    expect(text).toMatch(
      /service:web0 +running on node1 as before, unavailable for \d\.\d s without a restart/,
    );
    expect(text).toContain('node2 has marked its copy as Outdated');
  });

  test('is without its guest until the memory has been copied if a LAN cable fails', async () => {
    const result = await predict(GUIDE, ['cut link lan of node1']);
    const timeOf = (name: string): number =>
      result.story.find((line) => line.name === name)?.at ?? Number.NaN;
    expect(timeOf('network.down')).toBeLessThan(timeOf('service.migrating'));
    expect(timeOf('service.migrating')).toBeLessThan(20_000);
    expect(serviceOf(result, 'service:web0').down).toBeGreaterThan(
      timeOf('service.migrating') + USUAL_MIGRATION,
    );
    expect(textOf(result)).toContain('node1: ping target 10.20.0.254 does not respond');
  });

  test('has a line for each node that recovers from a restart of the switch', async () => {
    const { story } = await predict(GUIDE, SWITCH);
    const texts = (name: string): string[] => story.flatMap((line) => (line.name === name ? line.text : []));
    expect(texts('ping.failed')).toEqual(['ping target 10.20.0.254 does not respond']);
    expect(texts('ping.back')).toEqual([
      expect.stringMatching(/^node1: /),
      expect.stringMatching(/^node2: /),
    ]);
    expect(texts('fence.device-failed')).toHaveLength(2);
    expect(texts('fence.device-ok')).toHaveLength(2);
  });

  test('loses its guest to the clients while the switch is down', async () => {
    const text = textOf(await predict(GUIDE, ['cut link lan']));
    expect(text).toContain('clients are assumed to reach the guests through link lan');
    expect(text).toContain('running on node1, but unavailable: its network is disconnected on node1');
  });

  test('freezes the guest of the survivor if the other host loses power together with its BMC', async () => {
    expect(serviceOf(await predict(GUIDE, ['unplug node2']), 'service:web0')).toMatchObject({
      lost: true,
      after: 'node1',
      why: ['DRBD web0 completes no writes on node1'],
    });
  });
});

test('with replication on the LAN, a failed direct cable affects nothing', async () => {
  const xml = realXml({})
    .replace(' role="replication"', '')
    .replace('<link name="lan"', '$& role="replication"');
  const [cable, lan] = [
    await predict(xml, ['cut link cable']),
    await predict(xml, ['cut link lan of node1']),
  ];
  expect(cable.services.map(({ down }) => down)).toEqual([0, 0]);
  expect(serviceOf(lan, 'service:guest2')).toMatchObject({ after: 'node2', lost: false, restarted: false });
  expect(serviceOf(lan, 'service:guest2').down).toBeGreaterThan(0);
});

test('without a role, the assumed replication link is reported', async () => {
  const { notes } = await predict(realXml({}).replace(' role="replication"', ''), ['cut link cable']);
  expect(notes).toContain('DRBD is assumed to use link cable, because no link has role="replication"');
});

test('a running cluster is reproduced with its guests where they are, whatever its nodes are called', async () => {
  const config = read(realXml({}).replaceAll('"node1"', '"alpha"').replaceAll('"node2"', '"beta"'));
  const started = await startedCluster({ config, today: undefined });
  const today = { ...started, services: started.services.map((service) => ({ ...service, owner: 'beta' })) };
  const { notes, services } = await simulate({
    config,
    today,
    events: readEvents(['power off beta'], config),
  });
  expect(notes).toEqual([]);
  expect(services).toMatchObject(
    Array(2).fill({ before: 'beta', after: 'alpha', lost: false, restarted: true }),
  );
});

test('a pair whose servers were replaced has the same outcome', async () => {
  const text = realXml({});
  const replaced = text.replace('nodeid="1"', 'nodeid="3"').replace('nodeid="2"', 'nodeid="7"');
  const events = ['cut link cable', 'power off node1 at 60s'];
  const outcomeOf = (xml: string) => whatIf({ text: xml, file: 'cluster.xml' }, events);
  expect(await outcomeOf(replaced)).toEqual(await outcomeOf(text));
});

test('DRBD on other nodes than the first two is reported as not simulated', async () => {
  const { notes, services } = await predict(realXml({}).replace('nodeid="2"', 'nodeid="7"'), [
    'cut link cable',
  ]);
  expect(notes[0]).toContain('DRBD replication is not simulated');
  expect(services.map(({ after }) => after)).toEqual(['node1', 'node2']);
});

test('with self-fencing and no direct cable, a restart of the switch costs the guests', async () => {
  const { services } = await predict(realXml({ cable: false, witness: true, watchdog: 'fallback' }), SWITCH);
  expect(services.map(({ restarted, lost }) => restarted || lost)).toEqual([true, true]);
});

test('a guest on shared storage pauses together with its DRBD device', async () => {
  const { services } = await predict(readFileSync('examples/guests-on-gfs2/cluster.xml', 'utf8'), [
    'node2 crashes',
  ]);
  expect(services.find(({ id }) => id === 'vm:web0')).toMatchObject({
    before: 'node1',
    restarted: false,
    lost: false,
  });
  expect(services.find(({ id }) => id === 'vm:web0')?.down).toBeGreaterThan(10_000);
});

test.each([
  ['unplug node1', 'stopped together with node1'],
  ['power off node1', 'stopped together with node1, and is running again'],
])('the instance of the shared storage is reported after "%s"', async (event, outcome) => {
  const result = await predict(readFileSync('examples/guests-on-gfs2/cluster.xml', 'utf8'), [event]);
  expect(textOf(result)).toMatch(new RegExp(`service:storage@node1 +${outcome}\n`));
});
