/**
 * Compares a guest's disks and passed-through devices on this host with those that it had when it last ran. Only a
 * proven difference is reported, so a device that is missing, slow or without an identifier prevents nothing.
 */

import type { GuestFinding, GuestFit } from '#src/api/types/guest-checks.ts';
import { statUncached } from '#src/base/coreutils.ts';
import {
  type Clock,
  type Commands,
  type Files,
  type Millis,
  readTextOrEmpty,
  waitAtMost,
} from '#src/base/ports.ts';
import type { DeviceObstacle } from '#src/cluster/base/call-schemas.ts';
import {
  acceptedReplacements,
  lastUsage,
  type Replacement,
  type UsedDevice,
  usageRecord,
} from '#src/cluster/ledger/guest-records.ts';
import { type DiskImage, diskImages } from '#src/libvirt/disk-images.ts';
import { guestDiskUses } from '#src/libvirt/disk-uses.ts';
import { domainId } from '#src/libvirt/domain-xml.ts';
import { runScript } from '#src/libvirt/shell.ts';
import type { Ledger } from '#src/membership/types.ts';
import {
  difference,
  type Fingerprint,
  isOlder,
  isOtherExport,
  isUnmounted,
  ROOT,
  sizeDifference,
  volumeId,
  volumeOf,
} from '#src/preflight/disks/fingerprint.ts';
import { groupIdentifier } from '#src/preflight/disks/group-uuids.ts';
import type { DiskIdentities } from '#src/preflight/disks/identity.ts';
import { error, warning } from '#src/preflight/guests/findings.ts';
import {
  diskDevice,
  type HostDevice,
  hardwareFingerprint,
  hasUnstableName,
  hostDevicesOf,
} from '#src/preflight/guests/host-devices.ts';
import type { Provided } from '#src/preflight/provided.ts';
import { isHostPath } from '#src/preflight/provided.ts';

export interface DeviceCheckDeps {
  readonly nodeName: string;
  readonly ledger: () => Ledger;
  readonly provided: (guest: string) => Provided;
  readonly identities: Pick<DiskIdentities, 'refresh' | 'require' | 'fingerprintOf' | 'pathOf' | 'of'>;
  readonly clock: Pick<Clock, 'now' | 'after'>;
  readonly files: Pick<Files, 'read'>;
  readonly commands: Pick<Commands, 'run'>;
}

/** No method rejects. */
export interface DeviceCheck {
  /** The devices of a guest that runs here, including those that it gets at its next start. */
  observe(
    guest: string,
    definition: string,
    live: string,
    hasBooted: boolean,
  ): Promise<readonly UsedDevice[]>;
  /** Updates the devices of a guest that last ran here and is off, so that the record follows a pool that is moved. */
  observeStopped(guest: string): Promise<readonly UsedDevice[]>;
  /** Examines a disk now. Undefined if it is missing or its storage is slow. */
  identify(source: string): Promise<Fingerprint | undefined>;
  /** Why the guest must not start here or migrate here. Its service must have activated the storage. */
  refusal(guest: string, definition: string, isMigration?: boolean): Promise<string | undefined>;
  /** Examines the disks of several guests together. Pass the result, which is false after a timeout, to `findings`. */
  refresh(definitions: ReadonlyMap<string, string>): Promise<boolean>;
  /** The differences that are visible while the guest's service is not running here. */
  findings(guest: string, definition: string, isRefreshed?: boolean): Promise<readonly GuestFinding[]>;
  /** The most severe of those differences that would make a start or a live migration fail. */
  obstacle(guest: string, definition: string): Promise<DeviceObstacle | undefined>;
  /** Why the paths of a stopped guest's disks do not lead to its data on this host. */
  otherData(guest: string, definition: string): Promise<string | undefined>;
  /** Adds the findings to the result of `picket doctor`, unless it already has them. */
  amend(fit: GuestFit, definition: string): Promise<GuestFit>;
  /** The differences that an operator can accept, or has accepted. */
  replacements(guest: string, definition: string): Promise<readonly Replacement[]>;
}

interface Difference {
  readonly replacement: Replacement;
  /** An accepted difference prevents at most a live migration. */
  readonly finding: GuestFinding | undefined;
}

type Fingerprints = ReadonlyMap<string, Fingerprint>;

/** A stop and a migration wait for the usage record. */
const BACKGROUND_WAIT: Millis = 2_000;
const START_WAIT: Millis = 10_000;
/** How long the device number of an open disk is reused for reading its size. */
const NUMBER_AGE: Millis = 10 * 60_000;
const SECTOR_BYTES = 512;

