/**
 * One simulated BMC per node. Its IPMI is OpenIPMI's ipmi_sim (IPMI 2.0 with cipher suite 3, and 1.5) or that of small-bmc/, and
 * its Redfish is redfish-bmc.ts.
 */
import { spawn } from 'node:child_process';
import { existsSync, openSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import type { Certificate } from '#test/fencing/support/management.ts';
import type { Quirks } from '#test/fencing/support/redfish/quirks.ts';
import { type Layout, smallTree } from '#test/fencing/support/redfish/trees.ts';
import { bmcAddress } from './network.ts';
import type { RedfishSettings } from './redfish-bmc.ts';
import { run } from './run.ts';
import type { SmallBmcSettings } from './small-bmc/main.ts';
import { until } from './until.ts';

/** The BMC's only administrator. */
export const BMC_USER = 'admin';
/** A user with the same password, but without power control. It exists only for IPMI. */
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
  readonly withoutIpmi?: boolean;
  /** Undefined if the BMC has no Redfish service. A change applies from the next start of the service. */
  redfish?: RedfishChoice | undefined;
}

export interface RedfishChoice {
  readonly tls: Certificate;
  readonly layout?: Layout;
  readonly quirks?: Quirks;
}

export interface SmallBmcChoice {
  /** The timeout with which a write to the watchdog file arms the watchdog. It must match <watchdog> in cluster.xml. */
  readonly watchdogMs?: number;
  /** For these two, see SmallBmcOptions. */
  readonly hostSocket?: string;
  readonly slowdown?: number;
  /** The number of healthy fan sensors. */
  readonly fans?: number;
}

/** The node's /dev/watchdog, where its BMC is the small one. */
export function watchdogFile({ lab, node }: BmcPlace): string {
  return `${lab}/nodes/${node}/watchdog`;
}

/** The socket that takes the place of the node's /dev/ipmi0, where its BMC is the small one. */
export function ipmiDevice({ lab, node }: Pick<BmcPlace, 'lab' | 'node'>): string {
  return `${lab}/nodes/${node}/ipmi0`;
}

/** While this file exists, the small BMC does not respond to its own host. */
export function hangFile({ lab, node }: Pick<BmcPlace, 'lab' | 'node'>): string {
  return `${lab}/nodes/${node}/bmc-hangs`;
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
    guid ${bmcUuid(index).replaceAll('-', '')}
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
    guid: bmcUuid(index).replaceAll('-', ''),
    users: [
      { name: BMC_USER, password, level: 4 },
      { name: BMC_VIEWER, password, level: 2 },
    ],
    slots: 8,
    script: [`${lab}/bin/chassis.sh`, lab, node],
    watchdogFile: watchdogFile(place),
    ipmiDevice: ipmiDevice(place),
    hangFile: hangFile(place),
    ...small,
  };
  await rm(ipmiDevice(place), { force: true });
  if (small?.hostSocket !== undefined) await rm(small.hostSocket, { force: true });
  await writeFile(`${directory}/settings.json`, JSON.stringify(settings));
  return [process.execPath, `${import.meta.dirname}/small-bmc/main.ts`, `${directory}/settings.json`];
}

/** The UUID that the BMC of node number `index` (0 ..) reports with either protocol. */
export function bmcUuid(index: number): string {
  return `a1234567-89ab-cdef-a123-45678900000${index}`;
}

const ipmiDirectory = ({ lab, node }: BmcPlace): string => `${lab}/bmc/${node}`;
const redfishDirectory = ({ lab, node }: BmcPlace): string => `${lab}/bmc/${node}-redfish`;

/** Starts or restarts the BMC with this password, and resolves when it responds. Rejects with its output after 30 s. */
export async function startBmc(place: BmcPlace, password: string): Promise<void> {
  await stopBmc(place);
  await Promise.all([place.withoutIpmi || startIpmi(place, password), startRedfish(place, password)]);
}

async function startIpmi(place: BmcPlace, password: string): Promise<void> {
  const directory = ipmiDirectory(place);
  await mkdir(directory, { recursive: true });
  const prepare = place.small === undefined ? prepareIpmiSim : prepareSmallBmc;
  const responds = async () => (await ipmitool(place, password, ['chassis', 'power', 'status'])).code === 0;
  await launch(place, directory, await prepare(place, password, directory), responds);
}

/** Starts or restarts only the Redfish service, if the BMC has one. */
export async function startRedfish(place: BmcPlace, password: string): Promise<void> {
  const { lab, node, index, redfish } = place;
  if (redfish === undefined) return;
  const directory = redfishDirectory(place);
  const file = `${directory}/settings.json`;
  const settings: RedfishSettings = {
    tls: redfish.tls,
    tree: smallTree({ uuid: bmcUuid(index), serial: `LAB00${index}`, ...redfish.layout }),
    quirks: redfish.quirks ?? {},
    account: { user: BMC_USER, password },
    address: { host: bmcAddress(index), port: 443 },
    script: [`${lab}/bin/chassis.sh`, lab, node],
  };
  await stop(directory);
  await mkdir(directory, { recursive: true });
  await rm(`${file}.ready`, { force: true });
  await writeFile(file, JSON.stringify(settings));
  const program = [process.execPath, `${import.meta.dirname}/redfish-bmc.ts`, file];
  await launch(place, directory, program, () => Promise.resolve(existsSync(`${file}.ready`)));
}

async function launch(
  place: BmcPlace,
  directory: string,
  program: readonly string[],
  isReady: () => Promise<boolean>,
): Promise<void> {
  const out = openSync(`${directory}/out`, 'a');
  const child = spawn('ip', ['netns', 'exec', `${place.prefix}sw`, ...program], {
    detached: true,
    stdio: ['ignore', out, out],
  });
  child.unref();
  await writeFile(`${directory}/pid`, `${child.pid}\n`);
  await until(
    `BMC of ${place.node}`,
    async () => ((await isReady()) ? true : undefined),
    30_000,
    () => readFile(`${directory}/out`, 'utf8'),
  );
}

/** Stops the BMC, which closes its ports. Resolves when its processes have exited. */
export async function stopBmc(place: BmcPlace): Promise<void> {
  await stop(ipmiDirectory(place));
  await stop(redfishDirectory(place));
}

async function stop(directory: string): Promise<void> {
  const pid = await pidOf(directory);
  if (pid === undefined) return;
  process.kill(pid, 'SIGKILL');
  await until(
    'end of the old BMC',
    async () => ((await pidOf(directory)) === undefined ? true : undefined),
    5_000,
  );
}

export async function bmcRuns(place: BmcPlace): Promise<boolean> {
  return (await pidOf(place.withoutIpmi ? redfishDirectory(place) : ipmiDirectory(place))) !== undefined;
}

/** Counts the lines that small-bmc/main.ts prints for logins. */
export async function loginsOf(place: BmcPlace): Promise<number> {
  const output = await readFile(`${ipmiDirectory(place)}/out`, 'utf8');
  return output.split('\n').filter((line) => line === 'login').length;
}

async function pidOf(directory: string): Promise<number | undefined> {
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
