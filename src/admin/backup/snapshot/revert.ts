/**
 * `picket guest revert`: the switch of a rollback, between the two sets of a snapshot. Both sets are recorded before the
 * guest leaves cluster.xml, so an interrupted switch can be finished in either direction.
 */

import { withAbsentNodes } from '#src/admin/storage/absent-nodes.ts';
import { parseDefinition, withDisks, withoutDisks } from '#src/admin/storage/copies/definition.ts';
import { readFirmwareFiles } from '#src/admin/storage/copies/firmware-files.ts';
import {
  replacementSteps,
  requireStillAbsent,
  withoutConflicts,
} from '#src/admin/storage/copies/guest-copy.ts';
import { type Disk, hasTag, OWNED } from '#src/admin/storage/designs/design.ts';
import { requireComplete } from '#src/admin/storage/disk-create.ts';
import { planAddition } from '#src/admin/storage/guest-addition.ts';
import { serviceOf } from '#src/admin/storage/guest-disks.ts';
import { mediaDirectory } from '#src/admin/storage/guest-media.ts';
import { type Inventory, takeInventory, usersOf } from '#src/admin/storage/inventory.ts';
import { type Cluster, fail, namesOf } from '#src/admin/storage/node.ts';
import type { Plan, Report, Step } from '#src/admin/storage/plan.ts';
import { localNodesIn, nodesIn } from '#src/admin/storage/scope.ts';
import { isBeingCopied } from '#src/admin/storage/snapshot-lock.ts';
import {
  type DiskSet,
  deletionAdvice,
  diskId,
  type SnapshotRecord,
  storeSnapshot,
} from '#src/admin/storage/snapshot-record.ts';
import type { Millis } from '#src/base/ports.ts';
import { readTree, renderTree, textAt, type XmlNode } from '#src/base/xml/tree.ts';
import { REVERT } from '#src/conditions/backups.ts';
import { listed } from '#src/conditions/format.ts';
import { guardedConsoles } from '#src/preflight/guests/console-passwords.ts';
import { rollbackChanges } from '../restore/changes.ts';
import { withLocalConsoles } from '../restore/consoles.ts';
import { withoutForeignDrives } from '../restore/host-access.ts';
import { withNewGeneration } from '../restore/identity.ts';
import { dataDisks, matchDisks, type PresentDisk, withRetainedDisks } from '../restore/present-disks.ts';
import {
  diskAt,
  diskNameAt,
  type PresentGuest,
  planRollback,
  presentDefinition,
} from '../restore/rollback.ts';
import { requireIdle } from './delete.ts';
import { idleEdit, idleResources, idleSteps } from './idle-service.ts';
import {
  currentRecord,
  decodeFirmware,
  disksOf,
  encodeFirmware,
  findGuest,
  recordSteps,
  requireNotHeld,
  sourcesOf,
} from './sets.ts';
import { boundedShutdown } from './shutdown.ts';

export interface RevertRequest {
  readonly undo?: boolean;
  readonly force?: boolean;
  readonly shutdownTimeout?: Millis;
}

interface Switch {
  readonly arriving: DiskSet;
  /** Its firmware state is known only once the guest has stopped. */
  readonly leaving: DiskSet;
  readonly warnings: readonly string[];
}

