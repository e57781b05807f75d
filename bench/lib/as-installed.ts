/**
 * Options of `createGuestHosts` for the cluster.xml that `picket init` writes, with an alert target and a
 * dead man's switch, and for the environment of packaging/picket.service.
 */
import type { GuestHostsOptions } from '#test/lab/guest-hosts.ts';
import { bmcsFor, bootScript, bootWitness, initialize } from '#test/lab/initialized.ts';

const NOTIFY_SOCKET = '/run/notify';
const PING_PORT = 8099;
const ALERTS = `<alert url="http://127.0.0.1:${PING_PORT}/alert" format="json"/><alert ping="http://127.0.0.1:${PING_PORT}/"/>`;
/**
 * Answers the alerts and the pings, and discards the notifications for systemd. It is not a child of the daemon.
 */
const RECEIVER = `
import http.server, socket, socketserver, threading
class Ping(http.server.BaseHTTPRequestHandler):
  def do_GET(self): self.send_response(204); self.end_headers()
  do_POST = do_GET
server = socketserver.TCPServer(("127.0.0.1", ${PING_PORT}), Ping)
threading.Thread(target=server.serve_forever).start()
box = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
box.bind("${NOTIFY_SOCKET}")
while True: box.recv(4096)`;

/** `home` is the directory of the installation. */
export function asInstalled(home: string, witness: boolean): GuestHostsOptions {
  const setup = { witness, bmcWatchdog: true };
  return {
    picket: home,
    hardware: { ...bmcsFor(setup), smallBmc: { fans: 30 } },
    async configure(lab, services) {
      await initialize(lab, { ...setup, services, alerts: ALERTS });
      if (witness) await bootWitness(lab, home);
    },
    daemon: (lab, node) => `(python3 -c '${RECEIVER}' &)
until [ -S ${NOTIFY_SOCKET} ]; do sleep 0.05; done
export NOTIFY_SOCKET=${NOTIFY_SOCKET} WATCHDOG_USEC=30000000 PICKET_REALTIME_PRIORITY=10
${bootScript(lab, node, home)}`,
  };
}
