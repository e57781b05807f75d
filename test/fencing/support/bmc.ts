/** A simulated BMC on loopback: OpenIPMI's ipmi_sim, with its own port and directory. */
import { type ChildProcess, spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { access, chmod, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Millis } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { callAgent } from '#src/fencing/agents/calls.ts';
import { device, realPorts } from '#test/fencing/support/world.ts';
import { AS_UNIT } from '#test/lab/as-unit.ts';
import { until } from '#test/lab/until.ts';

export interface Bmc {
  /** fence_ipmilan for this BMC, with short timeouts. */
  readonly fence: (attributes?: Readonly<Record<string, string>>) => FenceDevice;
  /** The built-in fence_ipmi for this BMC. */
  readonly ipmi: (attributes?: Readonly<Record<string, string>>, timeout?: Millis) => FenceDevice;
  readonly setPower: (on: boolean) => Promise<void>;
  readonly power: () => Promise<'on' | 'off'>;
  /** A stuck BMC acknowledges every command and does nothing. */
  readonly setStuck: (stuck: boolean) => Promise<void>;
  /** A slow BMC executes a command after this many seconds, and does not respond until then. */
  readonly setSlow: (seconds: number) => Promise<void>;
  /** The commands that reached the chassis, such as `power 0`, excluding readings. */
  readonly orders: () => Promise<readonly string[]>;
  readonly stop: () => Promise<void>;
}

export const BMC_PASSWORD = 's3cret-Pa55';
/** This user may read the power state but not change it. The password equals the name. */
export const BMC_ONLOOKER = 'onlooker';

const EMULATOR = `mc_setbmc 0x20
mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02 persist_sdr
mc_enable 0x20
`;

/** `commands` are further ipmi_sim commands, such as those that add sensors. */
export async function startBmc(commands = ''): Promise<Bmc> {
  for (const program of ['/usr/bin/ipmi_sim', '/usr/bin/ipmitool', '/usr/sbin/fence_ipmilan']) {
    await access(program).catch(() => {
      throw new Error(`${program} is missing: apt-get install openipmi ipmitool fence-agents`);
    });
  }
  const dir = await mkdtemp(join(tmpdir(), 'picket-bmc-'));
  const port = await freePort();
  await mkdir(join(dir, 'state'));
  await writeFile(join(dir, 'power'), '1\n');
  await writeFile(join(dir, 'bmc.emu'), EMULATOR + commands);
  await writeFile(join(dir, 'lan.conf'), lanConfiguration(dir, port));
  await writeFile(join(dir, 'chassis.sh'), chassis(dir));
  await chmod(join(dir, 'chassis.sh'), 0o755);
  const files = ['-c', join(dir, 'lan.conf'), '-f', join(dir, 'bmc.emu'), '-s', join(dir, 'state')];
  // The built-in client waits only 2 s for the first response, so the simulator must not wait for a CPU.
  const [program = '', ...args] = [...AS_UNIT, 'ipmi_sim', '-n', ...files];
  const process = spawn(program, args, { stdio: 'ignore' });

  const fence = (attributes: Readonly<Record<string, string>> = {}): FenceDevice =>
    device({
      name: 'ipmi-node2',
      agent: 'fence_ipmilan',
      attributes: {
        ip: '127.0.0.1',
        ipport: String(port),
        username: 'admin',
        password: BMC_PASSWORD,
        lanplus: '1',
        cipher: '3',
        power_wait: '0',
        power_timeout: '3',
        ...attributes,
      },
    });
  const ipmi = (attributes: Readonly<Record<string, string>> = {}, timeout = 30_000): FenceDevice =>
    device({
      name: 'ipmi-node2',
      agent: 'fence_ipmi',
      timeout,
      attributes: {
        ip: '127.0.0.1',
        ipport: String(port),
        username: 'admin',
        password: BMC_PASSWORD,
        ...attributes,
      },
    });
  await answers(fence());
  return {
    fence,
    ipmi,
    setPower: (on) => writeFile(join(dir, 'power'), on ? '1\n' : '0\n'),
    power: async () => ((await readFile(join(dir, 'power'), 'utf8')).trim() === '1' ? 'on' : 'off'),
    setStuck: (stuck) =>
      stuck ? writeFile(join(dir, 'stuck'), '') : rm(join(dir, 'stuck'), { force: true }),
    setSlow: (seconds) => writeFile(join(dir, 'slow'), `${seconds}\n`),
    orders: async () => {
      const log = await readFile(join(dir, 'orders'), 'utf8').catch(() => '');
      return log.split('\n').filter((line) => line !== '');
    },
    stop: async () => {
      await ended(process);
      await rm(dir, { recursive: true, force: true, maxRetries: 10 });
    },
  };
}

/** Retries, because responses may be lost while the simulator starts. */
async function answers(fence: FenceDevice): Promise<void> {
  const status = () => callAgent(realPorts(), fence, 'status', 'node2');
  await until('a response from ipmi_sim', async () => (await status()).kind === 'power' || undefined, 60_000);
}

async function freePort(): Promise<number> {
  const socket = createSocket('udp4');
  await new Promise<void>((bound) => socket.bind(0, '127.0.0.1', bound));
  const { port } = socket.address();
  await new Promise<void>((closed) => socket.close(closed));
  return port;
}

async function ended(process: ChildProcess): Promise<void> {
  if (process.exitCode !== null || process.signalCode !== null) return;
  const exit = new Promise((resolve) => process.once('exit', resolve));
  process.kill('SIGKILL');
  await exit;
}

function lanConfiguration(dir: string, port: number): string {
  const levels = ['callback', 'user', 'operator', 'admin'];
  return `name "bmc2"
set_working_mc 0x20
  startlan 1
    addr 127.0.0.1 ${port}
    priv_limit admin
${levels.map((level) => `    allowed_auths_${level} none md2 md5 straight`).join('\n')}
    guid a123456789abcdefa123456789000002
  endlan
  chassis_control "${dir}/chassis.sh"
  user 1 false "" "" user 10 none md2 md5 straight
  user 2 true "admin" "${BMC_PASSWORD}" admin 10 none md2 md5 straight
  user 3 true "${BMC_ONLOOKER}" "${BMC_ONLOOKER}" user 10 none md2 md5 straight
`;
}

function chassis(dir: string): string {
  return `#!/bin/sh
case $1 in get | set | check) ;; *) shift ;; esac
case $1 in
  get)
    shift
    for name; do
      case $name in
        power) read -r on <${dir}/power; echo "power:$on" ;;
        boot) echo boot:none ;;
        identify) echo identify:0 ;;
      esac
    done ;;
  set)
    echo "$2 $3" >>${dir}/orders
    [ -e ${dir}/stuck ] && exit 0
    [ -e ${dir}/slow ] && sleep "$(cat ${dir}/slow)"
    [ "$2" = power ] && echo "$3" >${dir}/power ;;
esac
exit 0
`;
}
