/** The image checks of `picket guest create`, with the real qemu-img. The new disk is a file. */
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import type { Survey } from '#src/admin/storage/designs/design.ts';
import { imageCopy } from '#src/admin/storage/guest-media.ts';
import { convertImage } from '#src/admin/storage/images/convert.ts';
import { firmwareOfDisk, firmwareOfImage } from '#src/admin/storage/images/firmware.ts';
import { createNode } from '#src/admin/storage/node.ts';
import { readGuests } from '#src/admin/storage/tools/libvirt.ts';
import type { Clock } from '#src/base/ports.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { createClock } from '#src/host/clock.ts';
import { openRemoteHost } from '#src/host/remote/client.ts';
import { must } from '#test/lab/run.ts';
import { realNode } from './real-node.ts';

const cwd = mkdtempSync(`${tmpdir()}/picket-images-`);
const image = `${cwd}/image`;
const survey = { local: realNode('n1'), guests: [], clock: createClock() } as Partial<Survey> as Survey;
const shell = (script: string) => must(['sh', '-ec', script], { cwd });
const plan = (imageCheck?: boolean) => imageCopy(survey, image, 20 * 2 ** 30, imageCheck);

async function expectCopyOf(original: string, imageCheck?: boolean): Promise<void> {
  await shell('truncate -s 20G target');
  for (const step of (await plan(imageCheck))(`${cwd}/target`)) await step.run(() => {});
  expect(await shell(`qemu-img compare -f raw -F raw ${original} target`)).toContain('identical');
}

beforeAll(async () => {
  writeFileSync(`${cwd}/noise`, createHash('shake256', { outputLength: 384 << 10 }).digest());
  // The data is compressible, and its two parts need separate allocation tables.
  await shell('base64 -w0 noise >disk; truncate -s 600M disk; base64 -w0 noise >>disk');
});
beforeEach(async () => void (await shell('rm -f image target')));
afterAll(() => rmSync(cwd, { recursive: true }));

test.for([
  'qcow2',
  'qcow2 -c',
  'qcow2 -c -o compression_type=zstd,extended_l2=on',
  'qcow',
  'qed',
  'vdi',
  'vpc',
  'vhdx',
  'vmdk',
  'vmdk -o subformat=streamOptimized',
  'parallels',
])('%s is copied, unless a truncation has removed data', async (format) => {
  await shell(`qemu-img convert -f raw -O ${format} disk image`);
  await expectCopyOf('disk');
  const { size } = statSync(image);
  for (const length of [size - 2000, size - 70_000, size >> 1, 66_000, 4096, 512, 24]) {
    truncateSync(image, length);
    // Some formats end with padding.
    if (length > size >> 1 && (await plan().catch(() => false))) await shell('qemu-img compare disk image');
    else await expect(plan(), `${length} bytes`).rejects.toThrow(/truncated.*copy it again|is a text file/);
  }
});

test('a large image with a snapshot is checked to its end', async () => {
  await shell(`qemu-img create -f qcow2 image 17G; qemu-io -c 'write 0 512' image
    qemu-img snapshot -c before image; qemu-io -c 'write 16G 512' image`);
  await plan();
  await shell('truncate -s -65300 image');
  await expect(plan()).rejects.toThrow('is truncated');
});

const partitioned = (label: string): string =>
  `truncate -s 8M image; echo '2048,8192' | sfdisk -q --label ${label} image`;

test.for([
  ['MBR', partitioned('dos'), 'partition table requires at least 5242880'],
  ['GPT', partitioned('gpt'), 'partition table requires at least 5242880'],
  ['GPT without its backup', `${partitioned('gpt')}; truncate -s 5M image`, 'partition table'],
  ['ext4', 'mkfs.ext4 -q image 8M', 'ext file system requires at least 8388608'],
] as const)('a raw image with %s is copied only if it is complete', async ([, create, cause]) => {
  await shell(create);
  await expectCopyOf('image');
  truncateSync(image, (5 << 20) - 512);
  await expect(plan()).rejects.toThrow(`is truncated: it has 5242368 bytes, but its ${cause}`);
});

test.for([
  ['only a boot sector', String.raw`head -c 510 noise >image; printf '\125\252' >>image`],
  ['another signature', 'truncate -s 1M image; mkswap image'],
  ['no data', 'truncate -s 8M image'],
] as const)('a raw image with %s is copied', async ([, create]) => {
  await shell(create);
  await expectCopyOf('image');
});

test.for([
  ['a tar archive', 'tar --format=ustar -cf image noise', 'Unpack it with tar -xf'],
  [
    'an OVA',
    'touch web.ovf; tar --format=ustar -cf image web.ovf noise',
    /virt-v2v -i ova \S+\/image -o local -os /,
  ],
  [
    'an OVF',
    `echo '<Envelope xmlns="http://schemas.dmtf.org/ovf/envelope/1"/>' | iconv -t UTF-16 >image`,
    /virt-v2v -i ova (?!\S+image )\S+ -o local/,
  ],
  [
    'a VMX',
    `printf '.encoding = "UTF-8"\\r\\nconfig.version = "8"' >image`,
    /virt-v2v -i vmx \S+\/image -o local/,
  ],
  ['an unknown archive', 'tar --format=v7 -cf image noise', 'is not a recognized image'],
  ['a compressed file', 'gzip <noise >image', 'Unpack it first with gunzip'],
  ['a web page', "echo '<html>302 Found</html>' >image", 'is a text file'],
  ['a text in UTF-16', "echo '<Envelope/>' | iconv -t UTF-16 >image", 'is a text file'],
  [
    'a download that lacks its beginning',
    'truncate -s 8M image; cat noise >>image',
    'is not a recognized image',
  ],
] as const)('%s is refused', async ([, create, message]) => {
  await shell(create);
  await expect(plan()).rejects.toThrow(message);
});

