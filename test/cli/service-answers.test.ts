/** What `picket service add` asks, proposes and refuses. */
import { expect, test } from 'vitest';
import type { Asker } from '#src/apps/cli/setup/ask.ts';
import { gatherParts, readKind, type ServiceOptions } from '#src/apps/cli/setup/service-options.ts';
import type { Offers } from '#src/apps/setup/offers.ts';
import type { ServiceParts } from '#src/apps/setup/service.ts';
import { dialog } from './dialog.ts';

const OFFERS: Offers = {
  units: ['apache2', 'cron', 'nginx', 'postgresql@15-main'],
  volumes: [{ device: 'UUID=0a-1', type: 'ext4', size: '1T' }],
  drbd: [],
};

async function gather(word: string, options: ServiceOptions, asker?: Asker): Promise<ServiceParts> {
  const kind = await readKind(word, asker);
  if (kind === 'guest') throw new Error('it is a guest');
  return gatherParts(kind, 'shop', options, OFFERS, asker);
}

const NOTHING = { drbd: undefined, fileSystem: undefined, address: undefined, unit: undefined };

test.each<[string, string, ServiceOptions, Partial<ServiceParts>]>([
  ['an address', 'address', { address: '10.0.0.80/24' }, { address: '10.0.0.80/24' }],
  ['the only database of the host', 'database', {}, { unit: 'postgresql@15-main' }],
  [
    'all together',
    'web',
    { unit: 'nginx.service', address: 'fd00:0::80', device: '/dev/sdb1', fstype: 'xfs' },
    {
      unit: 'nginx',
      address: 'fd00::80',
      fileSystem: { device: '/dev/sdb1', mountpoint: '/srv/shop', type: 'xfs' },
    },
  ],
  [
    'a file system whose device DRBD knows',
    'filesystem',
    { drbd: 'r0', mount: '/data' },
    { drbd: 'r0', fileSystem: { device: '', mountpoint: '/data', type: undefined } },
  ],
])('from options: %s', async (_what, word, options, expected) => {
  expect(await gather(word, { ...options, yes: true })).toEqual({ ...NOTHING, ...expected });
});

test.each<[string, string, ServiceOptions, string]>([
  ['what is missing, all at once', 'web', {}, 'missing: --unit UNIT (apache2, nginx), --yes'],
  ['a file system without a device', 'filesystem', { yes: true }, 'missing: --device DEVICE'],
  ['an address that none is', 'address', { address: '10.0.0' }, '--address: "10.0.0" is no IP address'],
  [
    'a mount of nothing',
    'web',
    { unit: 'nginx', mount: '/srv' },
    '--mount needs the --device or the --drbd resource',
  ],
  [
    'a kind that there is not',
    'webserver',
    {},
    '"webserver" is no kind of service: address, filesystem, web, database, guest',
  ],
])('refused: %s', async (_what, word, options, words) => {
  await expect(gather(word, options)).rejects.toThrow(words);
});

test('a person gets proposals, and is asked again after a slip', async () => {
  const asker = dialog(
    ['Unit of systemd', 'ngin'],
    ['Unit of systemd', 'nginx'],
    ['Device that all nodes see', 'sdb'],
    ['Device that all nodes see', 'UUID=0a-1'],
    ['mounted at', ''],
    ['Address for clients', '10.0.0.80'],
  );
  expect(await gather('web', {}, asker)).toEqual({
    drbd: undefined,
    unit: 'nginx',
    fileSystem: { device: 'UUID=0a-1', mountpoint: '/srv/shop', type: 'ext4' },
    address: '10.0.0.80',
  });
  expect(asker.left()).toEqual([]);
  expect(asker.said.join('\n')).toContain('this host has no ngin');
});
