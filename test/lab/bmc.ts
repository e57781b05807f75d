/** One simulated BMC per node: OpenIPMI's ipmi_sim (IPMI 2.0 with cipher suite 3, and 1.5), or that of small-bmc/. */
import { spawn } from 'node:child_process';
import { openSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { bmcAddress } from './network.ts';
import { run } from './run.ts';
import type { SmallBmcSettings } from './small-bmc/main.ts';
import { until } from './until.ts';

/** The BMC's only administrator. */
export const BMC_USER = 'admin';
/** A user with the same password, but without power control. */
export const BMC_VIEWER = 'viewer';

const EMULATOR = `mc_setbmc 0x20
mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02 persist_sdr
sel_enable 0x20 1000 0x0a
mc_enable 0x20
`;

export interface BmcPlace {
  readonly lab: string;
  readonly prefix: string;
  readonly node: string;
  readonly index: number;
  /** The small BMC in place of ipmi_sim. */
  readonly small?: SmallBmcChoice | undefined;
}

export interface SmallBmcChoice {
  /** The timeout with which a write to the watchdog file arms the watchdog. It must match <watchdog> in cluster.xml. */
  readonly watchdogMs?: number;
  /** See SmallBmcOptions. */
  readonly hostSocket?: string;
}

/** The node's /dev/watchdog, where its BMC is the small one. */
export function watchdogFile({ lab, node }: BmcPlace): string {
  return `${lab}/nodes/${node}/watchdog`;
}

function configuration({ lab, node, index }: BmcPlace, password: string): string {
  const auths = ['callback', 'user', 'operator', 'admin'].map(
    (who) => `    allowed_auths_${who} none md2 md5 straight`,
  );
  return `name "bmc${node}"
set_working_mc 0x20
  startlan 1
    addr ${bmcAddress(index)} 623
    priv_limit admin
${auths.join('\n')}
    guid a123456789abcdefa12345678900000${index}
  endlan
  chassis_control "${lab}/bin/chassis.sh ${lab} ${node}"
  user 1 false "" "" user 10 none md2 md5 straight
  user 2 true "${BMC_USER}" "${password}" admin 10 none md2 md5 straight
  user 3 true "${BMC_VIEWER}" "${password}" user 10 none md2 md5 straight
`;
}

/** Writes the files for ipmi_sim and returns its command line. */
async function prepareIpmiSim(
  place: BmcPlace,
  password: string,
  directory: string,
): Promise<readonly string[]> {
  // The simulator keeps users in its state directory, where an old password would survive a new configuration.
  await rm(`${directory}/state`, { recursive: true, force: true });
  await mkdir(`${directory}/state`);
  await writeFile(`${directory}/lan.conf`, configuration(place, password));
  await writeFile(`${directory}/bmc.emu`, EMULATOR);
  return [
    'ipmi_sim',
    '-n',
    '-c',
    `${directory}/lan.conf`,
    '-f',
    `${directory}/bmc.emu`,
    '-s',
    `${directory}/state`,
  ];
}

async function prepareSmallBmc(
  place: BmcPlace,
  password: string,
  directory: string,
): Promise<readonly string[]> {
  const { lab, node, index, small } = place;
  const settings: SmallBmcSettings = {
    host: bmcAddress(index),
    port: 623,
    guid: `a123456789abcdefa12345678900000${index}`,
    users: [
      { name: BMC_USER, password, level: 4 },
      { name: BMC_VIEWER, password, level: 2 },
    ],
    slots: 8,
    script: [`${lab}/bin/chassis.sh`, lab, node],
    watchdogFile: watchdogFile(place),
    ...small,
  };
  if (small?.hostSocket !== undefined) await rm(small.hostSocket, { force: true });
  await writeFile(`${directory}/settings.json`, JSON.stringify(settings));
  return [process.execPath, `${import.meta.dirname}/small-bmc/main.ts`, `${directory}/settings.json`];
}

/** Starts or restarts the BMC with this password, and resolves when it responds. Rejects with its output after 10 s. */
export async function startBmc(place: BmcPlace, password: string): Promise<void> {
  const directory = `${place.lab}/bmc/${place.node}`;
  await stopBmc(place);
  await mkdir(directory, { recursive: true });
  const program = await (place.small === undefined ? prepareIpmiSim : prepareSmallBmc)(
    place,
    password,
    directory,
  );
  const out = openSync(`${directory}/out`, 'a');
  const child = spawn('ip', ['netns', 'exec', `${place.prefix}sw`, ...program], {
    detached: true,
    stdio: ['ignore', out, out],
  });
  child.unref();
  await writeFile(`${directory}/pid`, `${child.pid}\n`);
  await until(
    `BMC of ${place.node}`,
    async () =>
      (await ipmitool(place, password, ['chassis', 'power', 'status'])).code === 0 ? true : undefined,
    10_000,
    () => readFile(`${directory}/out`, 'utf8'),
  );
}

/** Stops the BMC, which closes its port. Resolves when the process has exited. */
export async function stopBmc(place: BmcPlace): Promise<void> {
  const pid = await pidOf(place);
  if (pid === undefined) return;
  process.kill(pid, 'SIGKILL');
  await until('end of the old BMC', async () => ((await bmcRuns(place)) ? undefined : true), 5_000);
}

export async function bmcRuns(place: BmcPlace): Promise<boolean> {
  return (await pidOf(place)) !== undefined;
}

async function pidOf({ lab, node }: BmcPlace): Promise<number | undefined> {
  const directory = `${lab}/bmc/${node}`;
  const pid = Number(await readFile(`${directory}/pid`, 'utf8').catch(() => '0'));
  const line = pid > 0 ? await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '') : '';
  return line.includes(directory) ? pid : undefined;
}

/** Runs ipmitool against this BMC from the switch, with the password in the environment. */
export function ipmitool(place: BmcPlace, password: string, args: readonly string[]) {
  const options = [
    '-I',
    'lanplus',
    '-C',
    '3',
    '-N',
    '1',
    '-R',
    '1',
    '-H',
    bmcAddress(place.index),
    '-U',
    BMC_USER,
    '-E',
  ];
  return run(['ip', 'netns', 'exec', `${place.prefix}sw`, 'ipmitool', ...options, ...args], {
    env: { IPMI_PASSWORD: password },
  });
}