export async function planRevert(cluster: Cluster, name: string, request: RevertRequest): Promise<Plan> {
  const inventory = await takeInventory(cluster);
  const present =
    (await findGuest(inventory, name)) ?? fail(`there is no guest ${name}; see picket guest list`);
  const { leaving, ...record } =
    currentRecord(inventory, name, present) ??
    fail(`${name} has no snapshot. To return to a backup, use picket guest restore`);
  if (await isBeingCopied(inventory, name, record))
    fail(
      `the snapshot of ${name} is still being copied. Try again when picket status no longer shows the copy`,
    );
  if (record.state !== 'ready')
    fail(
      `the snapshot of ${name} is incomplete, because its copy or deletion was interrupted. To delete it, run: picket guest snapshot ${name} --delete`,
    );
  const { inactive } = record;
  const isThere = record.isReverted === (request.undo !== true);
  if (leaving !== undefined && present.holder?.args[0] === REVERT) {
    const sets = isThere ? { arriving: leaving, leaving: inactive } : { arriving: inactive, leaving };
    return planSwitch(inventory, present, record, { ...sets, warnings: [] }, request);
  }
  requireNotHeld(present);
  const {
    stored = fail(`the definition of ${name} is not available; see picket why ${present.service.id}`),
  } = present;
  if (textAt(readTree(stored), 'uuid') !== textAt(readTree(inactive.definition), 'uuid'))
    fail(`the snapshot belongs to an earlier guest named ${name}. ${deletionAdvice(name)}`);
  const used = dataDisks(stored).find(({ source }) => sourcesOf(inactive).includes(source));
  if (used !== undefined)
    fail(
      `${name} uses ${used.source}, which its snapshot records as inactive. If you have attached that disk, detach it. If the guest was reverted while this node was offline, run this command when all nodes are online`,
    );
  const expected = inactive.disks.map(({ counterpart }) => counterpart);
  if (isThere && !dataDisks(stored).some(({ source }) => expected.includes(source)))
    fail(
      `${name} no longer uses ${listed(expected)}, for example after a rollback to a backup, so this command cannot switch to those disks. To read one, use: picket disk attach`,
    );
  if (isThere) return planStart(inventory, present, record);
  await requireUsable(inventory, present, inactive);
  return planSwitch(inventory, present, record, await newSwitch(inventory, present, stored, record), request);
}

/** Finishes a command that was interrupted before or after its switch. */
async function planStart(
  inventory: Inventory,
  { name, service }: PresentGuest,
  record: SnapshotRecord,
): Promise<Plan> {
  const isStarted = (await inventory.client.status()).services.some(
    ({ id, state }) => id === service.id && state === 'started',
  );
  const { start } = planAddition(
    inventory,
    name,
    { service: serviceOf([]), drives: () => [] },
    {},
    service.id,
  );
  const message = `${name} already uses ${record.isReverted ? `the disks of its snapshot of ${record.time}` : 'its original disks'}, so they were not switched`;
  return {
    steps: [
      ...recordSteps(inventory, name, record, 'Record the switch on all nodes'),
      ...(isStarted ? [] : [start]),
    ],
    result: () => ({ ok: true, message, changed: false }),
  };
}

/** A guest must not be stopped for disks on which it cannot start. */
async function requireUsable(
  inventory: Inventory,
  { name, service }: PresentGuest,
  set: DiskSet,
): Promise<void> {
  const disks = disksOf(inventory, set);
  const missing = set.disks.find(({ id }) => ![...disks.map(diskId), ...sourcesOf(set)].includes(id));
  if (missing !== undefined)
    fail(`the disk ${missing.id} of the snapshot was not found; see picket disk list`);
  for (const disk of disks) {
    requireComplete(disk);
    const { services } = usersOf(inventory, disk);
    if (!services.includes(service.id)) requireIdle(inventory, name, disk);
    if (disk.problem === undefined || disk.activation.length > 0) continue;
    const ranks =
      services.length === 0 ? [] : ((await inventory.client.explain(services[0] ?? ''))[0]?.nodes ?? []);
    if (
      !ranks.some(
        ({ node, storageReady }) => storageReady && inventory.nodes.some((one) => one.name === node),
      )
    )
      fail(
        `disk ${disk.name} is ${disk.problem}, and no online node can prove that its copy is current. Restore its replication first. If the peer is off and stays off, run: picket drbd use-data ${disk.name} ${inventory.local.name}`,
      );
  }
}

