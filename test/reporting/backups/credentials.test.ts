import { expect, test } from 'vitest';
import { publicTarget } from '#src/config/secrets/backup-credentials.ts';
import { publicError } from '#src/reporting/backups/tracker.ts';

test.each([
  ['/mnt/backup@night', '/mnt/backup@night'],
  ['restic:sftp:backup@nas:/srv/restic', 'restic:sftp:backup@nas:/srv/restic'],
  ['restic:rest:https://me:secret@nas:8000/vms', 'restic:rest:https://nas:8000/vms'],
  ['restic:rest:https://me:se/c r@et?@nas/vms', 'restic:rest:https://nas/vms'],
  ['restic:s3:https://token@s3.example/bucket?signature=secret', 'restic:s3:https://s3.example/bucket'],
  ['restic:rclone::s3,access_key_id=me,secret_access_key="a:b":bucket', 'restic:rclone::s3:bucket'],
])('the target %s is shown as %s', (target, shown) => {
  expect([publicTarget(target), publicTarget(shown)]).toEqual([shown, shown]);
});

test('an error keeps its meaning without the credentials, and fits on one line', () => {
  const target = 'rest:https://me:two words@nas/vms';
  const error = `Fatal: Head "https://me:two%20words@nas/vms/config": refused\nIs there a repository at ${target}?`;
  expect(publicError(error, target)).toBe(
    'Fatal: Head "https://nas/vms/config": refused Is there a repository at rest:https://nas/vms',
  );
  expect(publicError(`${'x '.repeat(140)}https://me:${'secret'.repeat(9)}@nas`, '')).not.toContain('secret');
});
