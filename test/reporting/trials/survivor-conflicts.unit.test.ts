/** Two guests that each start alone may still exclude each other on one host. */
import { expect, test } from 'vitest';
import { resourceConflicts } from '#src/reporting/trials/survivor-conflicts.ts';

function conflicts(defined: string, running = defined): readonly string[] {
  const live = `<domain id='3'><devices>${running}</devices></domain>`;
  const found = resourceConflicts(
    'g',
    `<domain><devices>${defined}</devices></domain>`,
    new Map(['g', 'h'].map((name) => [name, { live }])),
  );
  return found.map(({ text }) => text.replace(' is in use by guest h', ''));
}

const vnc = (address: string): string =>
  `<graphics type='vnc' port='5901' autoport='no'><listen type='address' address='${address}'/></graphics>`;
const serial = (mode: string): string =>
  `<serial type='tcp'><source mode='${mode}' host='0.0.0.0' service='5901'/></serial>`;

test.each([
  [vnc('127.0.0.1'), 'TCP port 5901'],
  ["<graphics type='spice' port='-1' tlsPort='5902' autoport='no'/>", 'TCP port 5902'],
  ["<graphics type='vnc'><listen type='socket' socket='/run/vnc'/></graphics>", 'socket /run/vnc'],
  [serial('bind'), 'TCP port 5901'],
  ["<channel type='unix'><source mode='bind' path='/run/agent'/></channel>", 'socket /run/agent'],
  ["<interface type='bridge'><source bridge='br0'/><target dev='tap7'/></interface>", 'tap device tap7'],
  ["<vsock><cid auto='no' address='5'/></vsock>", 'vsock CID 5'],
  [
    "<hostdev type='pci'><source><address bus='0x03' slot='0x00' function='0x1'/></source></hostdev>",
    'PCI device 0000:03:00.1',
  ],
  [
    "<hostdev type='usb'><source><vendor id='0x0529'/><product id='0x1'/></source></hostdev>",
    'USB device 0529:0001',
  ],
])('%s is exclusive', (device, name) => {
  expect(conflicts(device)).toEqual([name]);
});

test.each([
  "<graphics type='vnc' port='5900' autoport='yes'/>",
  serial('connect'),
  "<interface type='bridge'><source bridge='br0'/><target dev='vnet0'/></interface>",
  "<vsock><cid auto='yes' address='3'/></vsock>",
])('%s is not', (device) => {
  expect(conflicts(device)).toEqual([]);
});

test('a port conflicts across devices, unless the addresses differ', () => {
  expect(conflicts(vnc('10.0.0.1'), serial('bind'))).toEqual(['TCP port 5901']);
  expect(conflicts(vnc('10.0.0.1'), vnc('10.0.0.2'))).toEqual([]);
});
