/** Brings a guest's definition to libvirt before it starts: from the file that the configuration names. */
import { HostError, type Millis } from '#src/host/ports.ts';
import { type DomainDefinition, parseDomain } from '#src/libvirt/domain-xml.ts';
import { QUERY_MS } from '#src/libvirt/virsh.ts';
import type { Guest } from './guest.ts';
import { guestSettings } from './settings.ts';

export interface DefinitionFile {
  readonly file: string;
  readonly xml: string;
  readonly definition: DomainDefinition;
}

/** Longer than for a question: it is asked once, when the guest has its first start. */
const TRANSLATE_MS: Millis = 30_000;

type Translated = { readonly xml: string } | { readonly why: string };

/**
 * Undefined when the configuration names no file and its folders have none. A string says why a file can't be used.
 * `known`: libvirt has the guest already, so the hypervisor's own folder no longer counts unless it is named.
 */
export async function findDefinition(
  guest: Guest,
  known: boolean,
): Promise<DefinitionFile | undefined | string> {
  const { files } = guest.operation.ports;
  const { xmlfile, path } = guestSettings(guest.operation.resource.attributes);
  const { ownFiles } = guest.driver;
  const folders = path.length === 0 && !known && ownFiles !== undefined ? [ownFiles.folder] : path;
  const endings = ownFiles === undefined ? ['', '.xml'] : ['', '.xml', '.cfg'];
  const candidates =
    xmlfile === undefined
      ? folders.flatMap((folder) => endings.map((ending) => `${folder}/${guest.name}${ending}`))
      : [xmlfile];
  try {
    for (const file of candidates) {
      const data = await files.read(file);
      if (data === undefined) continue;
      const text = new TextDecoder().decode(data);
      if (ownFiles === undefined || /^\s*</.test(text)) return readDefinition(file, text, guest.name);
      const translated = await translate(guest, file, text, ownFiles.formats);
      return 'xml' in translated ? readDefinition(file, translated.xml, guest.name) : translated.why;
    }
  } catch (error) {
    if (error instanceof HostError) return error.message;
    throw error;
  }
  return xmlfile === undefined ? undefined : `there is no definition ${xmlfile}`;
}

function readDefinition(file: string, xml: string, name: string): DefinitionFile | string {
  const definition = parseDomain(xml);
  if (definition === undefined) return `${file} is no definition of a libvirt domain`;
  if (definition.name !== name) return `${file} defines "${definition.name}", not "${name}"`;
  return { file, xml, definition };
}

/**
 * Defines the guest in libvirt; a string says why libvirt does not know it afterwards. Also ends libvirt's own
 * autostart of the guest at boot: it would run here without Picket, perhaps for the second time.
 */
export async function defineGuest(guest: Guest, known: boolean): Promise<string | undefined> {
  const found = await findDefinition(guest, known);
  if (typeof found === 'string') return found;
  if (found === undefined && !known)
    return 'libvirt does not know the guest here, and neither xmlfile nor path leads to a definition';
  if (found !== undefined) {
    const answer = await guest.call(['define', '/dev/stdin'], QUERY_MS, found.xml);
    if (answer.kind !== 'done') return `${found.file} can not be defined: ${answer.words}`;
  }
  const answer = await guest.call(['autostart', '--disable', guest.name]);
  return answer.kind === 'silent' ? answer.words : undefined;
}

/**
 * Has libvirt translate a file of the hypervisor's own tools, such as xl, to a definition. `formats`: libvirt's names
 * for what the file may be, the likeliest first.
 */
async function translate(
  guest: Guest,
  file: string,
  text: string,
  formats: readonly string[],
): Promise<Translated> {
  // Xen's block-drbd makes it Primary, and does not ask whether the other host may have it.
  const replicated = /["']drbd:([^,"']+)/.exec(text)?.[1];
  if (replicated !== undefined)
    return {
      why: `${file} has the disk drbd:${replicated}. Write phy: and the device that "drbdadm sh-dev ${replicated}" prints, and in cluster.xml <drbd name="${replicated}" resource="${replicated}"/> before the guest`,
    };
  let why = '';
  for (const format of formats) {
    const answer = await guest.call(['domxml-from-native', format, '/dev/stdin'], TRANSLATE_MS, text);
    if (answer.kind === 'done') return { xml: await corrected(guest, text, answer.stdout) };
    if (answer.kind === 'silent') return { why: `${file} could not be translated: ${answer.words}` };
    why ||= answer.words;
  }
  return {
    why: `libvirt can't read ${file}: ${why}. Write a definition for it, and have it known on each node: virsh --connect ${guest.uri} define FILE`,
  };
}

/**
 * Corrects what libvirt makes up: a new uuid each time, by which the same guest would be another one on each host, and a file of
 * what is a block device.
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

/** The same uuid for the same name, on every host (version 8 of RFC 9562: by a rule of one's own). */
async function uuidOf(name: string): Promise<string> {
  const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', new TextEncoder().encode(name)));
  const hex = Array.from(digest, (byte) => byte.toString(16).padStart(2, '0')).join('');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(13, 16)}-a${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}
