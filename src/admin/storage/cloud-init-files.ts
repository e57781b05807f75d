/** Refuses the files that cloud-init would ignore, because the user could not log in to find out why. No error quotes a file. */
import { loadAll, YAML11_SCHEMA, YAMLException } from 'js-yaml';
import { plainText } from '#src/base/text-file.ts';
import { fail } from './node.ts';

export type SeedFile = 'user-data' | 'meta-data' | 'network-config';

/** The first lines of the user data that is not a YAML mapping. The second group is that of Cloudbase-Init, for Windows. */
const OTHER_FORMATS = [
  /^(?:#!|#include|#part-handler|#upstart-job|#cloud-boothook|#cloud-config-|#vyos-config|## template: ?jinja)/i,
  /^(?:#ps1|rem cmd|<powershell>|<script>|content-type:)/i,
];
const MIME_HEADER_BYTES = 4096;
const INDENTATION = ' '.repeat(80);
/** The characters that repeated attempts may parse in total, which takes about a second. */
const MOST_PARSED = 30_000_000;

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

/** Adapts the text to the differences between js-yaml and PyYAML, without moving any of it to another line. */
function loadLikeCloudInit(text: string): readonly unknown[] {
  // PyYAML accepts a lone hyphen in brackets and a comment directly after a quote, and refuses a tab before a value.
  const lines = text
    .replaceAll(/-(?=[,\]])/g, '_')
    .replaceAll(/([:-] +(?:"[^"\\\n]*"|'[^'\n]*'))#/g, '$1 #')
    .replaceAll(/:\t[\w\t /]/g, ': @')
    .split(/\r\n?|\n/);
  for (let parsed = 0; parsed < MOST_PARSED; parsed += text.length + INDENTATION.length) {
    try {
      return loadAll(lines.join('\n'), { json: true, schema: YAML11_SCHEMA });
    } catch (error) {
      // It also accepts any indentation within brackets and quotes.
      const line =
        error instanceof YAMLException && error.reason === 'deficient indentation'
          ? error.mark?.line
          : undefined;
      if (line === undefined || lines[line]?.startsWith(INDENTATION) !== false) throw error;
      lines[line] = INDENTATION + lines[line];
    }
  }
  return [];
}

function yamlProblem(text: string): { readonly index: number; readonly text: string } | undefined {
  try {
    const documents = loadLikeCloudInit(text).filter((one) => one !== null && one !== undefined);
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
