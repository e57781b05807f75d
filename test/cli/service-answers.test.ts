/** The prompts, defaults and validation of `picket service add`. */
import { expect, test } from 'vitest';
import type { Offers } from '#src/admin/setup/offers.ts';
import type { ServiceParts } from '#src/admin/setup/service.ts';
import { gatherParts, readKind, type ServiceOptions } from '#src/apps/cli/setup/service-options.ts';
import type { Asker } from '#src/apps/cli/shared/ask.ts';
import { dialog } from './dialog.ts';

const OFFERS: Offers = {
  units: ['apache2', 'cron', 'nginx', 'postgresql', 'postgresql@15-main'],
  umbrellas: ['postgresql'],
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
    'a file system on a DRBD device',
    'filesystem',
    { drbd: 'r0', mount: '/data' },
    { drbd: 'r0', fileSystem: { device: '', mountpoint: '/data', type: undefined } },
  ],
])('from options: %s', async (_what, word, options, expected) => {
  expect(await gather(word, { ...options, yes: true })).toEqual({ ...NOTHING, ...expected });
});

test.each<[string, string, ServiceOptions, string]>([
  ['all missing options together', 'web', {}, 'Missing options: --unit UNIT (apache2, nginx), --yes'],
  ['a file system without a device', 'filesystem', { yes: true }, 'Missing options: --device DEVICE'],
  ['an invalid address', 'address', { address: '10.0.0' }, '--address: "10.0.0" is not an IP address'],
  [
    'a mount point without a device',
    'web',
    { unit: 'nginx', mount: '/srv' },
    '--mount requires --device or --drbd',
  ],
  [
    'an unknown kind',
    'webserver',
    {},
    'unknown kind of service "webserver". Choose from: address, filesystem, web, database, guest',
  ],
])('refused: %s', async (_what, word, options, message) => {
  await expect(gather(word, options)).rejects.toThrow(message);
});

test('the prompt for a database refuses the umbrella unit, and proposes the real one', async () => {
  const asker = dialog(
    ['systemd unit', 'postgresql'],
    ['systemd unit', ''],
    ['Shared device', ''],
    ['Floating IP address', ''],
  );
  expect(await gather('database', {}, asker)).toEqual({ ...NOTHING, unit: 'postgresql@15-main' });
});

test('prompts offer defaults and are repeated after an invalid answer', async () => {
  const asker = dialog(
    ['systemd unit', 'ngin'],
    ['systemd unit', 'nginx'],
    ['Shared device', 'sdb'],
    ['Shared device', 'UUID=0a-1'],
    ['mount point', ''],
    ['Floating IP address', '10.0.0.80'],
  );
  expect(await gather('web', {}, asker)).toEqual({
    drbd: undefined,
    unit: 'nginx',
    fileSystem: { device: 'UUID=0a-1', mountpoint: '/srv/shop', type: 'ext4' },
    address: '10.0.0.80',
  });
  expect(asker.left()).toEqual([]);
  expect(asker.output.join('\n')).toContain('ngin is not installed on this host');
});
