/** Warns in status for as long as a guest would lose state, or could not start, if it moved. */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { FitnessFinding } from '#src/cluster/ledger/fitness-records.ts';
import { guestRecord, usageRecord } from '#src/cluster/ledger/guest-records.ts';
import { advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { Millis } from '#src/host/ports.ts';
import { diskImages } from '#src/libvirt/disk-images.ts';
import { isSocketEnabled, libvirtDaemon } from '#src/libvirt/units.ts';
import { guardedConsoles } from '#src/preflight/guests/console-passwords.ts';
import { firmwarePaths } from '#src/preflight/guests/firmware-state.ts';
import { hasManagedSave } from '#src/preflight/guests/host-bound-state.ts';
import { definitionFile, definitionWithPasswords } from '#src/preflight/guests/local-definition.ts';
import type { StandbyCheck } from './standby-check.ts';
import { correctedFile } from './start-check.ts';
import type { SyncContext } from './sync-context.ts';
import type { SyncResult } from './sync-guest.ts';
import { outdatedDisks } from './sync-rules.ts';
import type { SynchronizerDeps } from './synchronizer.ts';

export interface GuestWarningsDeps extends Pick<NodeContext, 'config' | 'nodeName'> {
  /** Sets or clears a persistent warning for this node. */
  readonly warn: (about: string, warning: Condition | undefined) => void;
  readonly standby: Pick<StandbyCheck, 'isStandby' | 'check' | 'unanswered'>;
}

/** Installing an update restarts libvirt, which must not cause a warning. */
const LIBVIRT_GRACE: Millis = 10_000;

export function createGuestWarnings(deps: GuestWarningsDeps): SynchronizerDeps['polled'] {
  const shown = new Map<string, number>();
  const { standby } = deps;
  /** When libvirt first failed to respond about each guest, monotonic ms. */
  const silentSince = new Map<string, Millis>();
  const waiting = new Map<string, Parameters<SynchronizerDeps['polled']>[1]>();

  function show(guest: string, warnings: readonly Condition[]): void {
    const count = Math.max(shown.get(guest) ?? 0, warnings.length);
    for (let index = 0; index < count; index += 1) deps.warn(`guest ${guest} ${index}`, warnings[index]);
    shown.set(guest, warnings.length);
  }

  /** Reports a libvirt that is not running. One that is only slow makes the readiness unknown after a while. */
  async function checkLibvirt(context: SyncContext): Promise<void> {
    const { guest, ports } = context;
    if (!standby.isStandby(guest)) return;
    const since = silentSince.get(guest) ?? ports.clock.now();
    silentSince.set(guest, since);
    if (ports.clock.now() - since < LIBVIRT_GRACE) return;
    const answer = await context.virsh(['domstate', '--domain', guest]);
    const isDown = answer.kind === 'silent' && !answer.late;
    standby.unanswered(guest, isDown ? await libvirtDown(ports.files, answer.missing) : undefined);
  }

  /** Reports what the guest would lack if it moved to this node. Returns the warnings about state that it would lose. */
  async function asStandby(context: SyncContext): Promise<readonly Condition[]> {
    const { guest, nodeName } = context;
    if (!standby.isStandby(guest)) return [];
    const warnings = (await standby.check(context)).map(({ text, fix }) =>
      condition('guest.host-unfit', { guest, node: nodeName, cause: text, fix, canStart: true }),
    );
    const usage = usageRecord(context.ledger(), guest);
    if (usage === undefined || usage.consoles.length === 0 || context.hasFile) return warnings;
    const own = await definitionWithPasswords(context.virsh, guest);
    const guarded = own.kind === 'known' ? guardedConsoles(own.definition) : [];
    if (own.kind === 'silent' || usage.consoles.every((kind) => guarded.includes(kind))) return warnings;
    return [...warnings, condition('guest.password-missing', { guest, node: nodeName, source: usage.by })];
  }

  /** Warns about what the guest would lose if it moved away from this node. */
  async function asOwner(context: SyncContext, { local }: SyncResult): Promise<readonly Condition[]> {
    const { guest, nodeName } = context;
    const resource = guestsOf(deps.config()).get(guest)?.resource;
    if (local === undefined || resource === undefined) return [];
    if (local.live === undefined)
      return [
        ...revertedDisks(context, local.definition),
        ...((await hasManagedSave(context.virsh, guest))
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
    const nodes = (await context.peers.outdated()).map(deps.nodeName);
    if (nodes.length > 0 && firmwarePaths(local.live).length > 0)
      found.push(condition('guest.peer-outdated', { guest, nodes }));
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
      ...(await asStandby(context)),
    ];
  }

  /** Checks one guest at a time, so that thirty guests do not start their checks concurrently. */
  async function drain(): Promise<void> {
    for (const [guest, round] of waiting) {
      if (round?.result.silent === undefined) silentSince.delete(guest);
      if (round === undefined) show(guest, []);
      else if (round.result.silent === undefined) show(guest, await find(round.context, round.result));
      else await checkLibvirt(round.context);
      const next = waiting.get(guest);
      waiting.delete(guest);
      if (next !== round) waiting.set(guest, next);
    }
  }

  return (guest, round) => {
    const isIdle = waiting.size === 0;
    waiting.set(guest, round);
    if (isIdle) void drain();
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

async function libvirtDown(
  files: SyncContext['ports']['files'],
  isMissing: boolean,
): Promise<FitnessFinding> {
  if (isMissing)
    return {
      prevents: 'start',
      cause: 'libvirt is not installed',
      fix: 'install it on this host',
      steps: [],
    };
  const daemon = await libvirtDaemon(files, 'qemu');
  const listener = daemon === 'libvirtd' ? daemon : 'virtproxyd';
  // The daemon does not start its migration sockets, and systemd refuses to start them once their daemon is running.
  const sockets: string[] = [];
  for (const socket of [`${listener}-tcp.socket`, `${listener}-tls.socket`])
    if (await isSocketEnabled(files, socket)) sockets.push(socket);
  const { text: fix, steps } =
    advise`run on this host: ${{ command: ['systemctl', 'start', ...sockets, daemon] }}`;
  return { prevents: 'start', cause: 'libvirt is not running', fix, steps };
}
