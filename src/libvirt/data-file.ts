/** Finds the external data file of a qcow2 image, which older versions of libvirt omit from a domain's XML. */
import type { Commands, Millis } from '#src/base/ports.ts';
import { runScript } from './shell.ts';

const HEADER = 'od -An -v -tx1 -N4096 -- "$1"';
const MAGIC_AND_VERSION = '514649fb00000003';
const DATA_FILE_BIT = 4;
const DATA_FILE_EXTENSION = 0x44415441;

/** The image must be declared as qcow2, because a guest can write any header into a raw image. Never rejects. */
export async function dataFileOf(
  commands: Pick<Commands, 'run'>,
  image: string,
  timeout: Millis,
): Promise<string | undefined> {
  const dump = await runScript(commands, { script: HEADER, args: [image], timeout });
  const hex = dump instanceof Error ? '' : dump.replaceAll(/\s/g, '');
  const header = Buffer.from(hex, 'hex');
  if (!hex.startsWith(MAGIC_AND_VERSION) || header.length < 104) return undefined;
  if ((header.readUInt8(79) & DATA_FILE_BIT) === 0) return undefined;
  for (let at = header.readUInt32BE(100); at + 8 <= header.length; ) {
    const [type, length] = [header.readUInt32BE(at), header.readUInt32BE(at + 4)];
    if (type === 0 || at + 8 + length > header.length) break;
    // QEMU resolves a relative name from its working directory, which is the root directory under libvirt.
    if (type === DATA_FILE_EXTENSION)
      return header.toString('utf8', at + 8, at + 8 + length).replace(/^\/?/, '/');
    at += 8 + Math.ceil(length / 8) * 8;
  }
  return undefined;
}
