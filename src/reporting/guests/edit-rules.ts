/** The checks of an edited definition that need no libvirt, and the search for the line that libvirt has rejected. */
import { descendants, find, parseTree, readTree, type XmlNode, XmlSyntaxError } from '#src/base/xml/tree.ts';
import { MAX_DEFINITION_SIZE } from '#src/cluster/guests/sync-context.ts';
import { outdatedDisks } from '#src/cluster/guests/sync-rules.ts';
import type { UsageRecord } from '#src/cluster/ledger/guest-records.ts';
import { diskImages } from '#src/libvirt/disk-images.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';

/** A guest with hundreds of devices has about 3,000. */
const MAX_ELEMENTS = 15_000;
const MAX_LINES = 8;

/** Returns one line for each reason why `edited` cannot replace `stored`. No message quotes a password. */
export function textProblems(stored: string, edited: string): readonly string[] {
  if (edited.length > MAX_DEFINITION_SIZE)
    return [`the definition is larger than ${MAX_DEFINITION_SIZE / 1024} KiB`];
  let root: XmlNode | undefined;
  try {
    let elements = 0;
    root = parseTree(edited, ({ line }) => {
      if (++elements <= MAX_ELEMENTS) return true;
      throw new XmlSyntaxError(
        `the definition has more than ${MAX_ELEMENTS} elements; remove unused metadata`,
        line,
      );
    });
  } catch (error) {
    if (!(error instanceof XmlSyntaxError)) throw error;
    return [`line ${error.line}: invalid XML: ${error.message.replace(/^\d+:\d+: /, '')}`];
  }
  if (root?.name !== 'domain') return [`line ${root?.line ?? 1}: the root element must be <domain>`];
  const before = parseDomain(stored);
  const identity = (['name', 'uuid'] as const).flatMap((element) => {
    const [{ text, line } = { text: '', line: root.line }] = find(root, element);
    const isSame = (element === 'uuid' ? text.toLowerCase() : text) === before?.[element];
    return isSame
      ? []
      : [`line ${line}: <${element}> identifies the guest, and must remain ${before?.[element]}`];
  });
  const passwords = descendants(root, 'graphics')
    .filter(({ attributes }) => attributes['passwd'] !== undefined)
    .slice(0, MAX_LINES)
    .map(
      ({ line }) =>
        `line ${line}: console passwords are not stored in the definition. Remove passwd, and the console keeps its password. To change it, use virsh edit on the node that runs the guest`,
    );
  return [...identity, ...passwords];
}

/** Describes each disk that the edit switches to an image which the guest no longer writes to. */
export function revertedImages(stored: string, edited: string, usage: UsageRecord | undefined): string[] {
  const used = usage?.disks ?? [];
  const before = diskImages(stored);
  const switched = diskImages(edited).filter(
    (disk) => !before.some(({ target, source }) => target === disk.target && source === disk.source),
  );
  const targets = outdatedDisks(switched, used);
  return used
    .filter(({ target }) => targets.includes(target))
    .map(
      ({ target, source }) =>
        `disk ${target} is switched back to an earlier image, which may lack the latest writes to ${source}`,
    );
}

/** Each type of console has its own password, so a console of a new type has none. */
export function openConsoles(stored: string, edited: string, usage: UsageRecord | undefined): string[] {
  const types = (xml: string): readonly string[] =>
    find(readTree(xml), 'devices', 'graphics').map(({ attributes }) => attributes['type'] ?? '');
  if ((usage?.consoles.length ?? 0) === 0) return [];
  return types(edited)
    .filter((type) => ['vnc', 'spice'].includes(type) && !types(stored).includes(type))
    .map((type) => `the new ${type} console has no password. Set one with virsh edit`);
}

/**
 * Returns a prefix with the probable location of an error, because libvirt reports none. These are the lines with a value
 * that the message quotes, preferably changed ones, or else all changed lines.
 */
export function locate(stored: string, edited: string, message: string): string {
  const known = new Set(stored.split('\n').map((line) => line.trim()));
  const values = [...message.matchAll(/'([^'\s]+)'/g)].map(([, value = '']) => value);
  const lines = edited.split('\n').map((text, index) => ({ text: text.trim(), number: index + 1 }));
  const changed = lines.filter(({ text }) => text !== '' && !known.has(text));
  const isQuoted = ({ text }: { readonly text: string }): boolean =>
    text.split(/['"<>]/).some((part) => values.includes(part));
  const quoted = [changed.filter(isQuoted), lines.filter(isQuoted)].find(({ length }) => length > 0);
  const found = (quoted ?? changed).map(({ number }) => number);
  if (found.length === 0 || found.length > MAX_LINES) return '';
  return `${quoted === undefined ? 'changed ' : ''}line${found.length > 1 ? 's' : ''} ${found.join(', ')}: `;
}
