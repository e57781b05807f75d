/** The checks of an edited definition that need no libvirt. */
import { expect, test } from 'vitest';
import type { Virsh } from '#src/libvirt/virsh.ts';
import { checkDefinition, sweepCheckedCopy } from '#src/preflight/guests/definition-check.ts';
import { locate, openConsoles, revertedImages, textProblems } from '#src/reporting/guests/edit-rules.ts';

const UUID = '0a81f5b2-8403-7b23-c8d6-21ccc2f80d6f';
const STORED = `<domain type='kvm'>
  <name>web0</name>
  <uuid>${UUID}</uuid>
  <vcpu>1</vcpu>
  <os><type machine='pc-old'>hvm</type></os>
  <devices>
    <disk type='file'><source file='/overlay'/><target dev='vda'/></disk>
    <graphics type='vnc'/>
  </devices>
</domain>
`;
const USAGE = {
  by: 'n1',
  since: 0,
  consoles: ['vnc'],
  disks: [{ target: 'vda', source: '/overlay', backing: ['/base'], former: ['/moved'] }],
};

test.each([
  ['</vcpu>', '</cpu>', /^line 4: invalid XML: /],
  ['domain', 'network', /^line 1: the root element must be <domain>$/],
  ['web0', 'web1', /^line 2: <name> identifies the guest, and must remain web0$/],
  ['0a81', '1a81', /^line 3: <uuid> identifies the guest/],
  [`<uuid>${UUID}</uuid>`, '', /^line 1: <uuid> identifies the guest/],
  ["'vnc'", `'vnc' passwd="hunter2"`, /^line 8: console passwords are not stored(?!.*hunter2)/],
  ['<vcpu>', `<!--${'x'.repeat(256 * 1024)}--><vcpu>`, /larger than 256 KiB/],
])('a change of %s is refused', (from, to, message) => {
  expect(textProblems(STORED, STORED.replaceAll(from, to))).toEqual([expect.stringMatching(message)]);
});

test('the case of the UUID is irrelevant', () => {
  expect(textProblems(STORED, STORED.replace(UUID, UUID.toUpperCase()))).toEqual([]);
});

test('only an edit that switches to an earlier image is reported', () => {
  const using = (image: string): string => STORED.replace('/overlay', image);
  for (const image of ['/base', '/moved'])
    expect(revertedImages(STORED, using(image), USAGE)).toEqual([expect.stringContaining('disk vda')]);
  expect(revertedImages(STORED, using('/restored'), USAGE)).toEqual([]);
  expect(revertedImages(using('/base'), using('/base').replace('>1<', '>2<'), USAGE)).toEqual([]);
});

test('a console that would lose its password is reported', () => {
  const spice = STORED.replace('vnc', 'spice');
  expect(openConsoles(STORED, spice, USAGE)).toEqual([
    expect.stringContaining('spice console has no password'),
  ]);
  expect(openConsoles(STORED, spice, { ...USAGE, consoles: [] })).toEqual([]);
  expect(openConsoles(STORED, STORED, USAGE)).toEqual([]);
});

test.each([
  ["unknown graphics device type 'x'", 'line 8: '],
  ["machine type 'pc-old' is not supported", 'line 5: '],
  ['something else', 'changed lines 4, 8: '],
])('the error "%s" is located', (message, prefix) => {
  expect(locate(STORED, STORED.replace('>1<', '>2<').replace('vnc', 'x'), message)).toBe(prefix);
});

/** A libvirt that accepts everything, and returns the last definition. */
function echo(): { readonly virsh: Virsh; readonly calls: string[]; readonly inputs: string[] } {
  const [calls, inputs]: [string[], string[]] = [[], []];
  const virsh: Virsh = async (args, input) => {
    calls.push(args.join(' '));
    if (input !== undefined) inputs.push(input);
    return { kind: 'done', stdout: inputs.at(-1) ?? '' };
  };
  return { virsh, calls, inputs };
}

test('the check never defines the guest itself, and keeps its firmware state', async () => {
  const { virsh, calls, inputs } = echo();
  const tpm = "<tpm><backend type='emulator'><source type='dir' path='/tpm'/></backend></tpm>";
  const xml = STORED.replace('web0', () => 'a&amp;$&amp;b')
    .replace('</os>', '<nvram>/vars</nvram></os>')
    .replace('</devices>', `${tpm}</devices>`);
  expect(await checkDefinition(virsh, xml, true)).toEqual({ verdict: 'accepted', text: xml });
  expect(inputs.join()).not.toMatch(/amp|0a81/);
  expect(calls.at(-1)).toBe('undefine --keep-nvram --keep-tpm --domain picket-edit-check');
});

test('a copy that a crash has left behind is removed, but not a guest with its name', async () => {
  const { virsh, calls, inputs } = echo();
  await checkDefinition(virsh, STORED, false);
  calls.length = 0;
  for (const stored of [STORED.replace('web0', 'picket-edit-check'), inputs[0] ?? ''])
    await sweepCheckedCopy({ read: async () => Buffer.from(stored) }, virsh);
  expect(calls).toEqual(['undefine --domain picket-edit-check']);
});

test('a name that cannot be replaced never reaches libvirt', async () => {
  const { virsh, calls } = echo();
  const check = await checkDefinition(virsh, STORED.replace('web0', 'web0<!-- -->'), true);
  expect(check.verdict).toBe('rejected');
  expect(calls).toEqual([]);
});
