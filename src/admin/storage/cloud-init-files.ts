/** Refuses the files that cloud-init would ignore, because the user could not log in to find out why. No error quotes a file. */
import { loadAll, YAMLException } from 'js-yaml';
import { plainText } from '#src/base/text-file.ts';
import { fail } from './node.ts';

export type SeedFile = 'user-data' | 'meta-data' | 'network-config';

/** The first lines of the user data that is not a YAML mapping. The second group is that of Cloudbase-Init, for Windows. */
const OTHER_FORMATS = [
  /^(?:#!|#include|#part-handler|#upstart-job|#cloud-boothook|#cloud-config-|#vyos-config|## template: ?jinja)/i,
  /^(?:#ps1|rem cmd|<powershell>|<script>|content-type:)/i,
];
const MIME_HEADER_BYTES = 4096;

/** Returns the content for the guest, which is in UTF-8 without a byte order mark. */
export function usableContent(name: SeedFile, path: string, data: Buffer): Uint8Array {
  const isCompressed = data[0] === 0x1f && data[1] === 0x8b;
  if (name === 'user-data' && isCompressed) return data;
  const text = plainText(data);
  const refuse = (index: number, problem: string): never =>
    fail(
      `${path}:${text.slice(0, index).split('\n').length}: ${problem}. If the guest does not use cloud-init, specify --no-image-check`,
    );
  if (text.includes('\uFFFD') && !data.includes('\uFFFD'))
    refuse(
      text.indexOf('\uFFFD'),
      'cloud-init cannot read this line, because it is not in UTF-8. Convert the file, for example with iconv -f latin1 -t utf-8',
    );
  const start = Math.max(0, text.search(/\S/));
  const content = text.slice(start);
  const isMime = /mime-version:/i.test(text.slice(0, MIME_HEADER_BYTES));
  const isYaml = name !== 'user-data' || !(isMime || OTHER_FORMATS.some((format) => format.test(content)));
  if (name === 'user-data' && isYaml && content.trim() !== '' && !/^#cloud-config/i.test(content))
    refuse(
      start,
      'cloud-init ignores user data without a header. Make the first line #cloud-config, without a space, or #!/bin/sh for a script',
    );
  const problem = isYaml ? yamlProblem(text) : undefined;
  if (problem !== undefined) refuse(problem.index, `cloud-init would ignore this file: ${problem.text}`);
  return Buffer.from(text);
}

function yamlProblem(text: string): { readonly index: number; readonly text: string } | undefined {
  // cloud-init's parser accepts a lone hyphen in brackets, and refuses a tab before a value. No position changes.
  const adapted = text.replaceAll(/-(?=[,\]])/g, '_').replaceAll(/:\t[\w\t /]/g, ': @');
  try {
    const documents = loadAll(adapted, null, { json: true }).filter(
      (one) => one !== null && one !== undefined,
    );
    if (documents.length > 1)
      return { index: text.lastIndexOf('\n---') + 1, text: 'it has several documents. Remove the line ---' };
    const [document = {}] = documents;
    if (typeof document === 'object' && !Array.isArray(document)) return undefined;
    return {
      index: text.search(/^[^#\s]/m),
      text: 'it must consist of lines such as "key: value", with a space after the colon',
    };
  } catch (error) {
    if (!(error instanceof YAMLException)) return { index: 0, text: 'it is nested too deeply' };
    const lines = text.split('\n');
    const number = Math.min(error.mark?.line ?? 0, lines.length - 1);
    // The reason can quote a value, which may be a password.
    const cause = lines[number]?.includes('\t')
      ? 'YAML does not allow a tab here. Use spaces'
      : `${error.reason.replace(/ ?["!:].*/s, '')}. Correct the indentation, or put the value in quotes`;
    return { index: lines.slice(0, number).join('\n').length + Math.sign(number), text: cause };
  }
}
