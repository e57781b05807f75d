/** Backs up one guest: finds its node, has the helper there export it, and copies the export to a store. */
import { isDeepStrictEqual } from 'node:util';
import { IMAGES } from '#src/admin/storage/guest-media.ts';
import { fail } from '#src/admin/storage/node.ts';
import { type Report, waitFor } from '#src/admin/storage/plan.ts';
import { progressMeter } from '#src/admin/storage/progress.ts';
import { sizeText } from '#src/admin/storage/values.ts';
import type { ControlClient } from '#src/api/client.ts';
import { ControlError, retryTemporary } from '#src/api/client-error.ts';
import type { StoredState } from '#src/api/types/guest-results.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { type Clock, HostError, type Millis, pause } from '#src/base/ports.ts';
import { guestsOf, type KeptGuest } from '#src/config/guests.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { createRandom } from '#src/host/random.ts';
import { resourcesBefore } from '#src/preflight/provided.ts';
import { mountPointsOf } from '#src/preflight/resource-requirements.ts';
import type { Manifest } from '../manifest.ts';
import {
  CHANGES_BITMAP,
  changesExport,
  type Export,
  type StoppedGuest,
  type TrackingRequest,
} from '../source/protocol.ts';
import { UNKNOWN_MS, WATCH_MS } from '../source/storage-watch.ts';
import {
  type Amounts,
  type BackupStore,
  type BackupSummary,
  type BackupWriter,
  type Basis,
  UnusableParent,
} from '../store.ts';
import type { Connection } from './connection.ts';
import { objection, type Placement, placeBackup } from './placement.ts';
import { savedConfig } from './saved-config.ts';
import { settingsOf } from './settings.ts';

/** All fields are absent if no incremental backup was requested. */
export interface Decision extends Pick<Manifest, 'tracking'> {
  readonly parent?: BackupSummary;
  readonly comparisonReason?: string;
  readonly fullReason?: string;
}

interface IncrementPlan {
  readonly request?: TrackingRequest;
  decide(exported: Export): Decision;
}

export interface CaptureDeps {
  readonly client: Pick<ControlClient, 'status' | 'explain' | 'guests'>;
  readonly clock: Clock;
  /** Returns the active cluster.xml, which can change while earlier guests are copied. */
  readonly readConfig: () => Promise<{ readonly text: string; readonly config: ClusterConfig }>;
  readonly connect: (node: NodeConfig, status: StatusDocument, guest: string) => Promise<Connection>;
  /** The scratch directory that the operator has chosen. */
  readonly scratch?: string | undefined;
  /** The limit for reading the disks, in bytes per second. */
  readonly rate?: number | undefined;
  /** The largest number of incremental backups after a full one. */
  readonly incremental: number;
  /** See ExportRequest. */
  readonly isSnapshot?: boolean;
  readonly allowance?: number | undefined;
  readonly report: Report;
  /** Aborted when the operator interrupts the command. */
  readonly interrupted: AbortSignal;
}

export interface Captured extends Pick<Export, 'uuid' | 'consistency' | 'disks' | 'warnings'> {
  readonly node: string;
  /** The argument for a restore, and the point in time. A dry run has neither. */
  readonly source?: string;
  readonly time?: string;
  /** The source of the backup that an incremental backup is based on. */
  readonly parent?: string;
  /** Why the backup is a full one, although an incremental one was allowed. */
  readonly fullReason?: string;
  /** Why the disks were compared with the parent, instead of using QEMU's bitmaps. */
  readonly comparisonReason?: string;
  /** For a full backup, this is the size of the disks, including any holes. */
  readonly bytesRead?: number;
  /** Only for an incremental backup. */
  readonly bytesChanged?: number;
}

/** What was copied. This differs from the first decision if the comparison has found the parent unusable. */
type Copied = Decision & Partial<Amounts>;

