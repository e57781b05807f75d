/** Regenerates exchanges.json from one session with `ipmitool chassis power off` and a status reading. */
import { createSocket } from 'node:dgram';
import { writeFile } from 'node:fs/promises';
import { BMC_PASSWORD, startBmc } from '#test/fencing/support/bmc.ts';
import { must } from '#test/lab/run.ts';
import { simulatedChassis } from '#test/lab/small-bmc/chassis.ts';
import { serveSmallBmc } from '#test/lab/small-bmc/serve.ts';

/** Returns hexadecimal datagrams, prefixed with `>` (to the BMC) or `<` (from the BMC). */
async function record(port: number, options: string): Promise<readonly string[]> {
  const lines: string[] = [];
  const relay = createSocket('udp4');
  let client = 0;
  relay.on('message', (packet, from) => {
    const isReply = from.port === port;
    if (!isReply) client = from.port;
    lines.push(`${isReply ? '<' : '>'} ${packet.toString('hex')}`);
    relay.send(packet, isReply ? client : port, '127.0.0.1');
  });
  await new Promise<void>((bound) => relay.bind(0, '127.0.0.1', bound));
  const login = `-H 127.0.0.1 -p ${relay.address().port} -U admin -E ${options}`.split(' ');
  const input = 'chassis power off\nchassis power status\nexit\n';
  await must(['ipmitool', ...login, 'shell'], { env: { IPMI_PASSWORD: BMC_PASSWORD }, input });
  relay.close();
  return lines;
}

const sim = await startBmc();
const simPort = Number(sim.ipmi().attributes['ipport']);
const users = [{ name: 'admin', password: BMC_PASSWORD, level: 4 }];
const small = await serveSmallBmc({ users, chassis: simulatedChassis(), kg: Buffer.from('abc') });
try {
  const exchanges = {
    by: (await must(['ipmitool', '-V'])).trim(),
    'suite 3, ipmi_sim': await record(simPort, '-I lanplus -C 3'),
    'suite 17 with a key, the small BMC': await record(small.port, '-I lanplus -C 17 -k abc'),
    'IPMI 1.5 with MD5, ipmi_sim': await record(simPort, '-I lan -A MD5'),
  };
  await writeFile(`${import.meta.dirname}/exchanges.json`, `${JSON.stringify(exchanges, undefined, 2)}\n`);
} finally {
  await Promise.all([sim.stop(), small.close()]);
}
