/** Options of `createGuestHosts` for the cluster.xml of `picket init` and the environment of packaging/picket.service. */
import { INIT_HEARTBEAT } from '#src/apps/setup/cluster-text.ts';
import type { Lab } from '#test/lab/lab.ts';
import { picketd } from '#test/lab/picket.ts';

const WATCHDOG_MS = 60_000;
const NOTIFY_SOCKET = '/run/notify';
/** Discards the notifications for systemd, each of which costs the daemon a child process. It is not itself a child. */
const RECEIVER = `
import socket
box = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
box.bind("${NOTIFY_SOCKET}")
while True: box.recv(4096)`;

export const AS_INSTALLED = {
  rm: 'overcommit="1.0"',
  smallBmc: { watchdogMs: WATCHDOG_MS, fans: 30 },
  cluster: {
    timing: INIT_HEARTBEAT,
    fenceDaemon: '<fence_daemon fence_check_interval="45s"/>',
    fence: { agent: 'fence_ipmi', cipher: '17' },
    watchdogMs: WATCHDOG_MS,
  },
  daemon: (lab: Lab, node: string, home?: string): string => `(python3 -c '${RECEIVER}' &)
until [ -S ${NOTIFY_SOCKET} ]; do sleep 0.05; done
export NOTIFY_SOCKET=${NOTIFY_SOCKET} WATCHDOG_USEC=30000000 PICKET_REALTIME_PRIORITY=10
echo $$ >/run/picketd.pid
exec ${picketd(lab, node, home)} --watchdog ${lab.watchdogFile(node)}
`,
};
