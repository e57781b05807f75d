/** Sequences on the reference pair: their text, and the exemptions that known situations need. */
import { describe, expect, test } from 'vitest';
import { sample } from '#test/runner/full-length.ts';
import { randomSequence } from '#test/simulator/pair/sequences/random.ts';
import { runSequence } from '#test/simulator/pair/sequences/run.ts';
import { parseSequence, printSequence } from '#test/simulator/pair/sequences/sequence.ts';
import { shrinkSequence } from '#test/simulator/pair/sequences/shrink.ts';
import { EXEMPTIONS } from '#test/simulator/rules/counts.ts';
import { initXml } from '../../tools/sim/init-config.ts';

const SAMPLE = Array.from({ length: 300 }, (_, seed) => randomSequence(seed));

test('the number of exemptions does not grow', () => {
  expect(Object.keys(EXEMPTIONS).length).toBeLessThanOrEqual(16);
});

test('most random sequences use the recommended setup', () => {
  expect(SAMPLE.filter(({ setup }) => setup === 'recommended').length).toBeGreaterThan(150);
});

describe('the text of a sequence', () => {
  test('reproduces it', () => {
    expect(SAMPLE.map((sequence) => parseSequence(printSequence(sequence)))).toEqual(SAMPLE);
  });

  test.each([
    ['cable', 'must begin with a setup and a seed'],
    ['best 1', 'unknown setup "best"'],
    ['pdu 1 flood', 'unknown event "flood"'],
    ['pdu 1 cords', 'cords requires a node'],
    ['pdu 1 cable:1', 'cable takes no node'],
    ['pdu 1 reset:1/5', 'reset takes no duration'],
    ['pdu 1 cords:3', 'cords:3 is impossible in the setup pdu'],
    ['pdu 1 cords:one', '"cords:one" is not a step'],
  ])('is rejected if it is "%s"', (text, message) => {
    expect(() => parseSequence(text)).toThrow(message);
  });
});

test('shrinking keeps the necessary steps at their times', async () => {
  const small = await shrinkSequence(
    parseSequence('pdu 1 cable +5 lan:1 +2 cords:2/9 +1 switch'),
    async (one) => /cable.*cords/.test(printSequence(one)),
  );
  expect(printSequence(small)).toBe('pdu 1 cable +7 cords:2/9');
});

