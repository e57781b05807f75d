/** Clients that send requests in a tight loop until killed. Arguments: SOCKET CLIENTS PIPELINED PATH. */
import { connect } from 'node:net';

const [path = '', clients = '1', pipelined = '1', url = '/'] = process.argv.slice(2);
const request = `GET ${url} HTTP/1.1\r\nhost: x\r\n\r\n`.repeat(Number(pipelined));
const END = Buffer.from('}\n');

/** Every response ends with `}` and a newline, a sequence that occurs nowhere else in it. */
function ask(): void {
  const socket = connect(path);
  let left = Number(pipelined);
  const next = (): void => {
    left = Number(pipelined);
    socket.write(request);
  };
  socket.on('connect', next);
  socket.on('data', (data: Buffer) => {
    for (let at = data.indexOf(END); at >= 0; at = data.indexOf(END, at + 1)) left -= 1;
    if (left <= 0) next();
  });
  socket.on('error', () => {});
  // Reconnect if the daemon refused the connection or closed it for exceeding a limit.
  socket.on('close', () => setTimeout(ask, 20));
}

for (let count = 0; count < Number(clients); count++) ask();