export function createDeviceCheck(deps: DeviceCheckDeps): DeviceCheck {
  const { nodeName, ledger, identities, clock } = deps;
  /** The devices at each guest's refused start. The service deactivates its storage after that. */
  const refused = new Map<string, Fingerprints>();
  /** The open files whose fingerprint is complete. On an export, it includes the time of a write in the current run. */
  const complete = new Set<string>();
  const uuidOf = groupIdentifier(deps);

  /** Only an export needs this time, and the query makes the host write the file's cached data first. */
  async function withTime(source: string, found: Fingerprint): Promise<Fingerprint> {
    const args = [identities.pathOf(source) ?? source];
    const script = { script: statUncached('%Y'), args, timeout: BACKGROUND_WAIT };
    const output = await runScript(deps.commands, script);
    return output instanceof Error || !/^\d+$/.test(output.trim())
      ? found
      : { ...found, modified: Number(output) };
  }

  /** Reads only sysfs. DRBD negotiates its own size, so its major number is omitted. */
  async function withSize(source: string, found: Fingerprint): Promise<Fingerprint> {
    const [, device] =
      identities
        .of(source)
        .keys.find((key) => key.startsWith('device '))
        ?.split(' ') ?? [];
    if (device === undefined || device.startsWith('147:')) return found;
    const sectors = Number(await readTextOrEmpty(deps.files, `/sys/dev/block/${device}/size`));
    return sectors > 0 ? { ...found, size: sectors * SECTOR_BYTES } : found;
  }

  /** A block device can grow while QEMU has it open. */
  async function resized(used: UsedDevice): Promise<UsedDevice> {
    const { source, fingerprint } = used;
    const found = identities.fingerprintOf(source, -Infinity);
    const isOpen = found !== undefined && difference(fingerprint, found) === undefined;
    return isOpen ? { ...used, fingerprint: await withSize(source, fingerprint) } : used;
  }

  /** Only `report` uses earlier results, so that a slow response does not clear a finding. */
  async function examine(
    guest: string,
    devices: readonly HostDevice[],
    purpose: 'record' | 'start' | 'report',
    isRefreshed = false,
  ): Promise<Fingerprints> {
    const since = purpose === 'report' ? -Infinity : clock.now();
    const paths = pathsOf(devices);
    if (purpose === 'start') await waitAtMost(clock, START_WAIT, identities.require(paths, START_WAIT));
    else if (!isRefreshed) await waitAtMost(clock, BACKGROUND_WAIT, identities.refresh(paths, 0));
    const found = new Map<string, Fingerprint>();
    for (const { kind, source } of devices) {
      const one =
        kind === 'hardware'
          ? await hardwareFingerprint(deps.files, source)
          : identities.fingerprintOf(source, since);
      if (one === undefined) continue;
      const recorded = usedDevice(guest, source)?.fingerprint.export ?? one.export;
      const isResponsive = identities.fingerprintOf(source, clock.now() - START_WAIT) !== undefined;
      const needsTime = one.export !== undefined && (purpose === 'record' || recorded !== one.export);
      const isTimed = kind === 'disk' && needsTime && isResponsive;
      found.set(source, await (isTimed ? withTime(source, one) : withSize(source, one)));
    }
    return found;
  }

  function usedDevice(guest: string, source: string): UsedDevice | undefined {
    return lastUsage(ledger(), guest)?.devices?.find((one) => one.source === source);
  }

  /** What these devices would be after the activation of the selected logical volumes. */
  async function predict(
    used: readonly UsedDevice[],
    isSelected: (path: string) => boolean,
  ): Promise<Fingerprints> {
    const found = new Map<string, Fingerprint>();
    for (const { source, fingerprint } of used) {
      const volume = volumeOf(fingerprint);
      if (volume === undefined || !isSelected(`/dev/mapper/${volume.name}`)) continue;
      const uuid = await uuidOf(volume.group);
      if (uuid !== undefined) found.set(source, { ...fingerprint, ids: volumeId(volume.name, uuid) });
    }
    return found;
  }

  /** `withLive` adds the disks that only the running guest has. */
  function comparable(guest: string, definition: string, withLive: boolean): readonly HostDevice[] {
    const { devices = [], disks = [] } = lastUsage(ledger(), guest) ?? {};
    const isRestored = usageRecord(ledger(), guest) === undefined;
    const used = devices.filter(({ source, fingerprint: { ids, inode, size, fileSystem } }) => {
      // A rollback may have created a disk with the same path on new shared storage.
      if (isRestored && (fileSystem === 'shared' || !isHostPath(source, deps.provided(guest)))) return false;
      return Object.keys(ids).length > 0 || (inode ?? size) !== undefined;
    });
    const defined = hostDevicesOf(definition);
    const live = (withLive ? disks : []).filter(
      ({ source }) => !defined.some((one) => one.source === source),
    );
    return [...defined, ...live.map(({ source }) => diskDevice(source))].filter(({ source }) =>
      used.some((one) => one.source === source),
    );
  }

  function replacementOf(
    guest: string,
    { source, what }: HostDevice,
    found: Fingerprints,
  ): Replacement | undefined {
    const { by } = lastUsage(ledger(), guest) ?? {};
    const [from, to] = [usedDevice(guest, source)?.fingerprint, found.get(source)];
    const detail = from && to && (difference(from, to) ?? sizeDifference(from, to));
    if (from === undefined || to === undefined || detail === undefined) return undefined;
    return { source, from, to, text: `${what} is not the one that the guest had on ${by}: ${detail}` };
  }

  function isAccepted(guest: string, replacement: Replacement): boolean {
    return acceptedReplacements(ledger(), guest).some((one) => covers(one, replacement));
  }

  /** A difference in one of the `uncertain` sources causes only a warning. */
  function compare(
    guest: string,
    devices: readonly HostDevice[],
    found: Fingerprints,
    uncertain: readonly string[] = [],
  ): readonly Difference[] {
    const { by = '' } = lastUsage(ledger(), guest) ?? {};
    return devices.flatMap((device): readonly Difference[] => {
      const { kind, source, what } = device;
      const replacement = replacementOf(guest, device, found);
      if (replacement === undefined) return [];
      const { from, to, text } = replacement;
      const lacksMount = isUnmounted(from, to);
      const used = usedDevice(guest, source);
      const isOld = used !== undefined && mayLackWrites(used, to);
      // On the same host, only an operator can have put another disk under a persistent name.
      if (by === nodeName && !hasUnstableName(device) && !lacksMount && !isOld) return [];
      if (isAccepted(guest, replacement)) {
        const isOpen = kind === 'disk' && used?.openedBy !== undefined;
        const cause = `${what} differs from that on ${by}, and a live migration does not copy it`;
        const restart = `restart the guest there instead: picket relocate ${guest} ${nodeName}`;
        return [{ replacement, finding: isOpen ? warning('migration', cause, restart) : undefined }];
      }
      const remedy =
        lacksMount || isOtherExport(from, to)
          ? `mount the file system${from.export === undefined ? '' : ` that contains ${from.export}`} on ${nodeName}`
          : remedyFor(device, nodeName, by);
      const rescan = isResized(replacement) ? 'rescan the disk on every host if it was resized, or ' : '';
      const fix = `${rescan}${remedy}. If the difference is intended, run: picket guest accept-devices ${guest} ${nodeName}`;
      // Hosts often share a directory of their own with a guest, for example for logs.
      const isOwn = kind === 'directory' && !(lacksMount && from.fileSystem === 'shared');
      const finding = isOwn || uncertain.includes(source) ? warning('start', text, fix) : error(text, fix);
      return [{ replacement, finding }];
    });
  }

  /** `hidden` has the devices that only a start or a migration can examine. */
  async function differences(
    guest: string,
    definition: string,
    hidden?: Fingerprints,
    isRefreshed = false,
  ): Promise<readonly Difference[]> {
    const devices = comparable(guest, definition, hidden !== undefined);
    const provided = deps.provided(guest);
    const used = lastUsage(ledger(), guest)?.devices ?? [];
    // A script may attach the disks of another group of the same name.
    const predicted = await predict(used, (path) => provided !== 'anything' && !isHostPath(path, provided));
    // A device that exists stays the same when the service starts, but a mount can cover a file.
    const mounted = used.filter(
      ({ source, fingerprint: { ids, inode } }) =>
        inode !== undefined && !(ROOT in ids && provided === 'anything') && !isHostPath(source, provided),
    );
    const uncertain = mounted.map(({ source }) => source);
    const visible = devices.filter(({ source }) => provided === 'anything' || !uncertain.includes(source));
    const found = [...(await examine(guest, visible, 'report', isRefreshed))].filter(
      ([source, to]) =>
        !mounted.some(
          (one) =>
            one.source === source && (hidden?.has(source) === true || isUnmounted(one.fingerprint, to)),
        ),
    );
    const all = new Map([...predicted, ...(hidden ?? []), ...found]);
    return compare(
      guest,
      devices,
      all,
      uncertain.filter((source) => !predicted.has(source)),
    );
  }

  return {
    async observe(guest, definition, live, hasBooted) {
      const before = usageRecord(ledger(), guest);
      const known = before?.by === nodeName && !hasBooted ? (before.devices ?? []) : [];
      const domain = domainId(live);
      const open = hostDevicesOf(live);
      const isOpen = (source: string): boolean => open.some((one) => one.source === source);
      // QEMU keeps the device that it has opened, even if the path refers to another one by now.
      const kept = known.filter(({ source, openedBy }) => openedBy === domain && isOpen(source));
      const all = [...open, ...hostDevicesOf(definition).filter(({ source }) => !isOpen(source))];
      const keptAs = (source: string): Fingerprint | undefined =>
        kept.find((one) => one.source === source)?.fingerprint;
      const due = all.filter(({ source }) => {
        const last = keptAs(source);
        return last === undefined || (last.inode !== undefined && !complete.has(source));
      });
      const blocks = pathsOf(all).filter((source) => keptAs(source) && !keptAs(source)?.inode);
      const [found] = await Promise.all([
        examine(guest, due, 'record'),
        waitAtMost(clock, BACKGROUND_WAIT, identities.refresh(blocks, NUMBER_AGE)),
      ]);
      const devices = all.flatMap(({ kind, source }): readonly UsedDevice[] => {
        const [last, fingerprint] = [keptAs(source), found.get(source)];
        const unchanged = known.filter((one) => one.source === source).slice(0, 1);
        if (fingerprint === undefined) return unchanged;
        const isSame = last === undefined || isSameFile(last, fingerprint);
        const isWritten = (fingerprint.modified ?? 0) > (last?.modified ?? Infinity);
        if (!isSame || isWritten || kind !== 'disk' || fingerprint.export === undefined) complete.add(source);
        else complete.delete(source);
        if (!isSame || (last !== undefined && fingerprint.export === undefined)) return unchanged;
        return [
          { source, fingerprint: { ...last, ...fingerprint }, ...(isOpen(source) && { openedBy: domain }) },
        ];
      });
      return Promise.all(devices.map(resized));
    },
    async identify(source) {
      const since = clock.now();
      await waitAtMost(clock, BACKGROUND_WAIT, identities.refresh([source], 0));
      return identities.fingerprintOf(source, since);
    },
    async observeStopped(guest) {
      const { devices = [], disks = [] } = usageRecord(ledger(), guest) ?? {};
      const images = devices.filter(
        ({ source, fingerprint }) =>
          fingerprint.export !== undefined && disks.some((disk) => isSourceOf(disk, source)),
      );
      const found = await examine(
        guest,
        images.map(({ source }) => diskDevice(source)),
        'record',
      );
      return devices.map((used) => {
        const fingerprint = found.get(used.source);
        if (fingerprint?.modified === undefined || mayLackWrites(used, fingerprint)) return used;
        return { source: used.source, fingerprint };
      });
    },
    async refusal(guest, definition, isMigration = false) {
      const devices = comparable(guest, definition, isMigration);
      const found = await examine(guest, devices, 'start');
      const fault = findingsOf(compare(guest, devices, found)).find(({ severity, stops }) =>
        stops === 'start' ? severity === 'error' : isMigration,
      );
      if (fault === undefined) refused.delete(guest);
      else refused.set(guest, found);
      return fault && `${fault.text}. To fix this, ${fault.fix}`;
    },
    async refresh(definitions) {
      const devices = [...definitions].flatMap(([guest, definition]) => comparable(guest, definition, false));
      const done = identities.refresh(pathsOf(devices), 0).then(() => true);
      return (await waitAtMost(clock, BACKGROUND_WAIT, done)) === true;
    },
    findings: async (guest, definition, isRefreshed) =>
      findingsOf(await differences(guest, definition, undefined, isRefreshed)),
    async obstacle(guest, definition) {
      const defined = hostDevicesOf(definition).map(({ source }) => source);
      const obstacles = (await differences(guest, definition, new Map())).flatMap(
        ({ replacement, finding }): readonly DeviceObstacle[] => {
          if (finding === undefined || (finding.stops === 'start' && finding.severity !== 'error')) return [];
          const prevents = defined.includes(replacement.source) ? finding.stops : 'migration';
          return [{ prevents, cause: finding.text, fix: finding.fix }];
        },
      );
      return obstacles.find(({ prevents }) => prevents === 'start') ?? obstacles[0];
    },
    async otherData(guest, definition) {
      const { by, devices: used = [] } = lastUsage(ledger(), guest) ?? {};
      const own = guestDiskUses(definition).filter(({ access }) => access === 'exclusive');
      const disks = comparable(guest, definition, false).filter(({ source }) =>
        own.some((one) => one.source === source),
      );
      const active = await examine(guest, disks, 'start');
      // A backup reads an inactive volume from its physical volumes.
      const inactive = used.filter(({ source }) => !active.has(source));
      const found = new Map([...(await predict(inactive, () => true)), ...active]);
      return disks
        .flatMap((disk) => replacementOf(guest, disk, found) ?? [])
        .find((one) => {
          const { from, to } = one;
          // The identifier of a file system may change at a reboot, or when an operator moves the files.
          const isOld = used.some((device) => device.source === one.source && mayLackWrites(device, to));
          if (by === nodeName && from.inode !== undefined && !isUnmounted(from, to) && !isOld) return false;
          if (by === nodeName && isResized(one)) return false;
          // An accepted disk may still be empty, whereas interchangeable disks are equivalent.
          return !(isAccepted(guest, one) && isAccepted(guest, { ...one, from: to, to: from }));
        })?.text;
    },
    async amend(fit, definition) {
      const found = await differences(fit.name, definition);
      const exported = (lastUsage(ledger(), fit.name)?.devices ?? []).filter(
        ({ fingerprint }) => fingerprint.export !== undefined,
      );
      const sources = [...found.map(({ replacement }) => replacement), ...exported];
      const judged = diskImages(definition).filter((disk) =>
        sources.some(({ source }) => isSourceOf(disk, source)),
      );
      return {
        ...fit,
        findings: [...(fit.isPublished === true ? [] : findingsOf(found)), ...fit.findings],
        // The comparison between the hosts would repeat a finding, or contradict the operator's decision.
        disks: fit.disks.map((disk) =>
          judged.some((one) => one.target === disk.target) ? { ...disk, isJudged: true } : disk,
        ),
      };
    },
    replacements: async (guest, definition) =>
      (await differences(guest, definition, refused.get(guest))).map(({ replacement }) => replacement),
  };
}

