/** Finds a guest's libvirt and its definition file, and defines guests. */
import { guestSettings, hypervisorUri } from '#src/agents/vm/settings.ts';
import type { Files, Millis } from '#src/base/ports.ts';
import { hostUri } from '#src/libvirt/host-uri.ts';
import { definitionWithPasswords } from '#src/libvirt/read-guest.ts';
import { type Virsh, type VirshPorts, virshAt } from '#src/libvirt/virsh.ts';
import { withPasswordsOf } from './console-passwords.ts';

/** The timeout is short because a start waits for the result. The guest's agent has its own, longer timeout. */
const TIMEOUT: Millis = 5_000;

export type GuestPorts = VirshPorts & { readonly files: Pick<Files, 'read'> };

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
