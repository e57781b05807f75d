/** Reads a guest's definition and state from the local libvirt, and defines guests. */
import { guestSettings, hypervisorUri } from '#src/agents/vm/settings.ts';
import type { Files, Millis } from '#src/base/ports.ts';
import { hostUri } from '#src/libvirt/host-uri.ts';
import { isAbsent } from '#src/libvirt/refusal.ts';
import { type Virsh, type VirshPorts, virshAt } from '#src/libvirt/virsh.ts';
import { withPasswordsOf } from './console-passwords.ts';

/** The timeout is short because a start waits for the result. The guest's agent has its own, longer timeout. */
const TIMEOUT: Millis = 5_000;

export type GuestPorts = VirshPorts & { readonly files: Pick<Files, 'read'> };

type DefinitionHere = { readonly kind: 'known'; readonly definition: string } | Unavailable;

type Unavailable =
  | { readonly kind: 'unknown' }
  /** libvirt did not respond. */
  | { readonly kind: 'silent'; readonly why: string };

/** Returns the virsh client for a guest's local libvirt. `attributes` are those of its resource. Never rejects. */
export async function libvirtOf(
  ports: GuestPorts,
  attributes: Readonly<Record<string, string>>,
): Promise<Virsh> {
  return virshAt(ports, await libvirtUri(ports, attributes), TIMEOUT);
}

export async function libvirtUri(
  ports: GuestPorts,
  attributes: Readonly<Record<string, string>>,
): Promise<string> {
  return hypervisorUri(attributes) ?? hostUri(ports.files);
}

/** A guest's definitions in the local libvirt, without console passwords. */
export interface LocalGuest {
  readonly kind: 'known';
  /** The persistent definition. */
  readonly definition: string;
  /** The XML of the running guest; undefined when it is off. */
  readonly live: string | undefined;
}

/**
 * Reads the persistent and the live definition. It retries if a snapshot or a disk pivot changes the definition between
 * the two reads. Never rejects.
 */
export async function readGuest(virsh: Virsh, guest: string): Promise<LocalGuest | Unavailable> {
  for (let attempt = 0; attempt < 3; attempt += 1) {
    const before = await dump(virsh, guest, '--inactive');
    if (before.kind !== 'known') return before;
    const current = await dump(virsh, guest);
    if (current.kind !== 'known') return current;
    // Only an active domain has an ID.
    const live = /^<domain [^>]*\bid='\d/.test(current.definition) ? current.definition : undefined;
    if (live === undefined && current.definition === before.definition) return { ...before, live };
    const after = await dump(virsh, guest, '--inactive');
    if (after.kind !== 'known') return after;
    if (after.definition === before.definition) return { ...after, live };
  }
  return { kind: 'silent', why: 'its definition keeps changing' };
}

/** The persistent definition with its console passwords, which must not appear in any output. Never rejects. */
export function definitionWithPasswords(virsh: Virsh, guest: string): Promise<DefinitionHere> {
  return dump(virsh, guest, '--inactive', '--security-info');
}

/**
 * Defines a guest and keeps the console passwords that it has on this host. Returns the error, if any. Never rejects.
 */
export async function defineHere(
  virsh: Virsh,
  guest: string,
  definition: string,
): Promise<string | undefined> {
  const own = await definitionWithPasswords(virsh, guest);
  if (own.kind === 'silent') return own.why;
  const text = own.kind === 'known' ? withPasswordsOf(own.definition, definition) : definition;
  const answer = await virsh(['define', '/dev/stdin'], text);
  return answer.kind === 'done' ? undefined : answer.message;
}

async function dump(virsh: Virsh, guest: string, ...options: readonly string[]): Promise<DefinitionHere> {
  const answer = await virsh(['dumpxml', ...options, '--domain', guest]);
  if (answer.kind === 'done') return { kind: 'known', definition: answer.stdout };
  if (answer.kind === 'refused' && isAbsent(answer)) return { kind: 'unknown' };
  return { kind: 'silent', why: answer.message };
}

/** Whether the guest is running on this host. The paused target of a migration is not. Never rejects. */
export async function runsHere(virsh: Virsh, guest: string): Promise<boolean> {
  const answer = await virsh(['domstate', '--domain', guest]);
  return answer.kind === 'done' && answer.state?.state === 'running';
}

/** The libvirt XML file that `xmlfile` or `path` selects; undefined when there is none. Never rejects. */
export async function definitionFile(
  { files }: Pick<GuestPorts, 'files'>,
  { name, attributes }: { readonly name: string; readonly attributes: Readonly<Record<string, string>> },
): Promise<{ readonly file: string; readonly xml: string } | undefined> {
  const { xmlfile, path } = guestSettings(attributes);
  const candidates =
    xmlfile === undefined
      ? path.flatMap((directory) => [`${directory}/${name}`, `${directory}/${name}.xml`])
      : [xmlfile];
  for (const file of candidates) {
    const data = await files.read(file).catch(() => undefined);
    if (data !== undefined) return { file, xml: new TextDecoder().decode(data) };
  }
  return undefined;
}
