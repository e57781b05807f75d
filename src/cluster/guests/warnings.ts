/** Warns in status for as long as a guest would lose state, or could not start, if it moved. */
import type { Warning } from '#src/api/types/status.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { guestRecord, usageRecord } from '#src/cluster/ledger/guest-records.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import type { Millis } from '#src/host/ports.ts';
import { guardedConsoles } from '#src/preflight/guests/console-passwords.ts';
import { definitionFile, definitionWithPasswords } from '#src/preflight/guests/definition-here.ts';
import { firmwarePaths } from '#src/preflight/guests/firmware-state.ts';
import { standbyFindings } from '#src/preflight/guests/fits-here.ts';
import type { Finding } from '#src/preflight/guests/guest-types.ts';
import { hasManagedSave } from '#src/preflight/guests/host-bound-state.ts';
import { correctedFile } from './start-check.ts';
import type { SyncContext } from './sync-context.ts';
import type { SyncResult } from './sync-guest.ts';
import type { SynchronizerDeps } from './synchronizer.ts';

export interface GuestWarningsDeps extends Pick<NodeContext, 'config' | 'nodeName'> {
  /** Sets a standing warning of this node, or clears it. */
  readonly warn: (about: string, warning: Warning | undefined) => void;
}

/** The check of a host starts several programs, so it is repeated rarely while it finds nothing. */
const RECHECK: Millis = 60 * 60_000;
const RECHECK_FAILED: Millis = 20_000;

export function createGuestWarnings(deps: GuestWarningsDeps): SynchronizerDeps['polled'] {
  const shown = new Map<string, number>();
  const checked = new Map<
    string,
    { readonly digest: string; readonly until: Millis; readonly findings: readonly Finding[] }
  >();
  const waiting = new Map<string, Parameters<SynchronizerDeps['polled']>[1]>();

  function show(guest: string, warnings: readonly Warning[]): void {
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
    // Where other resources provide the guest's paths, they exist only on the node that runs the service.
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

  /** What the guest would lack if it moved to this node. */
  async function asStandby(context: SyncContext): Promise<readonly Warning[]> {
    const { guest, nodeName } = context;
    if (context.runsOn === undefined || !isEligible(deps.config(), context)) return [];
    const warnings = (await hostFindings(context)).map(({ severity, text, fix }) =>
      plain(
        `${guest} ${severity === 'error' ? 'cannot start' : 'would lose state'} on ${nodeName}: ${text}${fix === '' ? '' : `. To fix this, ${fix}`}`,
      ),
    );
    const usage = usageRecord(context.ledger(), guest);
    if (usage === undefined || usage.consoles.length === 0 || context.hasFile) return warnings;
    const own = await definitionWithPasswords(context.virsh, guest);
    const guarded = own.kind === 'known' ? guardedConsoles(own.definition) : [];
    if (own.kind === 'silent' || usage.consoles.every((kind) => guarded.includes(kind))) return warnings;
    const copy = `virsh dumpxml --inactive --security-info ${guest} | ssh ${nodeName} virsh define /dev/stdin`;
    return [
      ...warnings,
      plain(`${guest} would start on ${nodeName} without its console password. Run on ${usage.by}: ${copy}`),
    ];
  }

  /** What the guest would leave behind if it moved away from this node. */
  async function asOwner(context: SyncContext, { local }: SyncResult): Promise<readonly Warning[]> {
    const { guest, nodeName } = context;
    const resource = guestsOf(deps.config()).get(guest)?.resource;
    if (local === undefined || resource === undefined) return [];
    if (local.live === undefined)
      return (await hasManagedSave(context.virsh, guest))
        ? [
            plain(
              `${guest} has a managed save image on ${nodeName}, which Picket never resumes. To discard it, run: virsh managedsave-remove ${guest}`,
            ),
          ]
        : [];
    const texts: string[] = [];
    const file = await definitionFile(context.ports, resource);
    if (
      file !== undefined &&
      correctedFile(file.xml, local.definition, usageRecord(context.ledger(), guest)) !== undefined
    )
      texts.push(
        `${file.file} names outdated disk images, so Picket starts ${guest} from the current ones instead. Update the file to match: virsh domblklist ${guest}`,
      );
    const outdated = (await context.peers.outdated()).map(deps.nodeName).join(', ');
    if (outdated !== '' && firmwarePaths(local.live).length > 0)
      texts.push(
        `The UEFI variables and TPM state of ${guest} cannot be copied to ${outdated}. Upgrade Picket there`,
      );
    return texts.map(plain);
  }

  async function find(context: SyncContext, result: SyncResult): Promise<readonly Warning[]> {
    const { guest, nodeName } = context;
    const replaced = context.baselines.replacedPath(guest, 'definition');
    const conflict =
      (await context.ports.files.stat(replaced).catch(() => undefined)) === undefined
        ? []
        : [
            plain(
              `A conflicting definition of ${guest} was not adopted, and is saved on ${nodeName} as ${replaced}. Repeat the changes that you need with virsh edit ${guest}, then delete that file`,
            ),
          ];
    return [
      ...result.problems.map((problem) => plain(`${guest} on ${nodeName}: ${problem}`)),
      ...conflict,
      ...(await asOwner(context, result)),
      ...(await asStandby(context)),
    ];
  }

  /** Checks one guest at a time, so that thirty guests do not start their programs all together. */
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

function plain(text: string): Warning {
  return { text, steps: [] };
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
