/** Verifies that a migration's target can receive the guest, before the guest is touched. */
import { failed } from '#src/agents/outcome-messages.ts';
import { type Files, type Millis, readTextOrEmpty } from '#src/base/ports.ts';
import type { Operation, OperationResult } from '#src/config/agent.ts';
import { type DomainDefinition, parseDomain } from '#src/libvirt/domain-xml.ts';
import { xenMemory } from '#src/libvirt/xl.ts';
import { findDefinition } from './definition.ts';
import { kindOf, stateText } from './domain-state.ts';
import { type Guest, openGuest, queryWithRetry } from './guest.ts';
import { awaitHandover } from './handover-guard.ts';
import { guestSettings } from './settings.ts';

const LIBVIRT_MS: Millis = 5_000;
/** Time for a copy from an earlier migration to disappear before it is destroyed. */
const COPY_MS: Millis = 2_000;
const POLL_MS: Millis = 200;
/** Memory reserved for QEMU's overhead and for the host. */
const SPARE_KIB = 256 * 1024;
/** Xen's memory overhead per guest: a fixed amount plus a fraction of the guest's memory. */
const XEN_SPARE_KIB = 32 * 1024;
const XEN_SPARE_PART = 64;

export async function prepareGuest(operation: Operation): Promise<OperationResult> {
  const guest = await openGuest(operation);
  const why = (await removeLeftovers(guest)) ?? (await lacksMemory(guest));
  if (why !== undefined) return failed(why);
  await awaitHandover(guest, operation.arrivesFrom);
  return { ok: true };
}

/** Ensures that no instance of the guest exists here. Only a copy that is not executing is destroyed. */
async function removeLeftovers(guest: Guest): Promise<string | undefined> {
  const { clock } = guest.operation.ports;
  const end = clock.now() + COPY_MS;
  let observation = await queryWithRetry(guest, LIBVIRT_MS);
  for (;;) {
    if (observation.kind === 'silent') return observation.message;
    if (observation.kind === 'absent') return undefined;
    const kind = kindOf(observation.domain);
    if (kind === 'off') {
      const answer = await guest.call(['autostart', '--disable', guest.name]);
      return answer.kind === 'silent' ? answer.message : undefined;
    }
    const state = stateText(observation.domain);
    if (kind !== 'copy' && kind !== 'held') return `the guest is already on this node: ${state}`;
    if (guest.cancelled() || guest.left() <= 0)
      return `a copy from an earlier migration is still on this node: ${state}`;
    if (clock.now() >= end) {
      guest.operation.log.warn({ state }, 'destroying a copy from an earlier migration');
      await guest.call(['destroy', guest.name], 30_000);
    }
    await guest.wait(POLL_MS);
    observation = await guest.observe();
  }
}

/** Reads the definition from its file or from libvirt. A broken file is harmless, as the migration brings its own. */
async function definitionHere(guest: Guest): Promise<DomainDefinition | undefined> {
  const answer = await guest.call(['dumpxml', '--inactive', guest.name]);
  const found = await findDefinition(guest, answer.kind === 'done');
  if (typeof found === 'object') return found.definition;
  return answer.kind === 'done' ? parseDomain(answer.stdout) : undefined;
}

/** Checks only free memory. If anything else is missing, libvirt refuses the migration and the guest stays put. */
async function lacksMemory(guest: Guest): Promise<string | undefined> {
  const definition = await definitionHere(guest);
  const { memoryMiB } = guestSettings(guest.operation.resource.attributes);
  const needed = definition?.memoryKiB ?? (memoryMiB ?? 0) * 1024;
  if (needed === 0 || definition?.hugePages === true) return undefined;
  const { commands, files } = guest.operation.ports;
  const { ownsGuests } = guest.driver;
  const available = ownsGuests ? (await xenMemory(commands))?.freeKiB : await availableKiB(files);
  const spare = ownsGuests ? XEN_SPARE_KIB + needed / XEN_SPARE_PART : SPARE_KIB;
  if (available === undefined || available >= needed + spare) return undefined;
  const mebi = (size: number): number => Math.round(size / 1024);
  const keeper = ownsGuests ? 'Xen' : 'the host';
  return `not enough memory: the guest needs ${mebi(needed)} MiB, but only ${mebi(available)} MiB are free, of which ${mebi(spare)} MiB are reserved for ${keeper}`;
}

/** The kernel's estimate of the memory available without swapping, in KiB. Undefined if unknown. */
export async function availableKiB(files: Pick<Files, 'read'>): Promise<number | undefined> {
  const found = /^MemAvailable:\s*(\d+) kB$/m.exec(await readTextOrEmpty(files, '/proc/meminfo'));
  return found === null ? undefined : Number(found[1]);
}
