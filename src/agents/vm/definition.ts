/** Defines a guest in libvirt before it starts, from the configured file. */
import { HostError, type Millis, readText } from '#src/base/ports.ts';
import { type DomainDefinition, parseDomain } from '#src/libvirt/domain-xml.ts';
import { withRelaxedCpu } from '#src/libvirt/relaxed-cpu.ts';
import { DEFINE_MS } from '#src/libvirt/virsh.ts';
import { candidateFiles, drbdDiskProblem } from './definition-files.ts';
import type { Guest } from './guest.ts';
import { guestSettings } from './settings.ts';

export interface DefinitionFile {
  readonly file: string;
  readonly xml: string;
  readonly definition: DomainDefinition;
}

/** Longer than the query timeout, because the conversion happens only at the guest's first start. */
const TRANSLATE_MS: Millis = 30_000;

type Translated = { readonly xml: string } | { readonly why: string };

/**
 * Returns the definition file, undefined if there is none, or an error message. If libvirt already has the guest
 * (`known`), the hypervisor's own directory is searched only if it is configured explicitly.
 */
export async function findDefinition(
  guest: Guest,
  known: boolean,
): Promise<DefinitionFile | undefined | string> {
  const { files } = guest.operation.ports;
  const { attributes } = guest.operation.resource;
  const { xmlfile } = guestSettings(attributes);
  const { ownFiles } = guest.driver;
  try {
    for (const file of candidateFiles(guest.name, attributes, guest.driver, known)) {
      const text = await readText(files, file);
      if (text === undefined) continue;
      if (ownFiles === undefined || /^\s*</.test(text)) return readDefinition(file, text, guest.name);
      const translated = await translate(guest, file, text, ownFiles.formats);
      return 'xml' in translated ? readDefinition(file, translated.xml, guest.name) : translated.why;
    }
  } catch (error) {
    if (error instanceof HostError) return error.message;
    throw error;
  }
  return xmlfile === undefined ? undefined : `definition file ${xmlfile} does not exist`;
}

function readDefinition(file: string, xml: string, name: string): DefinitionFile | string {
  const definition = parseDomain(xml);
  if (definition === undefined) return `${file} is not a libvirt domain definition`;
  if (definition.name !== name) return `${file} defines "${definition.name}", not "${name}"`;
  return { file, xml, definition };
}

/**
 * Defines the guest in libvirt, and returns an error message on failure. Also disables autostart, which would start
 * the guest at boot without Picket, possibly as a second copy.
 */
export async function defineGuest(guest: Guest, known: boolean): Promise<string | undefined> {
  const found = await findDefinition(guest, known);
  if (typeof found === 'string') return found;
  if (found === undefined && !known)
    return 'the guest is not defined in libvirt on this node, and no definition was found through xmlfile or path';
  if (found !== undefined) {
    const answer = await guest.call(['define', '/dev/stdin'], DEFINE_MS, found.xml);
    if (answer.kind !== 'done') return `cannot define the guest from ${found.file}: ${answer.message}`;
  }
  const answer = await guest.call(['autostart', '--disable', guest.name]);
  return answer.kind === 'silent' ? answer.message : undefined;
}

/** Allows a guest that Picket has created to boot without some CPU features. Returns whether its definition has changed. */
export async function relaxCpu(guest: Guest, reason: string): Promise<boolean> {
  const defined = await guest.call(['dumpxml', '--inactive', '--security-info', guest.name]);
  if (defined.kind !== 'done') return false;
  const relaxed = withRelaxedCpu(defined.stdout);
  if (relaxed === defined.stdout) return false;
  guest.operation.log.warn({ reason }, 'starting the guest without the CPU features that this host lacks');
  return (await guest.call(['define', '/dev/stdin'], DEFINE_MS, relaxed)).kind === 'done';
}

/**
 * Converts a native configuration file, such as one for xl, to domain XML. `formats` lists libvirt's names for the
 * possible formats, the most likely first.
 */
async function translate(
  guest: Guest,
  file: string,
  text: string,
  formats: readonly string[],
): Promise<Translated> {
  const problem = drbdDiskProblem(file, text);
  if (problem !== undefined) return { why: problem };
  let why = '';
  for (const format of formats) {
    const answer = await guest.call(['domxml-from-native', format, '/dev/stdin'], TRANSLATE_MS, text);
    if (answer.kind === 'done') return { xml: await corrected(guest, text, answer.stdout) };
    if (answer.kind === 'silent') return { why: `cannot convert ${file}: ${answer.message}` };
    why ||= answer.message;
  }
  return {
    why: `libvirt cannot parse ${file}: ${why}. Write a domain XML file for the guest, and run virsh --connect ${guest.uri} define FILE on each node`,
  };
}

/**
 * Corrects two flaws in libvirt's conversion. It generates a new UUID each time, which would differ between hosts, and
 * it declares block devices as files.
 */
async function corrected(guest: Guest, text: string, xml: string): Promise<string> {
  const blocks = xml.replaceAll(
    /<disk type='file'([^>]*)>(\s*)<driver name='qemu' type='raw'\/>(\s*)<source file='(\/dev\/[^']+)'\/>/g,
    "<disk type='block'$1>$2<driver name='phy'/>$3<source dev='$4'/>",
  );
  if (/^\s*uuid\s*=/m.test(text)) return blocks;
  const known = await guest.call(['dumpxml', '--inactive', guest.name]);
  const uuid = (known.kind === 'done' && parseDomain(known.stdout)?.uuid) || (await uuidOf(guest.name));
  return blocks.replace(/<uuid>[^<]*<\/uuid>/, `<uuid>${uuid}</uuid>`);
}

/** Derives a UUID from the name, so that it is the same on every host (RFC 9562, version 8). */
async function uuidOf(name: string): Promise<string> {
  const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', new TextEncoder().encode(name)));
  const hex = Array.from(digest, (byte) => byte.toString(16).padStart(2, '0')).join('');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(13, 16)}-a${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}
