import { expect, test } from 'vitest';
import { usesOnlyDrbd } from '#src/cluster/disks/only-drbd.ts';
import type { ServiceConfig } from '#src/config/model.ts';

const resource = (type: string, attributes: Record<string, string> = {}) => ({
  type,
  attributes,
  children: [],
});
const DRBD = resource('drbd');
const guest = (disks: string) => resource('vm', { disks });
const mount = (disks: string) => resource('fs', { disks, mountpoint: '/images' });

test.each([
  ['a guest on DRBD', [DRBD, guest('/dev/drbd0')], true],
  ['an image in a file system on DRBD', [DRBD, mount('/dev/drbd0'), guest('/images/a')], true],
  ['an image next to that file system', [DRBD, mount('/dev/drbd0'), guest('/images2/a')], false],
  ['a file system on a LUN', [DRBD, mount('/dev/sdb'), guest('/images/a')], false],
  ['a guest with an additional LUN', [DRBD, guest('/dev/drbd0 /dev/sdb')], false],
  ['a network file system', [DRBD, resource('netfs', { mountpoint: '/images' })], false],
  ['a volume group', [DRBD, resource('lvm')], false],
  ['a service without DRBD', [resource('ip')], false],
  ['a guest without a definition', [DRBD, resource('vm')], undefined],
])('whether %s uses only DRBD', (_, resources, expected) => {
  const service = { depend: [], resources } as unknown as ServiceConfig;
  const verdict = usesOnlyDrbd(
    [service],
    ({ type, attributes }) => attributes['disks']?.split(' ') ?? (type === 'vm' ? undefined : []),
  );
  expect(verdict).toBe(expected);
});
