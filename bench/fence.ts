/**
 * bench:fence compares the built-in fence_ipmi with fence_ipmilan, with and without its default waits. It measures a
 * power reading, a fence from verdict to confirmation, and the time to report an error. It also compares the built-in Redfish
 * driver with fence_redfish.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { loadavg } from 'node:os';
import { performance } from 'node:perf_hooks';
import type { DatagramSocket, Datagrams } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { callAgent } from '#src/fencing/agents/calls.ts';
import { type AgentCatalog, createAgentCatalog } from '#src/fencing/agents/catalog.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import { keepSessions } from '#src/fencing/drivers/ipmi/obtain.ts';
import { startFence } from '#src/fencing/fencer.ts';
import { type Bmc, startBmc } from '#test/fencing/support/bmc.ts';
import { selfSigned } from '#test/fencing/support/management.ts';
import { type RedfishBmc, startRedfish } from '#test/fencing/support/redfish.ts';
import { method, realPorts, request } from '#test/fencing/support/world.ts';
import { options } from './lib/args.ts';
import { progress, report, type Spread, spread } from './lib/stats.ts';

const HELP = `Usage: npm run bench:fence -- [--runs N] [--silent-runs N] [--built-in] [--protocols ipmi,redfish]

Compare fence_ipmi, fence_ipmi through ipmitool, fence_ipmilan (cipher 3, default waits), and fence_ipmilan with
power_wait=0. The BMC is ipmi_sim on loopback. Requires openipmi, ipmitool and fence-agents. Results are in ms:

  status              one power reading
  verdictToConfirmed  power-off and two readings through the real fencer; fence_ipmi is already logged in, as for a late node
  withoutSessions     the same for fence_ipmi without an open session
  sessionsForgotten   the same after the BMC has dropped the open sessions
  wrongPassword       time to report a wrong password
  unreachable         time to report a port that does not respond
  firstStatus         the first reading, in which fence_ipmi detects that ipmi_sim lacks cipher suite 17

Also compare fence_redfish_builtin with fence_redfish, against the Redfish test server on loopback. These rows have
firstStatus, which includes the discovery of the system, status, and verdictToConfirmed. redfishSpeedup is the ratio
of the medians of verdictToConfirmed.

  --runs N          runs of each measurement except unreachable (15)
  --silent-runs N   runs of unreachable, which takes 20 s with fence_ipmilan (2)
  --built-in        skip fence_ipmilan and fence_redfish
  --protocols LIST  the protocols to measure (ipmi,redfish)

Every fence is verified: exactly one command reached the BMC, and the power is off.`;

const { numbers, flags, lists } = options(HELP, { runs: 15, 'silent-runs': 2 }, ['built-in'], {
  protocols: ['ipmi', 'redfish'],
});

interface Contender {
  readonly name: string;
  readonly device: (bmc: Bmc, attributes?: Readonly<Record<string, string>>) => FenceDevice;
}

/** Restores the default waits of an agent from the fence-agents package. */
function defaultWaits({ attributes, ...device }: FenceDevice): FenceDevice {
  const { power_wait: _, power_timeout: __, ...rest } = attributes;
  return { ...device, attributes: rest, timeout: 60_000 };
}

const CONTENDERS: readonly Contender[] = [
  { name: 'fence_ipmi', device: (bmc, attributes) => bmc.ipmi(attributes, 60_000) },
  {
    name: 'fence_ipmi, ipmitool',
    device: (bmc, attributes) => bmc.ipmi({ ...attributes, ipmitool_path: '/usr/bin/ipmitool' }, 60_000),
  },
  { name: 'fence_ipmilan', device: (bmc, attributes) => defaultWaits(bmc.fence(attributes)) },
  {
    name: 'fence_ipmilan, power_wait=0',
    device: (bmc, attributes) => {
      const device = defaultWaits(bmc.fence(attributes));
      return { ...device, attributes: { ...device.attributes, power_wait: '0' } };
    },
  },
];

/** Each contender keeps one set of ports, so fence_ipmi reuses what its first call detected about the BMC. */
type Ports = ReturnType<typeof realPorts> & {
  readonly catalog: AgentCatalog;
  readonly datagrams: ReturnType<typeof forgetful>;
};

async function timed(wanted: string, work: () => Promise<string>): Promise<number> {
  const began = performance.now();
  const result = await work();
  const took = performance.now() - began;
  if (result !== wanted) throw new Error(`expected ${wanted}, got ${result}`);
  return took;
}

async function series(runs: number, one: () => Promise<number>): Promise<Spread> {
  const times: number[] = [];
  for (let run = 0; run < runs; run += 1) times.push(await one());
  return spread(times);
}

async function reading(ports: AgentPorts, device: FenceDevice): Promise<string> {
  const answer = await callAgent(ports, device, 'status', 'node2');
  if (answer.kind === 'failed') return 'failure';
  return answer.kind === 'power' && answer.on ? 'on' : answer.kind;
}

type Ahead = 'none' | 'kept' | 'forgotten';

/** Sockets to the BMC. `silence` makes the open ones drop their output, as if the BMC had forgotten their sessions. */
function forgetful(real: Datagrams): Datagrams & { readonly silence: () => void } {
  let era = 0;
  return {
    silence() {
      era += 1;
    },
    async open(...given) {
      const socket = await real.open(...given);
      const mine = era;
      const held: Parameters<DatagramSocket['send']>[] = [];
      return {
        send: (...datagram) => (mine === era ? socket.send(...datagram) : void held.push(datagram)),
        close() {
          // The last datagram closes the session, which would otherwise occupy an ipmi_sim slot for 30 s.
          for (const datagram of held.slice(-1)) socket.send(...datagram);
          socket.close();
        },
      };
    },
  };
}

