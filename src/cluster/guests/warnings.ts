/** Warns in status for as long as a guest would lose state if it moved. */

import type { NodeContext } from '#src/cluster/base/context.ts';
import { guestRecord, usageRecord } from '#src/cluster/ledger/guest-records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { guestsOf } from '#src/config/guests.ts';
import { diskImages } from '#src/libvirt/disk-images.ts';
import { definitionFile } from '#src/preflight/guests/local-definition.ts';
import { correctedFile } from './start-check.ts';
import type { SyncContext } from './sync-context.ts';
import type { SyncResult } from './sync-guest.ts';
import { outdatedDisks } from './sync-rules.ts';
import type { SynchronizerDeps } from './synchronizer.ts';

export interface GuestWarningsDeps extends Pick<NodeContext, 'config'> {
  /** Sets or clears a persistent warning for this node. */
  readonly warn: (about: string, warning: Condition | undefined) => void;
}

export function createGuestWarnings(
  deps: GuestWarningsDeps,
): Pick<SynchronizerDeps, 'polled' | 'hasWarning'> {
  const shown = new Map<string, number>();
  const waiting = new Map<string, Parameters<SynchronizerDeps['polled']>[1]>();

  function show(guest: string, warnings: readonly Condition[]): void {
    const count = Math.max(shown.get(guest) ?? 0, warnings.length);
    for (let index = 0; index < count; index += 1) deps.warn(`guest ${guest} ${index}`, warnings[index]);
    shown.set(guest, warnings.length);
  }

  /** Warns about what the guest would lose if it moved away from this node. */
  async function asOwner(context: SyncContext, { local }: SyncResult): Promise<readonly Condition[]> {
    const { guest, nodeName } = context;
    const resource = guestsOf(deps.config()).get(guest)?.resource;
    if (local === undefined || resource === undefined) return [];
    if (local.live === undefined)
      return [
        ...revertedDisks(context, local.definition),
        ...((await context.model.isSaved(context.virsh, guest))
          ? [condition('guest.managed-save', { guest, node: nodeName })]
          : []),
      ];
    const file = await definitionFile(context.ports, resource);
    const defined = diskImages(file?.xml ?? local.definition);
    const found = diskImages(local.live)
      .filter(
        (disk) => !defined.some(({ target, source }) => target === disk.target || source === disk.source),
      )
      .map(({ target }) => condition('guest.disk-transient', { guest, disk: target, path: file?.file }));
    if (
      file !== undefined &&
      correctedFile(file.xml, local.definition, usageRecord(context.ledger(), guest)) !== undefined
    )
      found.push(condition('guest.file-outdated', { guest, path: file.file }));
    return found;
  }

  async function find(context: SyncContext, result: SyncResult): Promise<readonly Condition[]> {
    const { guest, nodeName } = context;
    const replaced = context.baselines.replacedPath(guest, 'definition');
    const conflict =
      (await context.ports.files.stat(replaced).catch(() => undefined)) === undefined
        ? []
        : [condition('guest.conflict', { guest, node: nodeName, path: replaced })];
    return [
      ...result.problems.map((cause) => condition('guest.sync-failed', { guest, node: nodeName, cause })),
      ...conflict,
      ...(await asOwner(context, result)),
    ];
  }

  /** Checks one guest at a time, so that thirty guests do not start their checks concurrently. */
  async function drain(): Promise<void> {
    for (const [guest, round] of waiting) {
      if (round === undefined) show(guest, []);
      else if (round.result.silent === undefined) show(guest, await find(round.context, round.result));
      const next = waiting.get(guest);
      waiting.delete(guest);
      if (next !== round) waiting.set(guest, next);
    }
  }

  return {
    polled(guest, round) {
      const isIdle = waiting.size === 0;
      waiting.set(guest, round);
      if (isIdle) void drain();
    },
    hasWarning: (guest) => waiting.has(guest) || (shown.get(guest) ?? 0) > 0,
  };
}

/** Only the node that recorded the definition warns, so that status shows the warning once. */
function revertedDisks({ guest, nodeName, ledger }: SyncContext, definition: string): readonly Condition[] {
  if (guestRecord(ledger(), guest)?.by !== nodeName) return [];
  const used = usageRecord(ledger(), guest)?.disks ?? [];
  const targets = outdatedDisks(diskImages(definition), used);
  return used
    .filter(({ target }) => targets.includes(target))
    .map(({ target, source }) => condition('guest.disk-reverted', { guest, disk: target, image: source }));
}