/** The time for a start, stop or failover. A migration may take longer. */
const SETTLE_MS: Millis = 300_000;
const UNKNOWN = 'this node cannot verify that the guest has stayed stopped';

export async function previewBackup(deps: CaptureDeps, name: string): Promise<Captured> {
  const { node, uuid, consistency, disks, warnings } = await withExport(deps, name, true, async () => {});
  return { node, uuid, consistency, disks, warnings };
}

/** `progress` receives a fraction from 0 to 1. */
export async function captureGuest(
  deps: CaptureDeps,
  name: string,
  store: BackupStore,
  progress: (fraction: number) => void,
): Promise<Captured> {
  const { text, config } = await retryTemporary(deps.clock, deps.readConfig, deps.interrupted);
  const service = settingsOf(text, guestIn(config, name));
  const { clusterId } = await retryTemporary(deps.clock, () => deps.client.status(), deps.interrupted);
  const writer = await store.begin(name, config.name, clusterId);
  try {
    await writer.addConfig(Buffer.from(savedConfig(text)));
    const origin = { cluster: config.name, ...(clusterId !== undefined && { clusterId }) };
    const { request, decide } = planIncrement(
      deps.incremental > 0 ? await writer.increments?.findBasis(origin, deps.incremental) : undefined,
    );
    let copied: Copied = {};
    async function work(exported: Export, socket: string, signal: AbortSignal): Promise<void> {
      for (const { role, name, base64 } of exported.files)
        await writer.addFile(role, name, Buffer.from(base64, 'base64'));
      const copy = (decision: Decision) =>
        copyDisks(deps, writer, progress, decision, exported, socket, signal);
      const decision = decide(exported);
      copied = await copy(decision).catch((error: unknown) => {
        if (!(error instanceof UnusableParent)) throw error;
        return copy({ ...(decision.tracking && { tracking: decision.tracking }), fullReason: error.message });
      });
    }
    const exported = await withExport(deps, name, false, work, request);
    const { node, uuid, time, consistency, disks, warnings } = exported;
    const { tracking, parent, ...details } = copied;
    const total = sizeOf(disks);
    const onProgress = progressMeter(deps.clock, (line) => deps.report(`checksums: ${line}`), total);
    const description = { ...origin, uuid, time, consistency, service, ...(tracking && { tracking }) };
    const { source } = await writer.commit(description, { onProgress, signal: deps.interrupted });
    return {
      node,
      uuid,
      source,
      time,
      consistency,
      disks,
      warnings,
      ...(parent && { parent: parent.source }),
      ...details,
    };
  } finally {
    await writer.discard();
  }
}

function sizeOf(disks: Export['disks']): number {
  return disks.reduce((sum, { virtualSize }) => sum + virtualSize, 0);
}

function guestIn(config: ClusterConfig, name: string): KeptGuest {
  return guestsOf(config).get(name) ?? fail('the guest was removed from cluster.xml');
}

async function copyDisks(
  { clock, report }: CaptureDeps,
  writer: BackupWriter,
  progress: (fraction: number) => void,
  decision: Decision,
  { disks }: Export,
  socket: string,
  signal: AbortSignal,
): Promise<Copied> {
  const { parent, comparisonReason, fullReason } = decision;
  if (fullReason !== undefined) report(`making a full backup, because ${fullReason}`);
  if (comparisonReason !== undefined)
    report(`comparing the disks with ${parent?.source}, because ${comparisonReason}`);
  const total = sizeOf(disks);
  let later = total;
  let [bytesRead, bytesChanged] = [0, 0];
  for (const { target, virtualSize } of disks) {
    later -= virtualSize;
    report(`copying ${parent ? 'the changes of ' : ''}${target} (${sizeText(virtualSize)})`);
    const meter = progressMeter(clock, report, virtualSize, later);
    const onProgress = (remaining: number): void => {
      meter(remaining);
      progress(1 - (remaining + later) / total);
    };
    const disk = { target, virtualSize, socket, exportName: target };
    if (parent && writer.increments) {
      const changes =
        comparisonReason === undefined
          ? { ...disk, exportName: changesExport(target), bitmap: CHANGES_BITMAP }
          : disk;
      const amounts = await writer.increments.addChanges(changes, parent, { onProgress, signal });
      bytesRead += amounts.bytesRead;
      bytesChanged += amounts.bytesChanged;
    } else {
      await writer.addDisk(disk, { onProgress, signal });
      bytesRead += virtualSize;
    }
  }
  return { ...decision, bytesRead, ...(parent && { bytesChanged }) };
}