/** As in a rollback, a present disk that has no counterpart stays attached. */
async function newSwitch(
  inventory: Inventory,
  present: PresentGuest,
  stored: string,
  { inactive, isReverted, time }: SnapshotRecord,
): Promise<Switch> {
  const { name, service } = present;
  const saved = domainOf(inactive);
  const previous = readTree(stored);
  const targets = inactive.disks.map(({ target }) => target);
  const counterparts = new Map(inactive.disks.map(({ target, counterpart }) => [target, counterpart]));
  const disks = matchDisks(stored, withDisks(saved, counterparts), targets, (source) =>
    diskNameAt(inventory, source),
  ).map(unlessUnrelated(targets[0]));
  const { replaced = [], retained = [] } = Object.groupBy(disks, (disk) =>
    disk.saved ? 'replaced' : 'retained',
  );
  const { own = [], others = [] } = Object.groupBy(dataDisks(inactive.definition), ({ target }) =>
    targets.includes(target) ? 'own' : 'others',
  );
  const nodes = nodesIn(inventory, service);
  const consoles = await withLocalConsoles(
    nodes,
    saved,
    guardedConsoles(await presentDefinition(inventory, present)),
  );
  const drives = await withoutForeignDrives(
    nodes,
    withoutDisks(
      withNewGeneration(consoles.domain, [time, textAt(previous, 'genid')]),
      others.map(({ target }) => target),
    ),
    targets,
    false,
    [],
    undefined,
    'snapshot',
  );
  const { domain, notes } = withRetainedDisks(
    drives.domain,
    previous,
    retained,
    others.map(({ element }) => element),
    'snapshot',
  );
  const sizes = own.map(({ target, source }) => ({
    target,
    name: source,
    size: 0,
    ...diskAt(inventory, source),
  }));
  return {
    arriving: { ...inactive, definition: renderTree(domain) },
    leaving: {
      definition: stored,
      tpm: {},
      disks: replaced.map(({ target, source, saved: partner }) => {
        const disk = diskAt(inventory, source);
        const counterpart = own.find((one) => one.target === partner?.target)?.source ?? '';
        return { target, id: disk === undefined ? source : diskId(disk), counterpart };
      }),
      wasUsed: true,
    },
    warnings: [
      `${name} returns to ${stateText(time, !isReverted, inactive)}. Its present data remains only on the ${replaced.length === 1 ? 'disk' : 'disks'} ${namesOf(replaced)}.`,
      ...rollbackChanges(inventory, { disks: sizes }, disks, previous, domain),
      ...replaced
        .filter(({ isUncertain }) => isUncertain)
        .map(
          (disk) => `Disk ${disk.name} is replaced, but may not be the disk that the snapshot has copied.`,
        ),
      ...notes,
      ...drives.warnings,
      ...consoles.warnings,
    ],
  };
}

/** A replaced disk is deleted with its set, so a data disk that has only taken over a target is not replaced. */
function unlessUnrelated(systemTarget: string | undefined): (disk: PresentDisk) => PresentDisk {
  return (disk) => {
    const { saved, isUncertain, ...unmatched } = disk;
    return isUncertain && saved?.source !== disk.source && saved?.target !== systemTarget ? unmatched : disk;
  };
}

function stateText(time: string, isReverted: boolean, { wasUsed }: DiskSet): string {
  if (!isReverted) return 'the state from before its revert';
  return `the state of ${time}${wasUsed ? ', including the writes after its earlier revert' : ''}`;
}

function domainOf({ definition }: DiskSet): XmlNode {
  return parseDefinition(Buffer.from(definition), 'the definition in the snapshot');
}