const SITUATIONS: readonly (readonly [string, readonly string[]])[] = [
  ['recommended 1 feeder:1', []],
  ['no-witness 128001625 load disk-read-only:2 +0.6 bmc:2 +0.6 cords:2/31.2', ['no-proof']],
  ['recommended 128001967 load witness-read-only/60 +16.6 crash:1 +2 daemon:2', ['no-proof']],
  ['pinned 128000225 load cable +0.6 data-disk:1/59.8', ['no-proof']],
  ['recommended 1 daemons/40', []],
  ['recommended 3347 load witness-slow/10.8 +0.4 witness/14.4 +56 daemon-crash:1 +1.8 cords:1', []],
  ['recommended 95220393 data-hangs:1 +9.4 cords:2/2', ['no-proof']],
  ['recommended 1 cable +30 daemon:2', []],
  ['recommended 1143 switch/10.4 +37.4 crash:1 +4.8 daemon:2', []],
  ['recommended 1 daemon:2', []],
  ['recommended 7 daemon:2 +20 guest-crash:2', ['no-proof']],
  ['recommended 7 daemon-hangs:1 +20 witness/20', []],
  ['recommended 7 feeder:1 daemon:1', []],
  ['recommended 7 cords:1 +5 daemon:2', []],
  ['recommended 7 disk-read-only:1 +30 crash:2', ['impaired-node', 'storage-fence']],
  ['recommended 7 witness-read-only daemon:1 +5 guest-crash:2', ['no-proof']],
  ['third-host 98000064 cords:3 +0.6 disk-read-only:2/57.6 +18.8 leave:1', []],
  ['third-host 1 blackout cable', ['no-proof']],
  ['pinned 265 reset:1 +5.4 daemon:2', ['lost-daemon']],
  ['pinned 7 disk-read-only:1 +10 guest-crash:1', ['no-proof']],
  ['recommended 7 disk-read-only:1 +30 cords:2', ['unwritable-disk', 'no-proof']],
  ['no-witness 7 bmc:1 disk-read-only:1 +20 reset:2', ['no-proof']],
  ['recommended 7 cords:1/20 +13 daemon:2', ['no-proof']],
  ['no-self-fencing 98000842 data-disk:1 crash:2 +18.8 data-hangs:2/89.2', []],
  ['pdu 98000696 load cords:2 +8.6 daemon-hangs:1', ['no-proof']],
  ['pinned 7 data-hangs:1', ['no-proof']],
  ['recommended 99000517 cable +0.2 daemon-hangs:2 +0.4 data-disk:2/39.4', ['lost-daemon']],
  ['pinned 99000851 migrate:1 +1.2 daemon-hangs:1 +26.4 disk-slow:1 leave:1/85.6', ['late-start']],
  ['recommended 99001545 witness-slow +7.2 disk-read-only:2 +10.4 crash:2', []],
  ['recommended 99001737 cords:1/23.8 +11.6 daemon:2', ['no-proof']],
  [
    'recommended 99001866 load witness-slow +34.2 leave:1/11.8 +2.6 data-hangs:1 +0.2 data-disk:1/6.2',
    ['storage-fence'],
  ],
  ['recommended 102000121 witness +48.8 daemons +23.6 mainboard:2', ['no-proof']],
  [
    'recommended 102000415 load daemon:1/10.4 +10 disk-read-only:2/38.6 +22.8 cable +10.2 lan:2/59.8',
    ['isolated-host'],
  ],
  ['recommended 102000511 feeder:2 +48.4 data-hangs:1 +14.6 migrate:1 +0.2 daemon-hangs:1', ['no-proof']],
  ['no-witness 7 daemon-hangs:1', ['no-keeper']],
  ['pdu 130000018 daemon:1 reboot:1 +1.8 daemon-hangs:2/69', []],
  ['recommended 1 witness/60 cords:1', ['isolated-host']],
  ['recommended 1 cable +15 cords:1', ['no-proof']],
  ['recommended 1 witness +40 cords:1', ['no-proof']],
  ['recommended 1 data-disk:1 +30 blackout', ['no-proof']],
  ['recommended 1 blackout mainboard:1', ['no-proof']],
  ['recommended 1 blackout cable', ['no-proof']],
  ['recommended 1 standby:1/120 +30 cords:2 +50 restart:1', ['no-proof']],
  ['recommended 1 standby:1 +30 cords:2', ['standby']],
  ['recommended 1 standby:1/100 +30 standby:2 +30 leave:2 +10 leave:1/10', ['no-proof', 'standby']],
  ['recommended 1 load data-disk:1 +0.2 cable', ['storage-fence']],
  ['recommended 1 load migrate:1 +4 cords:1 blackout', ['no-proof']],
  ['recommended 69 disk-read-only:1 +20 cable +10 cords:1', []],
  [
    'recommended 3 +64.2 disk-read-only:2 +0.8 daemon:1/10.4 +13.4 leave:1/13',
    ['impaired-node', 'storage-fence'],
  ],
  ['no-witness 56 disk-read-only:1 +20 reset:2', ['no-proof']],
  ['recommended 1 cable +20 data-hangs:1', ['no-proof']],
  ['recommended 1 cable +40 switch/20', ['isolated-host']],
  ['recommended 7 disk-read-only:1 +30 witness +20 daemon-crash:2', []],
  ['recommended 1 data-hangs:2 +7.6 witness +0.6 daemons', ['no-proof', 'isolated-host']],
  ['third-host 103001483 +6.8 disk-read-only:3 +26 leave:2', []],
  ['third-host 103001859 daemon-crash:3 +34.6 cords:3 +0.2 lan:1', []],
  ['third-host 103001240 leave:1 +3.4 daemons +37.2 cords:1/5.4', ['no-proof']],
  ['recommended 103001896 load standby:1/12.6 +0.6 daemon:2/16.2 +14.4 crash:1 +6.6 disk-read-only:1', []],
  ['third-host 98000064 cords:3 +0.6 disk-read-only:2/57.6 +18.8 reset:1 mainboard:1', ['late-start']],
  ['recommended 122000203 load bmc:2 +0.4 cable +0.8 data-disk:2', ['storage-fence', 'no-proof']],
  ['recommended 122000232 load data-hangs:2 +1.8 cords:1 +4 switch/55.4', ['isolated-host', 'no-proof']],
  ['third-host 122000421 cords:3/38.6 data-hangs:1 +6.4 mainboard:2', ['failed-service']],
  ['recommended 122000778 reboot:2 +6 mainboard:1/50 +11 cords:2', ['no-proof']],
  ['recommended 122001177 load data-hangs:2/25 +0.4 standby:2 +0.4 daemon:2/69.2', []],
  ['pinned 122000874 load data-hangs:1 +28.2 leave:2/52.2', ['no-proof']],
  ['no-self-fencing 122001189 load lan:1 +113.4 daemon:2/74 +7 cable', ['no-proof']],
  ['third-host 122001682 daemon:2/15 +15.6 mainboard:3 +6.4 cords:2', []],
  ['recommended 123000222 feeder:2 +0.6 cords:2', ['no-proof']],
  ['pinned 123000338 load migrate:1 +26.2 data-hangs:2/46.4 +3.8 guest-crash:2', ['failed-service']],
  [
    'recommended 123000856 load daemons/1.4 +0.4 witness-very-slow +35.8 cords:2/59.6 +6 data-hangs:1',
    ['no-proof'],
  ],
  ['recommended 123000870 daemons +3.2 reset:1 +64 cords:2', ['no-proof']],
  ['no-self-fencing 123001006 mainboard:1/2 +5.4 daemons +0.6 bmc:2', ['no-proof']],
  ['no-witness 123001074 load cable/15.2 +0.6 disk-full:2 +6 daemon:2 +0.8 cords:1/1.6', ['no-proof']],
  ['recommended 124000187 bmc:1 +10.2 data-disk:1 blackout +0.4 migrate:1', ['no-proof']],
  ['recommended 125000026 daemon:1/71.6 +7.2 leave:2', []],
  ['no-self-fencing 125000026 daemon:1/11.6 +7.2 leave:2', ['no-proof']],
  ['recommended 125000309 load data-disk:1/24.4 witness-very-slow +0.8 cable/18.4', []],
  [
    'recommended 125000309 load data-disk:1/24.4 witness-very-slow/18.8 +0.8 cable/25 +18 disk-read-only:2/50',
    [],
  ],
  ['third-host 127001361 leave:2 +21.4 daemon:1/84.4', []],
  ['third-host 129100001 +37.2 disk-read-only:3 +14 witness/80.8', []],
  ['recommended 125001935 load data-hangs:2 +8.6 data-disk:2', []],
  [
    'recommended 1 no-resets bmc:2 lan:2/25 cable +11.5 daemon:1 +0.5 daemon-crash:2',
    ['false-off', 'no-proof', 'isolated-host'],
  ],
];

test.each(sample(SITUATIONS, 8))(
  '"%s" needs the exemptions %j',
  { timeout: 600_000 },
  async (text, exemptions) => {
    const { violation, counts } = await runSequence(parseSequence(text), initXml);
    expect({ violation, exemptions: counts.exemptions }).toEqual({ violation: undefined, exemptions });
  },
);

test('L3 detects a reset from which no peer benefits', { timeout: 600_000 }, async () => {
  const { violation } = await runSequence(parseSequence('recommended 1 daemons/40'), (wiring) =>
    initXml(wiring).replace('<watchdog', '$& timeout="5s"'),
  );
  expect(violation?.detail).toContain('harm: a reset ends');
});
