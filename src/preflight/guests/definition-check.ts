/**
 * Has the local libvirt validate and complete a definition, without changing the guest. libvirt has no dry run, so the
 * text is defined under another name and UUID, read back, and undefined. That copy never starts.
 */
import type { Files } from '#src/base/ports.ts';
import { escaped } from '#src/base/xml/attributes.ts';
import { readTree } from '#src/base/xml/tree.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import type { Answer, Virsh } from '#src/libvirt/virsh.ts';
import type { Provided } from '../provided.ts';
import type { HostPorts } from './disk-check.ts';
import { standbyFit } from './fit-check.ts';

export interface DefinitionCheck {
  /** `rejected` is libvirt's verdict on the definition, and `unknown` means that there is no verdict. */
  readonly verdict: 'accepted' | 'rejected' | 'unknown';
  /** If accepted, the definition with the addresses and defaults that libvirt has added. Otherwise the reason. */
  readonly text: string;
  /** If accepted, the result of `newObstacles`. */
  readonly obstacles?: readonly string[] | undefined;
}

/** The name and the UUID are fixed, so that the next check removes a copy that a crash has left behind. */
const COPY = { name: 'picket-edit-check', uuid: '7d1c0c5e-90b4-4f0e-8a55-3e6b1f2ed17c' };

/** Calls must not overlap. With `withSchema`, unknown elements are errors instead of being dropped. Never rejects. */
export async function checkDefinition(
  virsh: Virsh,
  definition: string,
  withSchema: boolean,
): Promise<DefinitionCheck> {
  const { name = '', uuid = '' } = parseDomain(definition) ?? {};
  const copy = definition
    .replace(/<name>[^<]*<\/name>/g, (tag) =>
      readTree(tag)?.text === name ? `<name>${COPY.name}</name>` : tag,
    )
    // libvirt requires the UUID in the SMBIOS data to be that of the domain.
    .replace(/(<uuid>\s*|<entry name=.uuid.>\s*)([\da-f-]+)/gi, (all, tag: string, found: string) =>
      found.toLowerCase() === uuid ? `${tag}${COPY.uuid}` : all,
    );
  const renamed = parseDomain(copy);
  // Otherwise the guest itself would be overwritten.
  if (renamed?.name !== COPY.name || renamed.uuid !== COPY.uuid)
    return { verdict: 'rejected', text: '<name> and <uuid> must contain only plain text' };
  const restored = (text: string, as: string): string =>
    text.replaceAll(COPY.name, () => as).replaceAll(COPY.uuid, uuid);
  const failed = (answer: Exclude<Answer, { kind: 'done' }>, text = answer.message): DefinitionCheck => ({
    verdict: answer.kind === 'refused' ? 'rejected' : 'unknown',
    text: restored(text, name),
  });

  // The schema is checked last, because the messages of libvirt's parser are more precise.
  const defined = await virsh(['define', '/dev/stdin'], copy);
  if (defined.kind === 'refused') return failed(defined);
  try {
    // A call that has timed out may still take effect.
    if (defined.kind === 'silent') return failed(defined);
    const valid = withSchema ? await virsh(['define', '--validate', '/dev/stdin'], copy) : defined;
    if (valid.kind === 'silent') return failed(valid);
    if (valid.kind === 'refused') return failed(valid, schemaError(valid.stderr));
    const dumped = await virsh(['dumpxml', '--inactive', '--domain', COPY.name]);
    if (dumped.kind !== 'done') return { verdict: 'unknown', text: dumped.message };
    return { verdict: 'accepted', text: restored(dumped.stdout, escaped(name)) };
  } finally {
    await undefine(virsh, copy);
  }
}

/**
 * Returns what prevents a start on this host only with the edited definition. libvirt accepts a mistyped disk, bridge or
 * memory size, and detects it only at the start. Never rejects.
 */
export async function newObstacles(
  ports: HostPorts,
  virsh: Virsh,
  provided: Provided,
  { stored, edited }: { readonly stored: string; readonly edited: string },
): Promise<readonly string[]> {
  const obstaclesOf = async (definition: string): Promise<readonly string[]> => {
    const { findings = [] } = (await standbyFit(ports, virsh, definition, provided)) ?? {};
    return findings.flatMap(({ severity, stops, text }) =>
      severity === 'error' && stops === 'start' ? text : [],
    );
  };
  const found = await obstaclesOf(edited);
  const known = found.length === 0 ? [] : await obstaclesOf(stored);
  return found.filter((text) => !known.includes(text));
}

/** Removes a copy that a crash has left behind, because it names the guest's real disks. Never rejects. */
export async function sweepCheckedCopy(files: Pick<Files, 'read'>, virsh: Virsh): Promise<void> {
  const stored = await files.read(`/etc/libvirt/qemu/${COPY.name}.xml`).catch(() => undefined);
  const copy = Buffer.from(stored ?? []).toString();
  if (parseDomain(copy)?.uuid === COPY.uuid) await undefine(virsh, copy);
}

function undefine(virsh: Virsh, copy: string): Promise<Answer> {
  return virsh(['undefine', ...keptState(copy), '--domain', COPY.name]);
}

/** The copy can name the guest's own UEFI variables and TPM state, which libvirt must not delete with it. */
function keptState(definition: string): readonly string[] {
  const { tpm = 'host' } = parseDomain(definition) ?? {};
  // `--keep-tpm` is newer than some supported versions of libvirt, but older than a configurable path.
  const hasOwnPath = tpm !== 'host' && !tpm.endsWith(COPY.uuid);
  return [...(definition.includes('<nvram') ? ['--keep-nvram'] : []), ...(hasOwnPath ? ['--keep-tpm'] : [])];
}

/** The details follow the line that names the schema file. */
function schemaError(stderr: string): string {
  const details = stderr
    .replace(/^[\s\S]*\.rng/, '')
    .trim()
    .split(/\s*\n\s*/);
  return `it does not match libvirt's schema (${details.join('; ')}). Check for a misspelled element or attribute, or use --skip-validate`;
}