/** Resolves with the ms between the start of the job and the report of the confirmed fence. */
function timeFence(ports: Ports, device: FenceDevice): Promise<number> {
  return new Promise<number>((resolve, reject) => {
    const began = performance.now();
    startFence(request({ methods: [method('bmc', device)] }), ports, (event) => {
      if (event.type === 'confirmed') resolve(performance.now() - began);
      if (event.type === 'attempt-failed') reject(new Error(event.reason));
    });
  });
}

function verify(commands: readonly string[], off: string, power: string): void {
  if (commands.join() !== off) throw new Error(`the BMC received these commands: ${commands.join(', ')}`);
  if (power !== 'off') throw new Error('CONFIRMED WHILE THE POWER IS ON');
}

async function portsFor(agent: string): Promise<Ports> {
  const plain = realPorts();
  const catalog = createAgentCatalog(plain);
  await catalog.metadata(agent);
  return { ...plain, catalog, datagrams: forgetful(plain.datagrams) };
}

async function fence(ports: Ports, bmc: Bmc, device: FenceDevice, ahead: Ahead): Promise<number> {
  const sessions = ahead === 'none' ? undefined : keepSessions(ports, device, 60_000);
  await sessions?.open();
  if (ahead === 'forgotten') ports.datagrams.silence();
  await bmc.setPower(true);
  const before = (await bmc.orders()).length;
  const took = await timeFence(ports, device);
  sessions?.release();
  verify((await bmc.orders()).slice(before), 'power 0', await bmc.power());
  return took;
}

async function measure({ name, device }: Contender, bmc: Bmc): Promise<Readonly<Record<string, unknown>>> {
  const ports = await portsFor(device(bmc).agent);
  await bmc.setPower(true);
  const firstStatus = await timed('on', () => reading(ports, device(bmc)));
  const status = await series(numbers.runs, () => timed('on', () => reading(ports, device(bmc))));
  const fences = (ahead: Ahead): Promise<Spread> =>
    series(numbers.runs, () => fence(ports, bmc, device(bmc), ahead));
  const verdictToConfirmed = await fences('kept');
  const own = name === 'fence_ipmi' && {
    withoutSessions: await fences('none'),
    sessionsForgotten: await fences('forgotten'),
  };
  const wrong = device(bmc, { password: 'wrong' });
  const wrongPassword = await series(numbers.runs, () => {
    // Use fresh ports, because the built-in drivers report a rejected password from memory.
    const fresh = realPorts();
    return timed('failure', () => reading(fresh, wrong));
  });
  const silent = createSocket('udp4').bind(0, '127.0.0.1');
  await once(silent, 'listening');
  const unreachable = await series(numbers['silent-runs'], () => {
    // Use fresh ports, because fence_ipmi waits longer for a BMC that recently failed to respond.
    const fresh = realPorts();
    const unresponsive = device(bmc, { ipport: String(silent.address().port) });
    return timed('failure', () => reading(fresh, unresponsive));
  }).finally(() => silent.close());
  const times = {
    firstStatus: Math.round(firstStatus),
    status,
    verdictToConfirmed,
    ...own,
    wrongPassword,
    unreachable,
  };
  progress(`${name}: ${JSON.stringify(times)}`);
  return times;
}

async function measureRedfish(
  { machine }: RedfishBmc,
  device: FenceDevice,
): Promise<{ readonly verdictToConfirmed: Spread }> {
  const ports = await portsFor(device.agent);
  machine.power = 'on';
  const firstStatus = Math.round(await timed('on', () => reading(ports, device)));
  const status = await series(numbers.runs, () => timed('on', () => reading(ports, device)));
  const verdictToConfirmed = await series(numbers.runs, async () => {
    machine.power = 'on';
    const took = await timeFence(ports, device);
    verify(machine.orders.splice(0), 'ForceOff', machine.power);
    return took;
  });
  const times = { firstStatus, status, verdictToConfirmed };
  progress(`${device.agent}: ${JSON.stringify(times)}`);
  return times;
}

const loadBefore = loadavg()[0] ?? Number.NaN;
const ms: Record<string, unknown> = {};
let redfishSpeedup: number | undefined;
if (lists.protocols.includes('ipmi')) {
  const bmc = await startBmc();
  try {
    const chosen = CONTENDERS.filter(({ name }) => !flags['built-in'] || !name.startsWith('fence_ipmilan'));
    for (const contender of chosen) ms[contender.name] = await measure(contender, bmc);
  } finally {
    await bmc.stop();
  }
}
if (lists.protocols.includes('redfish')) {
  const bmc = await startRedfish(await selfSigned());
  try {
    const builtIn = await measureRedfish(bmc, bmc.builtIn({}, 60_000));
    ms['fence_redfish_builtin'] = builtIn;
    if (!flags['built-in']) {
      const external = await measureRedfish(bmc, defaultWaits(bmc.fence()));
      ms['fence_redfish'] = external;
      redfishSpeedup = Math.round(external.verdictToConfirmed.median / builtIn.verdictToConfirmed.median);
    }
  } finally {
    await bmc.stop();
  }
}
report({ bench: 'fence', runs: numbers.runs, load: [loadBefore, loadavg()[0]], ms, redfishSpeedup });
