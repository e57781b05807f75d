/** Reads the files and option values that both importers accept. */

import { CliError } from '#src/base/cli-error.ts';
import type { Files } from '#src/base/ports.ts';
import { decodeText } from '#src/base/xml/decode.ts';
import { ODD_BLANKS } from '#src/config/xml/odd-characters.ts';
import type { GivenAddress } from './addresses.ts';
import type { SourceText } from './ha-cf-lines.ts';

export const CONFIG_DIRECTORY = '/etc/picket';
const SIZE_LIMIT = 4 * 1024 * 1024;
/** Unusual spaces in text that was copied from a web page. */
const PASTED_BLANK = new RegExp(`[${ODD_BLANKS}]`, 'g');
const LINE_END = /\r\n|\n|\r/;

/** Throws CliError unless the path is a text file of at most `limit` bytes. */
export async function readSource(files: Files, path: string, limit: number): Promise<SourceText> {
  const stat = await files.stat(path);
  if (stat === undefined) throw new CliError(`${path} does not exist`);
  if (stat.kind !== 'file') throw new CliError(`${path} is not a regular file`);
  if (stat.size > limit)
    throw new CliError(`${path} is too large to import (${stat.size} bytes, limit ${limit})`);
  const data = await files.read(path);
  if (data === undefined) throw new CliError(`${path} does not exist`);
  const text = decodeText(data);
  if (text.includes('\0')) throw new CliError(`${path} is not a text file. Save it as UTF-8`);
  return { file: path, text };
}

/** Reads a file that consists of lines with `#` comments. Throws CliError. */
export async function readText(files: Files, path: string): Promise<SourceText> {
  const text = (await readSource(files, path, SIZE_LIMIT)).text.replace(PASTED_BLANK, ' ');
  const line = text.split(LINE_END).findIndex((content) => content.replace(/#.*/, '').includes('\uFFFD'));
  if (line !== -1)
    throw new CliError(
      `${path}:${line + 1}: this line is not valid UTF-8. Convert the file with: iconv -f WINDOWS-1252 -t UTF-8`,
    );
  return { file: path, text };
}

export function readAddress(text: string): GivenAddress {
  const found = /^([^=/]+)(?:\/([^=]+))?=(.+)$/.exec(text);
  if (found === null) throw new CliError(`--address must be NODE=IP or NODE/LINK=IP, not "${text}"`, 2);
  return { node: found[1] ?? '', link: found[2], ip: found[3] ?? '' };
}
