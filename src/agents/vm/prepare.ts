/** Checks, on the target of a migration, whether it can take the guest, before anything of the guest is touched. */

import type { Operation, OperationResult } from '#src/agents/agent.ts';
import { failed } from '#src/agents/outcome-messages.ts';
import type { Files, Millis } from '#src/host/ports.ts';
import { type DomainDefinition, parseDomain } from '#src/libvirt/domain-xml.ts';
import { xenMemory } from '#src/libvirt/xl.ts';
import { findDefinition } from './definition.ts';
import { kindOf, stateText } from './domain-state.ts';
import { type Guest, lookPatiently, openGuest } from './guest.ts';
import { removeHandoverNote, writeHandoverNote } from './handover-note.ts';
import { guestSettings } from './settings.ts';

const LIBVIRT_MS: Millis = 5_000;
/** Time for the copy of an earlier migration to vanish by itself; then it is ended. */
const COPY_MS: Millis = 2_000;
const LOOK_PAUSE_MS: Millis = 200;
/** Memory that QEMU needs beside the guest's, and the host beside QEMU. */
const SPARE_KIB = 256 * 1024;
/** Memory that Xen needs for a guest beside its own: a fixed part, and one of so many parts of the guest's. */
const XEN_SPARE_KIB = 32 * 1024;
const XEN_SPARE_PART = 64;

export async function prepareGuest(operation: Operation): Promise<OperationResult> {
  const guest = await openGuest(operation);
  const why = (await freeTheName(guest)) ?? (await lacksMemory(guest));
  if (why !== undefined) return failed(why);
  // A source of an earlier release never confirms a handover, so a guest that an operator paused would be destroyed.
  await (operation.coordinatorResumes
    ? writeHandoverNote(operation, { role: 'target' })
    : removeHandoverNote(operation));
  return { ok: true };
}

/** Makes sure that nothing of the guest is here. Only a copy that executes nothing is ended. */
async function freeTheName(guest: Guest): Promise<string | undefined> {
  const { clock } = guest.operation.ports;
  const end = clock.now() + COPY_MS;
  let sight = await lookPatiently(guest, LIBVIRT_MS);
  for (;;) {
    if (sight.kind === 'silent') return sight.words;
    if (sight.kind === 'absent') return undefined;
    const kind = kindOf(sight.domain);
    if (kind === 'off') {
      const answer = await guest.call(['autostart', '--disable', guest.name]);
      return answer.kind === 'silent' ? answer.words : undefined;
    }
    const words = stateText(sight.domain);
    if (kind !== 'copy' && kind !== 'held') return `the guest is here already: ${words}`;
    if (guest.cancelled() || guest.left() <= 0) return `the copy of an earlier migration is here: ${words}`;
    if (clock.now() >= end) {
      guest.operation.log.warn({ state: words }, 'ending the copy of an earlier migration');
      await guest.call(['destroy', guest.name], 30_000);
    }
    await guest.wait(LOOK_PAUSE_MS);
    sight = await guest.look();
  }
}

/** The guest's definition, from its file or libvirt. A broken file is no hindrance: the guest brings its definition. */
async function definitionHere(guest: Guest): Promise<DomainDefinition | undefined> {
  const answer = await guest.call(['dumpxml', '--inactive', guest.name]);
  const found = await findDefinition(guest, answer.kind === 'done');
  if (typeof found === 'object') return found.definition;
  return answer.kind === 'done' ? parseDomain(answer.stdout) : undefined;
}

/** Why this host has too little memory. If anything else is missing, libvirt refuses; the guest stays where it is. */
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
  return `too little memory: the guest needs ${mebi(needed)} MiB, and ${mebi(available)} MiB are free, ${mebi(spare)} of which ${keeper} keeps`;
}

/** KiB that guests could have without any swapping, by the kernel's estimate. Undefined when it is not told. */
export async function availableKiB(files: Pick<Files, 'read'>): Promise<number | undefined> {
  const data = await files.read('/proc/meminfo').catch(() => undefined);
  const found = /^MemAvailable:\s*(\d+) kB$/m.exec(new TextDecoder().decode(data));
  return found === null ? undefined : Number(found[1]);
}
