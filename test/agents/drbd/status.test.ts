/** Parsing of `drbdsetup status`. */
import { describe, expect, test } from 'vitest';
import { copyFault, mayPromote, obstacleOf, resyncDone } from '#src/drbd/condition.ts';
import { parseMinors, parseStatusText } from '#src/drbd/status-text.ts';
import { faultOf } from '#src/drbd/wording.ts';
import { drbdFindings, healthyDrbd } from '#src/views/doctor/storage.ts';
import { OBSERVED_9, type Resource9, TEXT_84, TWO_VOLUMES_9, text9 } from './samples.ts';

const TEXT_9 = text9(TWO_VOLUMES_9, { ...OBSERVED_9.secondary, name: 'data' });
const peer = { name: 'peer', peerId: undefined, state: 'Connected', peerRole: 'Secondary' };

describe('text output', () => {
  test('DRBD 8.4', () => {
    const r0 = { name: 'r0', role: 'Primary', suspended: [], disks: ['UpToDate'] };
    expect(parseStatusText(TEXT_84.synced)).toEqual([
      { ...r0, connections: [{ ...peer, peerDisks: ['UpToDate'] }] },
    ]);
    expect(parseStatusText(TEXT_84.syncing)?.[0]?.connections[0]).toEqual({
      ...peer,
      peerDisks: ['Inconsistent'],
      resyncs: [{ state: 'SyncSource', done: 50.02 }],
    });
    expect(parseStatusText(TEXT_84.frozen)).toEqual([
      {
        ...r0,
        suspended: ['fencing'],
        connections: [{ ...peer, state: 'Connecting', peerRole: 'Unknown', peerDisks: [] }],
      },
    ]);
    expect(parseStatusText(TEXT_84.standAlone)).toEqual([
      {
        ...r0,
        role: 'Secondary',
        disks: ['Outdated'],
        connections: [{ ...peer, state: 'StandAlone', peerRole: 'Unknown', peerDisks: [] }],
      },
    ]);
    expect(parseStatusText(TEXT_84.none)).toEqual([]);
  });

  test('DRBD 9: volumes, peers, several resources', () => {
    const [vms, data] = parseStatusText(TEXT_9) ?? [];
    expect(vms).toMatchObject({ name: 'vms', disks: ['UpToDate', 'Inconsistent'] });
    expect(vms?.connections).toEqual([
      {
        ...peer,
        name: 'n2',
        peerId: 0,
        peerDisks: ['UpToDate', 'UpToDate'],
        resyncs: [{ state: 'SyncTarget', done: 12.3 }],
      },
      { ...peer, name: 'n3', peerId: 2, state: 'Connecting', peerRole: 'Unknown', peerDisks: ['DUnknown'] },
    ]);
    expect(data).toMatchObject({ name: 'data', role: 'Secondary', disks: ['UpToDate'] });
  });

  /** Wraps long lines like drbdsetup: before a word, with the continuation indented by four more spaces. */
  function wrapped(text: string, columns: number): string {
    return text.replaceAll(/^( *)(\S.*)$/gm, (_line, indent: string, content: string) => {
      const lines = [''];
      for (const word of content.split(' ')) {
        const last = lines.at(-1) ?? '';
        if (last !== '' && last.length + 1 + word.length > columns) lines.push(`${indent}    ${word}`);
        else lines[lines.length - 1] = last === '' ? `${indent}${word}` : `${last} ${word}`;
      }
      return lines.join('\n');
    });
  }

  test.each([...Object.values(TEXT_84), TEXT_9])('wrapped lines give the same result: %#', (text) => {
    const whole = parseStatusText(text);
    expect(whole).toBeDefined();
    for (const columns of [10, 25, 40]) {
      const broken = text.startsWith('#') ? text : wrapped(text, columns);
      expect(parseStatusText(broken), broken).toEqual(whole);
    }
  });

  test('the minors of a resource are known only if every volume has one', () => {
    const partial = 'r1 role:Secondary\n  volume:0 minor:7 disk:UpToDate\n  volume:1 disk:UpToDate\n';
    for (const text of [TEXT_9, wrapped(TEXT_9, 10)])
      expect([...parseMinors(text + TEXT_84.synced + partial)]).toEqual([
        ['vms', ['0', '1']],
        ['data', ['0']],
      ]);
  });

  test('several reasons for a suspension', () => {
    const text = TEXT_84.frozen.replace('suspended:fencing', 'suspended:no-data,fencing');
    expect(parseStatusText(text)?.[0]?.suspended).toEqual(['no-data', 'fencing']);
  });

  test.each(['{"a": 1}', 'drbdsetup: cannot open', '  disk:UpToDate', '[]'])(
    'rejects other output: %s',
    (text) => {
      expect(parseStatusText(text)).toBeUndefined();
    },
  );
});

