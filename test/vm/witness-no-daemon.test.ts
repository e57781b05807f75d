/** Daemons that cannot start, as after a bad upgrade, on the reference pair with a witness and watchdogs. */
import { expect } from 'vitest';
import { WITNESS } from '#test/lab/lab.ts';
import { HOSTS, peerOf } from '#test/lab/pair/pair.ts';
import { defineRowTests } from '#test/lab/pair/row-tests.ts';
import { statusWhen } from './cluster.ts';
import { obtainVirtualPair, type VirtualPair } from './virtual-pair.ts';

const DROP_IN = '/run/systemd/system/picket.service.d/broken.conf';
/** Together with the writes during the fault, this exceeds the lease and three timeouts. */
const ABSENCE_S = 30;
/** This exceeds the deadtime and the grace period without quorum. */
const OUTAGE_S = 70;

const onAll = (pair: VirtualPair, hosts: readonly string[], script: string) =>
  Promise.all(hosts.map((host) => pair.shell(host, script)));

async function breakDaemons(pair: VirtualPair, hosts: readonly string[]) {
  const script = `mkdir -p "$(dirname ${DROP_IN})"; printf '[Service]\\nRestart=no\\n' >${DROP_IN}; systemctl daemon-reload`;
  await onAll(pair, hosts, script);
  await onAll(pair, hosts, `systemctl kill --kill-whom=main -s KILL picket; sleep ${ABSENCE_S}`);
}

async function startDaemonsOn(pair: VirtualPair, hosts: readonly string[]) {
  await onAll(pair, hosts, `rm -f ${DROP_IN}; systemctl daemon-reload`);
  await onAll(pair, hosts, 'systemctl start picket');
}

const startDaemons = (pair: VirtualPair) => startDaemonsOn(pair, HOSTS);

async function restartWitness(pair: VirtualPair) {
  const script = `systemctl stop picket-witness; sleep ${OUTAGE_S}; systemctl start picket-witness`;
  await pair.shell(WITNESS, script);
  for (const host of HOSTS)
    expect(await pair.shell(host, 'cat /sys/class/watchdog/watchdog0/state')).toMatch(/^active/);
}

const isSpared = (pair: VirtualPair, host: string) =>
  statusWhen(pair.lab, peerOf(host), 'the decision not to fence', ({ conditions = [] }) =>
    conditions.some(({ code }) => code === 'fence.spared'),
  );

defineRowTests<VirtualPair>(
  [
    {
      number: 11,
      fault: 'both daemons stay down, and the witness restarts',
      guest: 'stays',
      async inject(pair) {
        await breakDaemons(pair, HOSTS);
        await restartWitness(pair);
      },
      undo: startDaemons,
    },
    {
      number: 11,
      fault: 'a daemon stays down, and the witness restarts',
      guest: 'stays',
      async inject(pair, host) {
        await breakDaemons(pair, [host]);
        await isSpared(pair, host);
        await restartWitness(pair);
        await isSpared(pair, host);
      },
      undo: startDaemons,
    },
    {
      number: 11,
      fault: 'both daemons stay down, and one of them returns first',
      guest: 'stays',
      async inject(pair, host) {
        await breakDaemons(pair, HOSTS);
        await startDaemonsOn(pair, [peerOf(host)]);
        await isSpared(pair, host);
      },
      undo: startDaemons,
    },
    {
      number: 11,
      fault: 'a daemon stays down after the other host has left',
      guest: 'migrates',
      async inject(pair, host) {
        await pair.shell(host, 'systemctl stop picket');
        await breakDaemons(pair, [peerOf(host)]);
        const armed = await pair.lab.must(peerOf(host), ['cat', '/sys/class/watchdog/watchdog0/state']);
        expect(armed.trim()).toBe('active');
      },
      undo: startDaemons,
    },
  ],
  () => obtainVirtualPair('witness'),
);
