/** Daemons that cannot start, as after a bad upgrade, on the reference pair with a witness and watchdogs. */
import { expect } from 'vitest';
import { HOSTS, peerOf } from '#test/lab/pair/pair.ts';
import { defineRowTests } from '#test/lab/pair/row-tests.ts';
import { statusWhen } from './cluster.ts';
import { obtainVirtualPair, type VirtualPair } from './virtual-pair.ts';

const DROP_IN = '/run/systemd/system/picket.service.d/broken.conf';
/** Together with the writes during the fault, this exceeds the lease and three timeouts. */
const ABSENCE_S = 30;

const onAll = (pair: VirtualPair, hosts: readonly string[], script: string) =>
  Promise.all(hosts.map((host) => pair.shell(host, script)));

async function breakDaemons(pair: VirtualPair, hosts: readonly string[]) {
  const script = `mkdir -p "$(dirname ${DROP_IN})"; printf '[Service]\\nRestart=no\\n' >${DROP_IN}; systemctl daemon-reload`;
  await onAll(pair, hosts, script);
  await onAll(pair, hosts, `systemctl kill --kill-whom=main -s KILL picket; sleep ${ABSENCE_S}`);
}

async function startDaemons(pair: VirtualPair) {
  await onAll(pair, HOSTS, `rm -f ${DROP_IN}; systemctl daemon-reload`);
  await onAll(pair, HOSTS, 'systemctl start picket');
}

defineRowTests<VirtualPair>(
  [
    {
      number: 11,
      fault: 'both daemons stay down',
      guest: 'stays',
      inject: (pair) => breakDaemons(pair, HOSTS),
      undo: startDaemons,
    },
    {
      number: 11,
      fault: 'a daemon stays down while the other host is in standby',
      guest: 'migrates',
      async inject(pair, host) {
        await pair.shell(host, `picket standby ${host}`);
        await statusWhen(pair.lab, host, 'the drain', ({ services }) =>
          services.every(({ state, owner }) => state === 'started' && owner !== host),
        );
        await breakDaemons(pair, [peerOf(host)]);
        await statusWhen(pair.lab, host, 'the decision not to fence', ({ conditions = [] }) =>
          conditions.some(({ code }) => code === 'fence.spared'),
        );
      },
      async undo(pair, host) {
        await startDaemons(pair);
        await statusWhen(pair.lab, host, 'the peer to rejoin', ({ view }) => view?.members.length === 2);
        // An emulated host that starts its daemon next to two guests can stall, which changes the view.
        await pair.shell(host, `picket online ${host} || picket online ${host}`);
      },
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
