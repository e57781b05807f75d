/** Recognizes the exports of VMware. virt-v2v converts all of their disks, and installs the drivers for KVM. */
import { dirname } from 'node:path';
import { decodeText } from '#src/base/xml/decode.ts';
import { fail } from '../node.ts';
import type { ImageFile } from './image-file.ts';
import { hasMagic } from './raw-layout.ts';

type Head = Pick<ImageFile, 'path' | 'head'>;

export function requireNotVmware(file: Head): void {
  const found = exportOf(file);
  if (found === undefined) return;
  const input = /^[\w./+-]+$/.test(found.input) ? found.input : `'${found.input.replaceAll("'", "'\\''")}'`;
  const lines = [
    `${file.path} is ${found.kind}. Convert the guest with virt-v2v, and import the definition that it writes:`,
    `  virt-v2v -i ${found.mode} ${input} -o local -os /var/tmp`,
    '  picket guest import /var/tmp/NAME.xml',
    found.mode === 'vmx'
      ? 'Shut down the guest in VMware first.'
      : 'If the export is not from VMware, use its disk image with picket guest create --image instead. To unpack an OVA, run tar -xf.',
  ];
  fail(lines.join('\n'));
}

function exportOf({ path, head }: Head): { kind: string; mode: 'ova' | 'vmx'; input: string } | undefined {
  // The descriptor should be the first member of an OVA, but some programs put it elsewhere.
  if (hasMagic(head, 257, 'ustar'))
    return /\.ova$/i.test(path) || /^[^\0]*\.ovf\0/i.test(head.toString('latin1', 0, 100))
      ? { kind: 'an OVA export', mode: 'ova', input: path }
      : undefined;
  const text = decodeText(head.subarray(0, 16_384));
  if (text.includes('\0')) return undefined;
  if (/<(?:\w+:)?Envelope\s[^>]*\/ovf\b/.test(text))
    return { kind: 'the descriptor of an OVF export', mode: 'ova', input: dirname(path) };
  return /^[\uFEFF \t]*(?:config|virtualHW)\.version *=/im.test(text)
    ? { kind: 'a VMware configuration', mode: 'vmx', input: path }
    : undefined;
}
