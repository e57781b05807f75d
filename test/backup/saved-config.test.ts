/** The copy of cluster.xml in a backup. */
import { globSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { savedConfig } from '#src/admin/backup/capture/saved-config.ts';
import { good } from '#src/admin/setup/cluster-files.ts';
import { readTree } from '#src/base/xml/tree.ts';
import { heldComment, heldGuests } from '#src/config/edit/held-guests.ts';

test.each([
  '<fencedevice name="a" passwd="S3CRET"/>',
  "<fencedevice name='a' community = 'S3CRET'/>",
  '<webhook url="https://example.com/services/S3CRET"/>',
  '<webhook url="https://S3CRET@example.com"/>',
  '<!-- the BMC login is\n admin / S3CRET -->',
  '<check command="curl &quot;https://example.com/S3CRET?a=1&amp;b=S3CRET&quot;"/>',
  '<check command="curl -H &quot;Authorization: Bearer S3CRET&quot; example.com"/>',
  `<check command="curl -H 'X-Api-Key: S3CRET' example.com"/>`,
  '<netfs options="user=a,password=S3CRET"/>',
  '<netfs options="ro,user=a%S3CRET"/>',
  '<fencedevice passwd_script="echo S3CRET" name="a"/>',
])('%s loses its secret, and stays well-formed', (element) => {
  const saved = savedConfig(`<cluster>${element}<rm/></cluster>`);
  expect(saved).not.toContain('S3CRET');
  expect(readTree(saved)?.children.at(-1)?.name).toBe('rm');
});

test.each(globSync('examples/*/cluster.xml'))('%s keeps its services and domains', (path) => {
  const text = readFileSync(path, 'utf8');
  const [saved, original] = [savedConfig(text), text]
    .map(good)
    .map(({ domains, services }) => [
      domains.map(({ name }) => name),
      services.map(({ id, depend }) => [id, depend]),
    ]);
  expect(saved).toEqual(original);
});

test('a guest in a rollback does not appear to be removed', () => {
  const held = heldComment('<vm name="web"/>', { service: 'vm:web', pid: 1, args: ['/backup'] });
  expect(heldGuests(savedConfig(`<rm>${held}</rm>`))).toMatchObject([{ name: 'web' }]);
});