describe('DRBD 9', () => {
  const parse = (state: Resource9) => parseStatusText(text9(state)) ?? [];
  const UNREPLICATED = 'writes are not replicated because n2 is not connected (Connecting)';

  test.each<[keyof typeof OBSERVED_9, promotion: string, copy?: string | undefined, fault?: string]>([
    ['primary', 'yes'],
    ['secondary', 'contested'],
    ['twoPrimaries', 'contested'],
    ['frozen', 'alone', 'disconnected', `I/O is suspended (fencing); ${UNREPLICATED}`],
    ['peerFenced', 'alone', 'disconnected', UNREPLICATED],
    ['primaryLost', 'alone', 'disconnected', UNREPLICATED],
    ['bootedAlone', 'wait', 'disconnected', UNREPLICATED],
    ['outdated', 'no', 'disconnected', UNREPLICATED],
    ['detached', 'no', 'diskless', expect.stringMatching(/^no local disk/)],
    ['peerDetached', 'yes', undefined, expect.stringMatching(/^n2 has no disk/)],
    ['verifying', 'yes'],
  ])('%s', (state, ...[promotion, copy, fault]) => {
    expect(
      parse(OBSERVED_9[state]).map((one) => [
        mayPromote(one, false).kind,
        copyFault(one),
        faultOf(one)?.reason,
      ]),
    ).toEqual([[promotion, copy, fault]]);
  });

  test('the target of an online verification is not being resynced', () => {
    const volumes = [{ replication: 'VerifyT', disk: 'UpToDate', done: 17.16 }];
    expect(parse({ peers: [{ volumes }] }).map((one) => faultOf(one))).toEqual([undefined]);
    expect(parse({ peers: [{ volumes }] })).toMatchObject([{ connections: [{ isVerifying: true }] }]);
  });

  test('a resync that is still exchanging bitmaps has made no progress', () => {
    const volumes = [{ replication: 'WFBitMapT', disk: 'UpToDate' }];
    expect(parse({ peers: [{ volumes }] }).map(resyncDone)).toEqual([0]);
  });

  test('connected and suspended', () => {
    const r0 = { name: 'r0', role: 'Primary', suspended: [], disks: ['UpToDate'] };
    const n2 = { ...peer, name: 'n2', peerId: 0, peerDisks: ['UpToDate'] };
    expect(parse({})).toEqual([{ ...r0, connections: [n2] }]);
    const away = { ...n2, state: 'Connecting', peerRole: 'Unknown', peerDisks: ['DUnknown'] };
    expect(parse(OBSERVED_9.frozen)).toEqual([{ ...r0, suspended: ['fencing'], connections: [away] }]);
  });
});

test('doctor reports the connection that DRBD 8.4 omits', () => {
  const resources = parseStatusText('r0 role:Primary\n  disk:UpToDate\n\n') ?? [];
  expect(drbdFindings('n1', resources)).toMatchObject([{ code: 'drbd.disconnected' }]);
  expect(healthyDrbd(resources)).toEqual([]);
});

test('doctor, the monitor and a move agree about every pair of disks', () => {
  const states = ['UpToDate', 'Consistent', 'Outdated', 'Inconsistent', 'Detaching', 'Diskless'];
  const all = [[], ...states.map((state) => [state])];
  const verdicts = all.flatMap((disks) =>
    all.map((peerDisks) => {
      const connections = [{ ...peer, peerDisks }];
      const resource = { name: 'r0', role: 'Primary', suspended: [], disks, connections };
      const isRestricted = obstacleOf(resource) !== undefined;
      const isDegraded = faultOf(resource) !== undefined;
      const isReported = drbdFindings('n1', [resource]).length > 0;
      const isHealthy = healthyDrbd([resource]).length > 0;
      return { disks, peerDisks, agrees: isDegraded === isReported && isHealthy === !isRestricted };
    }),
  );
  expect(verdicts.filter(({ agrees }) => !agrees)).toEqual([]);
});

test('a line of exactly 80 characters does not hide the connection after it', () => {
  // This is the output of drbd-utils 9.22 with DRBD 9.2.21.
  const text = `t node-id:0 role:Secondary suspended:no force-io-failures:no
  volume:0 minor:9 disk:UpToDate backing_dev:/dev/vg0/tttt quorum:yes blocked:no
      n2 node-id:1 connection:Connected role:Secondary congested:no
      ap-in-flight:0 rs-in-flight:0
    volume:0 replication:Established peer-disk:UpToDate resync-suspended:no

`;
  expect(parseStatusText(text)?.[0]?.connections).toEqual([
    { name: 'n2', peerId: 1, state: 'Connected', peerRole: 'Secondary', peerDisks: ['UpToDate'] },
  ]);
});
