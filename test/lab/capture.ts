/** Captures the TCP data that a lab node receives on one network, and searches it for a text. Requires python3. */
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import type { Lab } from './lab.ts';
import { NETWORKS, type NetworkName } from './network.ts';
import { until } from './until.ts';

export interface Capture {
  readonly bytes: number;
  readonly hasMarker: boolean;
}

/** Each connection is reassembled, because the marker may span two packets. 33 is SO_RCVBUFFORCE. */
const PROGRAM = `
import json, os, socket, sys
device, marker, state = sys.argv[1:]
s = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, 33, 1 << 28)
s.bind((device, 0x800))
s.settimeout(0.02)
open(state + '.ready', 'w').close()
flows, is_last = {}, False
while True:
    try:
        packet = s.recv(1 << 17)
    except TimeoutError:
        if is_last: break
        is_last = os.path.exists(state + '.stop')
        continue
    if packet[9] != socket.IPPROTO_TCP: continue
    tcp = packet[(packet[0] & 15) * 4:]
    data = tcp[(tcp[12] >> 4) * 4:]
    if data: flows.setdefault(tcp[:4], {})[tcp[4:8]] = data
streams = [b''.join(flow[seq] for seq in sorted(flow)) for flow in flows.values()]
print(json.dumps({'bytes': sum(map(len, streams)), 'hasMarker': any(marker.encode() in one for one in streams)}))
`;

let captures = 0;

/** Resolves once the capture is running, with a function that stops it. */
export async function startCapture(
  lab: Lab,
  node: string,
  network: NetworkName,
  marker: string,
): Promise<() => Promise<Capture>> {
  captures += 1;
  const state = `/run/capture${captures}`;
  const outside = await lab.inside(node, state);
  const command = ['/usr/bin/python3', '-c', PROGRAM, `eth${NETWORKS.indexOf(network)}`, marker, state];
  const result = lab.exec(node, command, { timeout: 180_000 });
  // A test that fails does not stop its captures.
  result.catch(() => {});
  await until('the capture', () => existsSync(`${outside}.ready`) || undefined);
  return async () => {
    await writeFile(`${outside}.stop`, '');
    const { code, stdout, stderr } = await result;
    if (code !== 0) throw new Error(`the capture failed: ${stderr}`);
    return JSON.parse(stdout) as Capture;
  };
}
