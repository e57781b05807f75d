/** libvirt's protocol, guest definitions and events. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Commands } from '#src/base/ports.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { parseEvent } from '#src/libvirt/event-listener.ts';
import { openRpc } from '#src/libvirt/rpc.ts';
import {
  createXdrReader,
  hyper,
  joined,
  sizeParameter,
  text,
  textParameter,
  word,
} from '#src/libvirt/xdr.ts';
import { damaged, damagedBytes, forAll } from './damaged.ts';

test('integers, strings and parameters are read as they were written', async () => {
  const number = fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 });
  const message = fc.string({ unit: 'grapheme' });
  await forAll(fc.tuple(number, fc.maxSafeInteger(), message, message), ([small, large, one, two]) => {
    const parts = [word(small), hyper(large), text(one), textParameter(one, two), sizeParameter(two, large)];
    const reader = createXdrReader(joined(...parts));
    expect([reader.word(), reader.hyper(), reader.text(), reader.parameter(), reader.parameter()]).toEqual([
      ...[small, large, one, [one, two], [two, large]],
    ]);
  });
});

test('a libvirt reply is reassembled from any fragments, and a damaged one fails the call', async () => {
  const header = [0x2000_8086, 1, 7, 1, 1, 0].map(word);
  const content = text('running');
  const answer = joined(word(28 + content.length), ...header, content);

  /** Resolves with the text or the error. */
  async function ask(pieces: readonly Uint8Array[]): Promise<string> {
    const clock = { after: () => () => {} };
    const dial: Commands['dial'] = (_path, hear, ended) => ({
      send: () => {
        queueMicrotask(() => {
          for (const piece of pieces) hear(piece);
          ended('it went away');
        });
      },
      end: () => {},
    });
    try {
      return createXdrReader(await openRpc(dial, clock, '/socket').call(7)).text();
    } catch (error) {
      return String(error);
    }
  }

  await forAll(fc.array(fc.nat({ max: answer.length }), { maxLength: 8 }), async (cuts) => {
    const ends = [...cuts.toSorted((a, b) => a - b), answer.length];
    const pieces = ends.map((cut, index) => answer.subarray(ends[index - 1] ?? 0, cut));
    expect(await ask(pieces)).toBe('running');
  });
  await forAll(damagedBytes(answer), async (bytes) => expect(await ask([bytes])).toBeTypeOf('string'));
});

const DOMAIN = `<domain type='kvm' id='3'><name>web0</name><uuid>8a1b</uuid><memory unit='KiB'>1048576</memory>
<vcpu>2</vcpu><os><type arch='x86_64' machine='pc'>hvm</type></os><cpu mode='custom'><model>Skylake</model></cpu>
<devices><disk type='block' device='disk'><source dev='/dev/drbd0'/><target dev='vda'/></disk>
<interface type='bridge'><source bridge='br0'/></interface></devices></domain>`;

test('a damaged guest definition is rejected, or has a name and numeric requirements', async () => {
  await forAll(damaged(DOMAIN), (xml) => {
    const read = parseDomain(xml);
    if (read === undefined) return;
    expect(read.name).not.toBe('');
    expect(read.memoryKiB).toBeGreaterThanOrEqual(0);
    expect(read.vcpus).toBeGreaterThan(0);
  });
  await forAll(fc.nat({ max: DOMAIN.length - 1 }), (end) =>
    expect(parseDomain(DOMAIN.slice(0, end))).toBeUndefined(),
  );
});

test('an event identifies the guest by its full name', async () => {
  const name = fc.stringMatching(/^[^\s'](?:[^\n\r]*[^\s'])?$/u);
  await forAll(name, (guest) => {
    const line = `2026-01-01 00:00:00.000+0000: event 'lifecycle' for domain '${guest}': Stopped Failed\n`;
    expect(parseEvent(line)).toEqual({ guest, what: 'Stopped', detail: 'Failed' });
  });
  await forAll(damaged("event 'lifecycle' for domain 'web0': Stopped Failed"), (line) =>
    expect(parseEvent(line)?.guest).not.toBe(''),
  );
});
