/** Lists the DRBD devices that this node verifies, and has the kernel compare one slice of a device. */

import { isSameHost } from '#src/config/node-names.ts';
import { abridged, oneLine } from '#src/config/safe-text.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { type CommandOutcome, type Millis, pause, readTextOrEmpty } from '#src/host/ports.ts';
import { USUAL_PATH } from '#src/host/usual-path.ts';
import { hasCopy, parseDefinitions } from '#src/preflight/drbd/definitions.ts';
import { type BlockRange, isVerifying, parseVerifyLog, SECTOR } from '#src/preflight/drbd/verify-log.ts';
import type { PartContext } from '../part.ts';
import type { SliceResult } from './progress.ts';

export interface Device {
  readonly resource: string;
  readonly minor: number;
  readonly version: 8 | 9;
  readonly peers: number;
}

type Ports = PartContext['ports'];

const POLL_MS: Millis = 5_000;
const STAT_MS: Millis = 20;
const STAT_SAMPLES = 250;
/** DRBD ends at the reply for the stop sector, and may not log a difference whose reply arrives after that. */
const OVERLAP = 4 * 2 ** 20;

function run({ commands }: Ports, file: string, ...args: string[]): Promise<CommandOutcome> {
  return commands.run({ file, args, env: { PATH: USUAL_PATH, LC_ALL: 'C' }, timeout: 15_000 });
}

async function output(...command: Parameters<typeof run>): Promise<string> {
  const outcome = await run(...command);
  return outcome.kind === 'exited' && outcome.code === 0 ? outcome.stdout : '';
}

/** The first node with a copy is responsible in any role, so a migration loses no progress. Undefined if drbdadm fails. */
export async function ownDevices(
  { ports, config, self }: PartContext,
  resources: readonly string[],
): Promise<readonly Device[] | undefined> {
  return parseDefinitions(await output(ports, 'drbdadm', 'dump-xml'))?.flatMap(
    ({ name: resource, version, hosts }) => {
      const copies = hosts.filter(hasCopy);
      const [first] = config().nodes.flatMap(({ id, name, addresses }) =>
        copies
          .filter(
            ({ names, ips }) =>
              names.some((one) => isSameHost(one, name)) || addresses.some(({ ip }) => ips.includes(ip)),
          )
          .map(({ volumes }) => ({ id, volumes })),
      );
      if (first?.id !== self || copies.length < 2 || !resources.includes(resource)) return [];
      return first.volumes.map(({ minor }) => ({ resource, minor, version, peers: copies.length - 1 }));
    },
  );
}

export async function sizeOf({ files }: Ports, { minor }: Device): Promise<number> {
  return Number(await readTextOrEmpty(files, `/sys/block/drbd${minor}/size`)) * SECTOR;
}

/** Includes the verifications of an operator or a peer. A second request would move the end of a running one. */
export async function isAnyVerifying(ports: Ports, { version }: Device): Promise<boolean> {
  return isVerifying(
    await (version === 8 ? readTextOrEmpty(ports.files, '/proc/drbd') : output(ports, 'drbdsetup', 'status')),
  );
}

/**
 * DRBD 8.4 drains the device before it verifies (drbd_adm_start_ov), and blocks all other commands until then. A write that
 * waits for a dead peer would therefore block the commands that are needed to resume it.
 */
async function isResponsive(
  { files, clock }: Ports,
  { minor }: Device,
  cancel: AbortSignal,
): Promise<boolean> {
  let before = Infinity;
  for (let sample = 0; sample < STAT_SAMPLES && !cancel.aborted; sample++) {
    const stat = await readTextOrEmpty(files, `/sys/block/drbd${minor}/stat`);
    const { 4: writes = 0, 8: inFlight = 0 } = stat.trim().split(/\s+/).map(Number);
    if (inFlight === 0 || writes > before) return true;
    before = writes;
    await pause(clock, STAT_MS, cancel);
  }
  return false;
}

/** Returns the reason for a failure. */
async function begin(
  ports: Ports,
  { minor, version }: Device,
  { offset, length }: BlockRange,
): Promise<string | undefined> {
  const range = [`--start=${offset / SECTOR}s`, `--stop=${(offset + length + OVERLAP) / SECTOR}s`];
  // drbdadm 8.4 lacks these options.
  const [file, target] = version === 8 ? ['drbdsetup', String(minor)] : ['drbdadm', `minor-${minor}`];
  const outcome = await run(ports, file, 'verify', target, ...range);
  if (outcome.kind !== 'exited') return `${file} verify did not complete`;
  if (outcome.code === 0) return undefined;
  // drbdadm quotes the lines that it cannot parse, which may contain the shared secret.
  return `${file} verify failed: ${abridged(oneLine(createRedactor().redact(outcome.stderr)).trim(), 300)}`;
}

export async function verifySlice(
  ports: Ports,
  device: Device,
  slice: BlockRange,
  cancel: AbortSignal,
): Promise<SliceResult> {
  const { minor, peers } = device;
  const { offset } = slice;
  if (!(await isResponsive(ports, device, cancel)))
    return { failure: `/dev/drbd${minor} is busy or stalled` };
  const failure = await begin(ports, device, slice);
  if (failure !== undefined) return { failure };
  do await pause(ports.clock, POLL_MS, cancel);
  while (!cancel.aborted && (await isAnyVerifying(ports, device)));
  const { start, completed, ranges } = parseVerifyLog((await output(ports, 'dmesg')).split('\n'), minor);
  // Many differences can displace the first line from the log.
  const isOurs = start === undefined ? ranges.length > 0 : start === offset;
  return isOurs && completed >= peers
    ? { ranges }
    : { failure: 'the kernel log shows no completed verification' };
}
