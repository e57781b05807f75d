/** Lists the DRBD devices that this node verifies, and has the kernel compare one slice of a device. */

import { type CommandOutcome, type Millis, OUTPUT_LIMIT, pause, readTextOrEmpty } from '#src/base/ports.ts';
import { abridged, oneLine } from '#src/base/safe-text.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { drbdResourcesOf } from '#src/config/guests.ts';
import { isSameHost } from '#src/config/node-names.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { hasCopy } from '#src/drbd/definitions.ts';
import { readProc } from '#src/drbd/proc.ts';
import { type BlockRange, parseVerifyLog, SECTOR } from '#src/drbd/verify-log.ts';
import { type DrbdVersion, TRAITS } from '#src/drbd/versions.ts';
import type { NodeId } from '#src/membership/types.ts';
import { definitionsHere } from '#src/preflight/drbd/definitions-here.ts';
import type { PartContext } from '../part.ts';
import type { SliceResult } from './progress.ts';

export interface Device {
  readonly resource: string;
  readonly minor: number;
  readonly version: DrbdVersion;
  readonly peers: number;
  /** The device on the second node that has a copy. */
  readonly peer: { readonly node: NodeId; readonly minor: number } | undefined;
  /** Otherwise only an operator verifies the device. */
  readonly isPeriodic: boolean;
}

type Ports = PartContext['ports'];

const POLL_MS: Millis = 5_000;
/** DRBD ends at the reply for the stop sector, and may not log a difference whose reply arrives after that. */
const OVERLAP = 4 * 2 ** 20;

function run({ commands }: Ports, file: string, ...args: string[]): Promise<CommandOutcome> {
  return commands.run({
    file,
    args,
    env: { PATH: USUAL_PATH, LC_ALL: 'C' },
    timeout: 15_000,
    childless: true,
    series: `${file} ${args[0]}`,
  });
}

/** The first node with a copy is responsible in any role, so a migration loses no progress. Undefined if drbdadm fails. */
export async function ownDevices({
  ports,
  config,
  self,
}: PartContext): Promise<readonly Device[] | undefined> {
  const { services, verifyInterval } = config();
  const resources = drbdResourcesOf(services);
  if (resources.length === 0) return [];
  const shared = drbdResourcesOf(services.filter(({ instanceOf }) => instanceOf !== undefined));
  return (await definitionsHere(ports)).definitions?.flatMap(({ name: resource, version, hosts }) => {
    const copies = hosts.filter(hasCopy);
    const [first, second] = config().nodes.flatMap(({ id, name, addresses }) =>
      copies
        .filter(
          ({ names, ips }) =>
            names.some((one) => isSameHost(one, name)) || addresses.some(({ ip }) => ips.includes(ip)),
        )
        .map(({ volumes }) => ({ id, volumes })),
    );
    if (first?.id !== self || copies.length < 2 || !resources.includes(resource)) return [];
    return first.volumes.map(({ minor }, index) => ({
      resource,
      minor,
      version,
      peers: copies.length - 1,
      peer: second && { node: second.id, minor: second.volumes[index]?.minor ?? minor },
      isPeriodic:
        verifyInterval !== undefined &&
        (TRAITS[version].verifiesSafelyAsPrimary || !shared.includes(resource)),
    }));
  });
}

export async function sizeOf({ files }: Ports, { minor }: Device): Promise<number> {
  return Number(await readTextOrEmpty(files, `/sys/block/drbd${minor}/size`)) * SECTOR;
}

/** Includes the verifications of an operator or a peer. A second request would move the end of a running one. */
export async function isAnyVerifying({ ports, core }: PartContext, { version }: Device): Promise<boolean> {
  if (TRAITS[version].listsDevicesInProc) return (await readProc(ports.files)).isVerifying;
  const status = await core.drbdStatus();
  return (
    !('problem' in status) && status.some(({ connections }) => connections.some((one) => one.isVerifying))
  );
}

/** Only DRBD 8.4 shows without a command that it has marked no blocks. */
export async function mayHaveMarks({ files }: Ports): Promise<boolean> {
  const { isVersion9, hasMarks } = await readProc(files);
  return isVersion9 || hasMarks;
}

/** Long output lacks its middle, so only its end is used. */
export async function readKernelLog(ports: Ports): Promise<readonly string[]> {
  const outcome = await run(ports, 'dmesg');
  return (outcome.kind === 'exited' && outcome.code === 0 ? outcome.stdout : '')
    .slice(-OUTPUT_LIMIT / 2)
    .split('\n');
}

async function mayBegin(
  { files }: Ports,
  { minor, version }: Pick<Device, 'minor' | 'version'>,
): Promise<boolean> {
  if (TRAITS[version].verifiesSafelyAsPrimary) return true;
  const volume = (await readProc(files)).volumes.get(String(minor));
  return volume?.role === 'Secondary' && volume.connections[0]?.state === 'Connected';
}

/** Returns the reason for a failure. */
export async function beginHere(
  ports: Ports,
  { minor, version }: Pick<Device, 'minor' | 'version'>,
  { offset, length }: BlockRange,
): Promise<string | undefined> {
  if (!(await mayBegin(ports, { minor, version }))) return 'no node is a connected Secondary';
  const range = [`--start=${offset / SECTOR}s`, `--stop=${(offset + length + OVERLAP) / SECTOR}s`];
  const [file, ...args] = TRAITS[version].verifyCommand(minor);
  const outcome = await run(ports, file, ...args, ...range);
  if (outcome.kind !== 'exited') return `${file} verify did not complete`;
  if (outcome.code === 0) return undefined;
  // drbdadm quotes the lines that it cannot parse, which may contain the shared secret.
  return `${file} verify failed: ${abridged(oneLine(createRedactor().redact(outcome.stderr)).trim(), 300)}`;
}

async function begin(
  { ports, rpc }: PartContext,
  device: Device,
  { offset, length }: BlockRange,
): Promise<string | undefined> {
  const { peer } = device;
  if (peer === undefined || (await mayBegin(ports, device)))
    return beginHere(ports, device, { offset, length });
  const reply = await rpc().ask(peer.node, 'drbd-verify', { minor: peer.minor, offset, length });
  return reply instanceof Error ? reply.message : reply.failure;
}

export async function verifySlice(
  context: PartContext,
  device: Device,
  slice: BlockRange,
  cancel: AbortSignal,
): Promise<SliceResult> {
  const { ports } = context;
  const { minor, peers } = device;
  const { offset, length } = slice;
  const failure = await begin(context, device, slice);
  if (failure !== undefined) return { failure };
  do await pause(ports.clock, POLL_MS, cancel);
  while (!cancel.aborted && (await isAnyVerifying(context, device)));
  const { start, completed, ranges, ending } = parseVerifyLog(await readKernelLog(ports), minor);
  // Only the last slice can be mistaken for an operator's verification, which may also have followed this slice.
  const isLast = offset + length + OVERLAP >= (await sizeOf(ports, device));
  // Many differences can displace the first line from the log.
  const isOurs = start === undefined ? ranges.length > 0 : start === offset;
  return isOurs && completed >= peers
    ? { ranges, ...(isLast && ending !== undefined && { ending }) }
    : { failure: 'the kernel log shows no completed verification' };
}
