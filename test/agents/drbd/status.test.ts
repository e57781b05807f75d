/** Parsing of both output formats of `drbdsetup status`. */
import { describe, expect, test } from 'vitest';
import { faultOf, resyncDone } from '#src/agents/drbd/condition.ts';
import { parseStatusJson } from '#src/agents/drbd/drbd-tools.ts';
import { parseStatusText } from '#src/agents/drbd/status-text.ts';
import { json9, TEXT_9, TEXT_9_VERBOSE, TEXT_84 } from './samples.ts';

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
      { ...r0, role: 'Secondary', disks: ['Outdated'], connections: [] },
    ]);
    expect(parseStatusText(TEXT_84.none)).toEqual([]);
  });

  test('DRBD 9: volumes, peers, several resources', () => {
    const [vms, data] = parseStatusText(TEXT_9) ?? [];
    expect(vms).toMatchObject({ name: 'vms', disks: ['UpToDate', 'Inconsistent'] });
    expect(vms?.connections).toEqual([
      {
        ...peer,
        name: 'alpha',
        peerDisks: ['UpToDate', 'UpToDate'],
        resyncs: [{ state: 'SyncTarget', done: 12.3 }],
      },
      { ...peer, name: 'bravo', state: 'Connecting', peerRole: 'Unknown', peerDisks: [] },
    ]);
    expect(data).toMatchObject({ name: 'data', role: 'Secondary', disks: ['UpToDate'] });
  });

  test('DRBD 9 with --verbose', () => {
    expect(parseStatusText(TEXT_9_VERBOSE)).toEqual([
      {
        name: 'data',
        role: 'Primary',
        suspended: [],
        disks: ['UpToDate'],
        connections: [{ ...peer, name: 'alpha', peerId: 0, peerDisks: ['UpToDate'] }],
      },
    ]);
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

  test.each([...Object.values(TEXT_84), TEXT_9, TEXT_9_VERBOSE])(
    'wrapped lines give the same result: %#',
    (text) => {
      const whole = parseStatusText(text);
      expect(whole).toBeDefined();
      for (const columns of [10, 25, 40]) {
        const broken = text.startsWith('#') ? text : wrapped(text, columns);
        expect(parseStatusText(broken), broken).toEqual(whole);
      }
    },
  );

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

describe.each(['VerifyS', 'VerifyT'])('an online verification (%s)', (state) => {
  const device = { 'replication-state': state, 'peer-disk-state': 'UpToDate', 'percent-resync-done': 17.16 };
  const text = `r0 role:Primary\n  disk:UpToDate\n  n1 role:Secondary\n    replication:${state} peer-disk:UpToDate done:17.21\n`;

  test.each([
    ['text', parseStatusText(text)],
    ['JSON', parseStatusJson(json9({}, { peer_devices: [device] }))],
  ])('is not a resync in the %s output', (_, resources) => {
    expect(resources?.map((resource) => faultOf(resource))).toEqual([undefined]);
  });
});

describe('--json', () => {
  test('the progress of a resync refers to the data to copy, not to the whole volume', () => {
    const device = {
      'replication-state': 'SyncSource',
      'peer-disk-state': 'Inconsistent',
      'percent-in-sync': 99.5,
    };
    const done = (more: object) =>
      parseStatusJson(json9({}, { peer_devices: [{ ...device, ...more }] }))?.map(resyncDone);
    expect(done({ 'percent-resync-done': 4.2 })).toEqual([4.2]);
    expect(done({})).toEqual([99.5]);
  });

  test('connected and suspended', () => {
    const data = { name: 'data', role: 'Primary', suspended: [], disks: ['UpToDate'] };
    const alpha = { ...peer, name: 'alpha', peerId: 0, peerDisks: ['UpToDate'] };
    expect(parseStatusJson(json9())).toEqual([{ ...data, connections: [alpha] }]);
    const frozen = json9(
      { suspended: true, 'suspended-fencing': true },
      { 'connection-state': 'Connecting' },
    );
    expect(parseStatusJson(frozen)).toEqual([
      { ...data, suspended: ['fencing'], connections: [{ ...alpha, state: 'Connecting' }] },
    ]);
    expect(parseStatusJson('[]\n')).toEqual([]);
  });

  test.each([
    '',
    '{}',
    '[1]',
    '[{"name":"r0"}]',
    // Older tools report the suspension without its reason.
    json9({ suspended: true }),
    json9({ devices: [{ volume: 0 }] }),
  ])('rejects invalid output: %s', (text) => {
    expect(parseStatusJson(text)).toBeUndefined();
  });
});
