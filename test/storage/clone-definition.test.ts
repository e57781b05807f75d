/** `picket guest restore --as NAME --definition FILE`. */
import { expect, test } from 'vitest';
import { diskElement, domainXml, guestRestore } from './copies.ts';
import { run } from './model/run.ts';
import { putFile } from './model/state.ts';
import { populatedWorld, succeed } from './worlds.ts';

test.each([
  ["<filesystem><binary path='/bin/fsd'/><source dir='@'/></filesystem>", '/srv/a', '/srv/a/', '/srv/b'],
  ["<hostdev type='pci'><source><address bus='@' slot='0'/></source></hostdev>", '0x03', '0x3', '0x04'],
  ["<serial type='file'><source path='@'/></serial>", '/log/a', '/log//a', '/log/b'],
  ["<serial type='tcp'><source mode='bind' host='::1' service='@'/></serial>", '4001', '4001', '4002'],
  ["<interface type='user'><portForward><range start='@'/></portForward></interface>", '81', '81', '82'],
  ["<graphics type='vnc' websocket='@'/>", '5701', '5701', '5702'],
])('a clone keeps %s only with a source that the backup lacks', async (device, saved, same, own) => {
  const world = await populatedWorld();
  const [{ files, definitions }] = world.hosts;
  const edited = [same, own].map((value) => device.replace('@', value)).join('');
  putFile(files, '/root/web.xml', domainXml('web', diskElement('vda', '/dev/sda') + edited));
  const clone = (allowHostAccess: boolean) =>
    guestRestore(
      { as: 'copy', definition: '/root/web.xml', allowHostAccess },
      { devices: device.replace('@', saved) },
    );
  if (own.startsWith('/')) expect((await run(world, clone(false))).message).toContain('--allow-host-access');
  await succeed(world, clone(true));
  expect(definitions.get('copy')).toContain(`'${own}'`);
  expect(definitions.get('copy')).not.toContain(`'${same}'`);
});
