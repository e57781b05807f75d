/** A long cluster.xml is parsed in a worker thread, with the same result as in the daemon's main thread. */
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { complete, parse } from '#src/apps/daemon/config-reader.ts';
import { readForHost } from '#src/apps/daemon/host-check.ts';
import { questionsFor } from '#src/apps/daemon/host-text.ts';
import { readConfig } from '#src/apps/daemon/read-config.ts';

function file(services: number, more = ''): string {
  const list = Array.from({ length: services }, (_, index) => `<service name="s${index}" autostart="0"/>`);
  return `<cluster name="one" config_version="1">${more}
<clusternodes><clusternode name="n1" nodeid="1"><address ip="127.1.2.3"/></clusternode></clusternodes>
<fence_daemon allow_none="1"/><rm>${list.join('\n')}</rm></cluster>`;
}

test.each([10, 3_000])('parses a file with %i services', async (services) => {
  const text = file(services);
  const read = await parse(text, 'cluster.xml');
  expect(read.configuration?.config.services).toHaveLength(services);
  expect(read).toEqual(readConfig({ text, name: 'cluster.xml' }));
});

test.each([10, 3_000])('restores masked values in a file with %i services', async (services) => {
  const device = (passwd: string): string =>
    `<fencedevices><fencedevice name="d" agent="fence_ipmilan" passwd="${passwd}"/></fencedevices>`;
  const active = file(services, device('from before'));
  const read = await complete(file(services, device('***')), 'cluster.xml', active, false);
  expect(read.masked).toBe(true);
  expect(read.configuration?.text).toBe(active);
});

test.each([10, 3_000])('lists the host requirements of %i services', async (services) => {
  const more = `<fencedevices><fencedevice name="d" agent="fence_x" passwd="from before"/></fencedevices>`;
  const text = file(services, more)
    .replace('<address', '<fence><method name="m"><device name="d"/></method></fence>$&')
    .replace(/ autostart="0"\/>/g, '><process name="p" command="/opt/run"/></service>')
    .replace(/(name="s(\d+)"><process name=")p/g, '$1p$2');
  const asked = await readForHost({ text, name: 'cluster.xml', node: 'n1' });
  expect(asked).toMatchObject({ node: 'n1', uses: [{}], secrets: ['from before'] });
  expect('wanted' in asked && asked.wanted).toHaveLength(services);
  expect(asked).toEqual(questionsFor({ text, name: 'cluster.xml', node: 'n1' }));
});

test('a short file that is slow to check has the same result', async () => {
  const text = file(900).replace(/"s(\d+)" autostart="0"/g, '"s$1" depend="service:xy$1"');
  expect(text.length).toBeLessThan(64 * 1024);
  const pending = parse(text, 'cluster.xml');
  const isImmediate = await Promise.race([pending.then(() => true), setImmediate(false)]);
  expect(isImmediate).toBe(false);
  expect(await pending).toEqual(readConfig({ text, name: 'cluster.xml' }));
});