/** A host can also come back from a reboot with a former export. A complete copy is made after the guest has stopped. */
function mayLackWrites({ fingerprint, openedBy }: UsedDevice, found: Fingerprint): boolean {
  return isOtherExport(fingerprint, found) && (openedBy !== undefined || isOlder(fingerprint, found));
}

/** Whether both replace the same device with the same other device. */
export function covers(one: Replacement, other: Replacement): boolean {
  // Disks that differ in their identifiers stay accepted when they grow.
  const ignoresSize = !isResized(one) && !isResized(other);
  const isSame = (a: Fingerprint, b: Fingerprint): boolean =>
    (difference(a, b) ?? difference(b, a)) === undefined && (ignoresSize || a.size === b.size);
  return one.source === other.source && isSame(one.from, other.from) && isSame(one.to, other.to);
}

/** Whether the devices differ only in their size. */
function isResized({ from, to }: Replacement): boolean {
  return from.size !== to.size && difference(from, to) === undefined;
}

/** A record of the previous release has no export. */
function isSameFile(recorded: Fingerprint, found: Fingerprint): boolean {
  return recorded.inode === found.inode && (recorded.export ?? found.export) === found.export;
}

export function isSourceOf(disk: Pick<DiskImage, 'source'>, source: string): boolean {
  return [disk.source, `volume:${disk.source}`].includes(source);
}

function pathsOf(devices: readonly HostDevice[]): readonly string[] {
  return devices.flatMap(({ kind, source }) => (kind === 'hardware' ? [] : source));
}

function findingsOf(differences: readonly Difference[]): readonly GuestFinding[] {
  return differences.flatMap(({ finding }) => finding ?? []);
}

function remedyFor(device: HostDevice, node: string, lastNode: string): string {
  if (device.kind === 'hardware')
    return 'install the right device at that address, or change the address in the guest';
  return hasUnstableName(device)
    ? "give the guest the original disk's path in /dev/disk/by-id"
    : `connect ${node} to the storage that the guest had on ${lastNode}, or move the data to DRBD or shared storage`;
}