async function planSwitch(
  inventory: Inventory,
  present: PresentGuest,
  record: SnapshotRecord,
  { arriving, leaving, warnings }: Switch,
  { undo = false, force = false, shutdownTimeout }: RevertRequest,
): Promise<Plan> {
  const { client } = inventory;
  const { name, service, isHeld } = present;
  localNodesIn(inventory, service);
  const archive = `${mediaDirectory(name)}/before-revert`;
  const domain = withoutConflicts(inventory, { verb: 'restore', domain: domainOf(arriving) });
  const released = disksOf(inventory, leaving).filter(
    (disk) => hasTag(disk, OWNED) && usersOf(inventory, disk).guests.every((user) => user === name),
  );
  const added = disksOf(inventory, arriving).filter(
    (disk) => !usersOf(inventory, disk).services.includes(service.id),
  );
  const disks = {
    service: serviceOf(added),
    drives: () => sourcesOf(arriving).map((path) => ({ path, serial: '' })),
  };
  const isAmong = (set: readonly Disk[], source: string): boolean =>
    set.some((disk) => disk === diskAt(inventory, source));

  let left = leaving;
  async function saveState(report: Report): Promise<void> {
    const { ok, message, definition, firmware } = await client.guests.storedState(name);
    const node = inventory.guests.find((one) => one.name === name && one.isRunning)?.node ?? inventory.local;
    // The state that is being abandoned must not keep the guest down.
    if (!ok)
      report(`Warning: the firmware state is taken from ${node.name}, and may be outdated: ${message}`);
    left = { ...leaving, ...(ok && { definition }) };
    left = { ...left, ...encodeFirmware(await readFirmwareFiles(node, domainOf(left), firmware)) };
    await storeSnapshot(inventory, name, { ...record, inactive: arriving, leaving: left });
  }
  const rollback = await planRollback(inventory, present, archive, {
    force,
    remedy: 'Correct that on the hosts',
    kept: released.map((disk) => disk.name),
    // With any entry here, the service loses only the resources of `kept`.
    retained: isHeld
      ? []
      : [
          ...sourcesOf(arriving),
          ...dataDisks(leaving.definition)
            .map(({ source }) => source)
            .filter((source) => !isAmong(released, source)),
        ],
    args: [REVERT, name, ...(undo ? ['--undo'] : []), ...(force ? ['--force'] : [])],
    ...(shutdownTimeout !== undefined && {
      shutdown: boundedShutdown(inventory, name, service.id, shutdownTimeout),
    }),
    whileHeld: idleEdit(name, idleResources(released), service),
    afterShutdown: [{ text: 'Save the present firmware state on all nodes', run: saveState }],
  });
  const inactiveTargets = dataDisks(arriving.definition)
    .filter(({ source }) => isAmong(added, source))
    .map(({ target }) => target);
  const findings = await rollback.service.check(renderTree(withoutDisks(domain, inactiveTargets)), disks);
  const addition = planAddition(inventory, name, disks, {}, service.id);
  const steps: readonly Step[] = [
    ...rollback.beforeCopy,
    ...added.flatMap(({ activation }) => activation),
    ...rollback.steps,
    ...idleSteps(inventory, name, idleResources(released), service),
    ...replacementSteps(inventory, {
      domain,
      firmware: decodeFirmware(arriving),
      archive,
      settings: { force, domain: service.domain, nodes: service.nodes },
      service: rollback.service,
    }),
    {
      text: `Add ${name} to cluster.xml as ${service.id}`,
      run: () => requireStillAbsent(inventory).then(() => rollback.service.add(disks)),
    },
    {
      text: 'Record the switch on all nodes',
      run: () => storeSnapshot(inventory, name, { ...record, isReverted: !undo, inactive: left }),
    },
    { ...addition.start, run: (report) => addition.start.run(report).then(addition.requireDisksInUse) },
  ];
  const keptDisks = sourcesOf(leaving).map((source) => diskNameAt(inventory, source));
  const notes = [
    `Its disks have ${stateText(record.time, !undo, arriving)}.`,
    `Its previous disks are kept: ${listed(keptDisks)}. To switch back to them, run: picket guest revert ${name}${undo ? '' : ' --undo'}`,
  ];
  return withAbsentNodes(inventory, service, `the guest ${name}`, {
    steps,
    warnings: [...warnings, ...rollback.warnings, ...findings],
    result: () => ({ ...addition.result(notes), changed: true, keptDisks }),
  });
}