test('--no-image-check accepts unknown content, but no reference to another file', async () => {
  await shell('cp noise image');
  await expect(plan()).rejects.toThrow('specify --no-image-check');
  await expectCopyOf('noise', false);
  await shell('qemu-img create -f qcow2 -b noise -F raw image');
  await expect(plan(false)).rejects.toThrow('refers to another file');
});

const table = (label: string, ...partitions: readonly string[]): string =>
  `truncate -s 8M image; printf '%s\\n' ${partitions.map((one) => `'size=2048,${one}'`).join(' ')} | sfdisk -q --label ${label} image`;
const code = (text: string): string => `; printf '${text}' | dd of=image conv=notrunc`;

test.for([
  ['an EFI system partition', table('gpt', 'type=L', 'type=U'), 'uefi'],
  ['one in an MBR', table('dos', 'type=ef,bootable'), 'uefi'],
  ['one and the boot code of Windows', table('gpt', 'type=U') + code('Invalid partition table'), 'uefi'],
  ['one and an unused BIOS boot partition', table('gpt', 'type=U', 'type="BIOS boot"'), 'uefi'],
  ['one and a BIOS boot partition', table('gpt', 'type=U', 'type="BIOS boot"') + code('x'), 'bios'],
  ['one and the loader of FreeBSD', table('gpt', 'type=U', 'type="FreeBSD boot"') + code('x'), 'bios'],
  ['one and SYSLINUX', table('gpt', 'type=U', 'attrs=LegacyBIOSBootable') + code('x'), 'bios'],
  ['one and GRUB', table('gpt', 'type=U') + code('GRUB'), 'bios'],
  ['one in an MBR with boot code', table('dos', 'type=ef') + code('x'), 'bios'],
  ['other partitions', table('gpt', 'type=L'), 'bios'],
  ['no data', 'truncate -s 8M image', 'bios'],
] as const)('the firmware for a disk with %s is detected', async ([, create, firmware]) => {
  await shell(`${create}; qemu-img convert -c -O qcow2 image target`);
  expect(await firmwareOfImage(survey.local, `${cwd}/target`)).toBe(firmware);
  expect(await firmwareOfImage(survey.local, image)).toBe(firmware);
});

test('the firmware of an existing disk is read through any of its paths, and always as raw data', async () => {
  const device = (await shell(`${table('gpt', 'type=U')}; losetup --find --show image`)).trim();
  onTestFinished(async () => void (await shell(`losetup --detach ${device}`)));
  expect(await firmwareOfDisk(survey.local, [`${cwd}/missing`, device])).toBe('uefi');
  await shell(`qemu-img convert -O qcow2 image target; dd if=target of=${device} conv=fsync`);
  expect(await firmwareOfDisk(survey.local, [device])).toBe('bios');
});

test('a stopped guest uses the backing files that only its image names', async () => {
  await shell(
    'qemu-img create -f qcow2 -b noise -F raw target; qemu-img create -f qcow2 -b target -F qcow2 image',
  );
  const xmlfile = `${cwd}/clone.xml`;
  writeFileSync(
    xmlfile,
    `<domain><devices><disk><driver type="qcow2"/><source file="${image}"/></disk></devices></domain>`,
  );
  const resources = [{ type: 'vm', name: 'clone', attributes: { xmlfile }, children: [] }];
  const withoutLibvirt = { ...survey.local, runIfInstalled: async () => undefined };
  const [guest] = await readGuests(withoutLibvirt, { services: [{ resources }] } as never);
  expect(guest?.disks[0]?.paths).toContain(`${cwd}/noise`);
});

test('the progress of qemu-img is reported', async () => {
  const host = await openRemoteHost({
    file: 'bin/picket',
    args: ['storage-helper'],
    env: { PATH: process.env['PATH'] ?? '' },
  });
  onTestFinished(() => host.close());
  const node = createNode({ name: 'n2' } as NodeConfig, host);
  const [source, target] = [image, `${cwd}/target`];
  writeFileSync(source, Buffer.alloc(8 << 20, 'data'));
  writeFileSync(target, Buffer.alloc(8 << 20));
  let now = 0;
  const clock = { now: () => (now += 10_000) } as Clock;
  const lines: string[] = [];
  await convertImage(clock, node, { source, target, format: 'raw', size: 8 << 20 }, (line) =>
    lines.push(line),
  );
  expect(lines).toContainEqual(expect.stringMatching(/^50 % of 8 MiB, .* remaining$/));
  expect(readFileSync(target).equals(readFileSync(source))).toBe(true);
});
