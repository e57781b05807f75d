/** Warns in status for as long as a guest would lose state, or could not start, if it moved. */

import type { NodeContext } from '#src/cluster/base/context.ts';
import { guestRecord, usageRecord } from '#src/cluster/ledger/guest-records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import type { Millis } from '#src/host/ports.ts';
import { diskImages } from '#src/libvirt/disk-images.ts';
import { guardedConsoles } from '#src/preflight/guests/console-passwords.ts';
import { definitionFile, definitionWithPasswords } from '#src/preflight/guests/definition-here.ts';
import { firmwarePaths } from '#src/preflight/guests/firmware-state.ts';
import { standbyFindings } from '#src/preflight/guests/fits-here.ts';
import type { Finding } from '#src/preflight/guests/guest-types.ts';
import { hasManagedSave } from '#src/preflight/guests/host-bound-state.ts';
import { correctedFile } from './start-check.ts';
import type { SyncContext } from './sync-context.ts';
import type { SyncResult } from './sync-guest.ts';
import { outdatedDisks } from './sync-rules.ts';
import type { SynchronizerDeps } from './synchronizer.ts';

export interface GuestWarningsDeps extends Pick<NodeContext, 'config' | 'nodeName'> {
  /** Sets or clears a persistent warning for this node. */
  readonly warn: (about: string, warning: Condition | undefined) => void;
}

/** Checking a host starts several programs, so a check without findings is rarely repeated. */
const RECHECK: Millis = 60 * 60_000;
const RECHECK_FAILED: Millis = 20_000;

export function createGuestWarnings(deps: GuestWarningsDeps): SynchronizerDeps['polled'] {
  const shown = new Map<string, number>();
  const checked = new Map<
    string,
    { readonly digest: string; readonly until: Millis; readonly findings: readonly Finding[] }
  >();
  const waiting = new Map<string, Parameters<SynchronizerDeps['polled']>[1]>();

  function show(guest: string, warnings: readonly Condition[]): void {
    const count = Math.max(shown.get(guest) ?? 0, warnings.length);
    for (let index = 0; index < count; index += 1) deps.warn(`guest ${guest} ${index}`, warnings[index]);
    shown.set(guest, warnings.length);
  }

  async function hostFindings(context: SyncContext): Promise<readonly Finding[]> {
    const { guest, ports } = context;
    const digest = guestRecord(context.ledger(), guest)?.digest ?? '';
    const last = checked.get(guest);
    if (last?.digest === digest && ports.clock.now() < last.until) return last.findings;
    const definition = await context.store.read(digest);
    const kept = guestsOf(deps.config()).get(guest);
    if (definition === undefined || kept === undefined) return [];
    // If other resources of the service provide the guest's paths, those paths exist only where the service runs.
    const findings = await standbyFindings(ports, context.virsh, {
      definition,
      volumes: kept.volumes,
      hasAllPaths: isSelfContained(deps.config(), context.service),
    });
    checked.set(guest, {
      digest,
      findings,
      until: ports.clock.now() + (findings.length > 0 ? RECHECK_FAILED : RECHECK),
    });
    return findings;
  }

  /** Warns about what the guest would lack if it moved to this node. */
  async function asStandby(context: SyncContext): Promise<readonly Condition[]> {
    const { guest, nodeName } = context;
    if (context.runsOn === undefined || !isEligible(deps.config(), context)) return [];
    const warnings = (await hostFindings(context)).map(({ severity, text, fix }) =>
      condition('guest.host-unfit', {
        guest,
        node: nodeName,
        cause: text,
        fix,
        canStart: severity !== 'error',
      }),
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
      if (round === undefined) show(guest, []);
      else if (round.result.silent === undefined) show(guest, await find(round.context, round.result));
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

function isSelfContained({ services }: ClusterConfig, id: string): boolean {
  const service = services.find((one) => one.id === id);
  if (service === undefined || service.depend.length > 0) return false;
  return startOrder(service).every(({ type }) => ['vm', 'drbd', 'lvm', 'clvm', 'ip'].includes(type));
}

function isEligible({ services, domains }: ClusterConfig, { service, self }: SyncContext): boolean {
  const name = services.find(({ id }) => id === service)?.domain;
  const domain = domains.find((one) => one.name === name);
  return domain?.restricted !== true || domain.members.some(({ node }) => node === self);
}