/** Resolves only if `work` has read one point in time. The guest is released in any case. */
export async function withExport(
  deps: CaptureDeps,
  name: string,
  dryRun: boolean,
  work: (exported: Export, socket: string, signal: AbortSignal) => Promise<void>,
  tracking?: TrackingRequest,
): Promise<Export & { readonly node: string }> {
  const { config, status, placement, stopped } = await settle(deps, name);
  const node =
    config.nodes.find((one) => one.name === placement.node) ?? fail(`there is no node ${placement.node}`);
  const source = stopped && { stopped, storage: placement.storage };
  const connection = await deps.connect(node, status, name);
  const over = new AbortController();
  const aborted = AbortSignal.any([deps.interrupted, over.signal]);
  const signal = AbortSignal.any([aborted, connection.failed]);
  // The store may hang, so the release of the guest does not wait for it.
  aborted.addEventListener('abort', () => void connection.close());
  void watch(deps, placement, over);
  try {
    signal.throwIfAborted();
    const { scratch = IMAGES, rate, isSnapshot, allowance } = deps;
    const preferPool = deps.scratch === undefined;
    const exported = await connection.export({
      guest: name,
      scratch,
      preferPool,
      rate,
      isSnapshot,
      allowance,
      tracking,
      ...source,
      dryRun,
    });
    try {
      await work(exported, connection.socket, signal);
    } finally {
      // If the copy has failed because the export ended, the helper has the better explanation.
      await connection.finish();
    }
    if (!placement.isRunning) await requireStillStopped(deps, name, placement);
    return { ...exported, node: node.name };
  } catch (error) {
    throw aborted.aborted ? aborted.reason : error;
  } finally {
    over.abort();
    await connection.close();
  }
}

async function locate({ client, readConfig }: CaptureDeps, name: string) {
  const { config } = await readConfig();
  const guest = guestIn(config, name);
  const status = await client.status();
  const isRunning = status.services.some(({ id, state }) => id === guest.service && state === 'started');
  const explanations = await client.explain(guest.service).catch((error: unknown) => {
    // A running guest is read on its owner, so its backup does not depend on a reporting part.
    const isChanging = error instanceof ControlError && error.problem?.['code'] === 'QUORUM';
    if (isRunning && !isChanging) return [];
    throw error;
  });
  const ranks = explanations[0]?.nodes ?? [];
  return { config, guest, status, ranks };
}

async function settle(deps: CaptureDeps, name: string) {
  const { clock, interrupted, report } = deps;
  let reported = '';
  for (let end = clock.now() + SETTLE_MS; ; await pause(clock, WATCH_MS, interrupted)) {
    const { config, guest, status, ranks } = await retryTemporary(
      clock,
      () => locate(deps, name),
      interrupted,
    );
    const first = placeBackup(config, guest, status, ranks);
    const state =
      typeof first === 'string' || first.isRunning ? undefined : await stateOf(deps, config, guest);
    const placement = placeBackup(config, guest, status, ranks, state?.otherData);
    if (typeof placement !== 'string') return { config, status, placement, stopped: state?.stopped };
    if (status.services.some(({ id, state }) => id === guest.service && state === 'migrating'))
      end = clock.now() + SETTLE_MS;
    if (clock.now() >= end) fail(placement);
    if (placement !== reported) report(`waiting, because ${placement}`);
    reported = placement;
  }
}

