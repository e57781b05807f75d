/** A data disk that stalls, hangs or crawls under kernel DRBD, on the reference pair with a witness and watchdogs. */
import { expect } from 'vitest';
import { PEER_TIMEOUT } from '#src/drbd/peer-timeout.ts';
import { HOSTS, peerOf } from '#test/lab/pair/pair.ts';
import { defineRowTests } from '#test/lab/pair/row-tests.ts';
import { DEVICE } from './bare-hosts.ts';
import { statusWhen } from './cluster.ts';
import { obtainVirtualPair, type VirtualPair } from './virtual-pair.ts';

const LAB_TIMEOUT = 'timeout 100;';

/** Changes the settings of running resources, as `picket doctor` suggests for an existing cluster. */
async function replaceTimeout(pair: VirtualPair, from: string, to: string) {
  const script = `sed -i --follow-symlinks 's/${from}/${to}/' /etc/drbd.d/global_common.conf; drbdadm adjust all`;
  for (const host of HOSTS) await pair.shell(host, script);
}

const reported = (pair: VirtualPair, host: string, wanted: string) =>
  statusWhen(pair.lab, peerOf(host), wanted, ({ conditions = [] }) =>
    conditions.some(({ code, text }) => code === wanted && text.includes(`${DEVICE} of ${host}`)),
  );

/** Waits for the end of the migration that has spread the guests, because a blocked demotion is another fault. */
async function throttle(pair: VirtualPair, host: string, limits: { bps?: number; iops?: number }) {
  await pair.shell(host, 'while drbdsetup show | grep -q allow-two-primaries; do sleep 1; done');
  await pair.lab.throttleDisk(host, limits);
}

async function hang(pair: VirtualPair, host: string) {
  await throttle(pair, host, { bps: 1 });
  await reported(pair, host, 'drbd.disk-hung');
  // A busy peer can report the disk before its guest continues. The wait ends before a fence would have the same effect.
  await expect
    .poll(() => pair.shell(peerOf(host), 'cat /proc/drbd'), { timeout: 75_000, interval: 2_000 })
    .toContain('ds:UpToDate/Outdated C r');
  // No command is blocked on the host.
  expect(await pair.shell(host, 'timeout 30 drbdsetup status')).toContain('role:Primary');
}

async function createPair(): Promise<VirtualPair> {
  const pair = await obtainVirtualPair('witness');
  await replaceTimeout(pair, LAB_TIMEOUT, PEER_TIMEOUT);
  // Only hosts that outlive the test need their settings back.
  if (process.env['PICKET_LAB_PAIR'] === undefined) return pair;
  return {
    ...pair,
    async destroy() {
      try {
        for (const host of HOSTS) await pair.lab.throttleDisk(host, {});
        await replaceTimeout(pair, PEER_TIMEOUT, LAB_TIMEOUT);
      } finally {
        await pair.destroy();
      }
    },
  };
}

defineRowTests<VirtualPair>(
  [
    {
      number: 8,
      fault: 'a data disk stalls and recovers',
      guest: 'stays',
      async inject(pair, host) {
        await hang(pair, host);
        await pair.lab.throttleDisk(host, {});
      },
    },
    {
      number: 8,
      fault: 'a data disk hangs',
      guest: 'restarts',
      inject: hang,
      undo: ({ lab }, host) => lab.reach(host),
    },
    {
      number: 8,
      fault: 'a data disk crawls',
      guest: 'migrates',
      async inject(pair, host) {
        await throttle(pair, host, { iops: 1 });
        await reported(pair, host, 'drbd.disk-slow');
        await statusWhen(pair.lab, peerOf(host), 'the migration', ({ services }) =>
          services.every(({ state, owner }) => state === 'started' && owner !== host),
        );
      },
      async undo(pair, host) {
        await pair.lab.throttleDisk(host, {});
        await pair.shell(host, 'drbdadm adjust all');
      },
    },
  ],
  createPair,
);