async function stateOf(
  { client, clock, interrupted }: CaptureDeps,
  config: ClusterConfig,
  guest: KeptGuest,
): Promise<{ readonly stopped: StoppedGuest; readonly otherData: StoredState['otherData'] }> {
  const query = () => client.guests.storedState(guest.resource.name);
  const { ok, message, definition, firmware, otherData } = await retryTemporary(clock, query, interrupted);
  if (!ok) fail(message);
  const resources = config.services
    .filter(({ id }) => id === guest.service)
    .flatMap((service) => [...startOrder(service), ...resourcesBefore(service, config)]);
  return { stopped: { definition, firmware, mountPoints: mountPointsOf(resources) }, otherData };
}

async function watch(
  { client, clock, isSnapshot }: CaptureDeps,
  placement: Placement,
  over: AbortController,
): Promise<void> {
  for (let knownAt = clock.now(); !over.signal.aborted; await pause(clock, WATCH_MS, over.signal)) {
    // The daemon may be restarting.
    const status = await client.status().catch(() => undefined);
    if (placement.isRunning || status?.view?.quorate === true) knownAt = clock.now();
    const cause = clock.now() - knownAt > UNKNOWN_MS ? UNKNOWN : status && objection(placement, status);
    if (cause !== undefined) over.abort(abortedBecause(cause, isSnapshot));
  }
}

async function requireStillStopped(deps: CaptureDeps, name: string, placement: Placement): Promise<void> {
  await waitFor(deps.clock, UNKNOWN_MS, async () => {
    const found = await locate(deps, name).catch(() => undefined);
    if (found?.status.view?.quorate !== true) return `${UNKNOWN}; see picket status`;
    const cause = objection(placement, found.status, found.ranks);
    if (cause !== undefined) throw abortedBecause(cause, deps.isSnapshot);
    return undefined;
  });
}

function abortedBecause(cause: string, isSnapshot = false): HostError {
  return new HostError(
    'ECANCELED',
    isSnapshot ? cause : `the backup was aborted because ${cause}. Run it again`,
  );
}

/** The store decides whether the chain can continue. The disks are compared unless the helper has no doubt about its bitmaps. */
export function planIncrement(basis: Basis | undefined): IncrementPlan {
  if (basis === undefined) return { decide: () => ({}) };
  const newId = (): string => Buffer.from(createRandom().bytes(16)).toString('hex');
  const id = newId();
  return {
    request: { id, since: basis.parent?.manifest.tracking?.id },
    decide(exported) {
      const found = exported.tracking ?? { state: 'off', reason: 'the guest is stopped' };
      // A command that has timed out can still add its bitmap, but too late. The next backup must not find that bitmap.
      const tracking = { id: found.state === 'off' ? newId() : id, sequence: basis.sequence };
      if (basis.parent === undefined) return { tracking, fullReason: basis.reason };
      const fullReason = mismatch(basis.parent.manifest, exported);
      if (fullReason !== undefined) return { tracking, fullReason };
      if (found.state === 'continued') return { tracking, parent: basis.parent };
      return basis.comparisonObstacle === undefined
        ? { tracking, parent: basis.parent, comparisonReason: found.reason }
        : { tracking, fullReason: `${found.reason}, and ${basis.comparisonObstacle}` };
    },
  };
}

function mismatch(parent: Manifest, { uuid, time, disks }: Export): string | undefined {
  const sizes = (all: Export['disks']): ReadonlyMap<string, number> =>
    new Map(all.map(({ target, virtualSize }) => [target, virtualSize]));
  if (parent.uuid !== uuid) return 'the previous backup is of a guest with another UUID';
  if (!isDeepStrictEqual(sizes(parent.disks), sizes(disks)))
    return 'a disk was added, removed or resized since the previous backup';
  return parent.time < time ? undefined : 'the time of the previous backup is in the future';
}
