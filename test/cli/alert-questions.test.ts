/** What `picket notify add` and `picket init` ask about alerts. */
import { expect, test } from 'vitest';
import { gatherTarget, type TargetOptions } from '#src/apps/cli/notify/gather-target.ts';
import { gatherAlertMail } from '#src/apps/cli/setup/gather.ts';
import type { Asker } from '#src/apps/cli/shared/ask.ts';
import { dialog } from './dialog.ts';

function gather([kind, ...destinations]: readonly string[], options: TargetOptions = {}, asker?: Asker) {
  return gatherTarget({ kind, destinations }, options, new Set(['ntfy']), {
    asker,
    readSecret: async (path) => path,
  });
}

test('notify add prompts for the kind, the URL and the token', async () => {
  const asker = dialog(
    ['Kind', 'sms'],
    ['Kind', 'ntfy'],
    ['URL', 'https://h.example/x '],
    ['Access token', ''],
  );
  expect(await gather([], {}, asker)).toEqual({ name: 'ntfy2', url: 'https://h.example/x', format: 'ntfy' });
});

test.each<[readonly string[], TargetOptions, string]>([
  [[], {}, 'the kind must be one of: mail, slack'],
  [['slack', 'https://h.example/x'], {}, 'a URL is a secret'],
  [['slack'], { urlFile: 'https://h.example/x' }, 'a URL is a secret'],
  [['slack'], {}, 'Missing option: --url-file FILE'],
  [['ntfy'], { urlFile: '-', tokenFile: '-' }, 'only one of'],
  [['mail'], {}, 'picket notify add mail ADDRESS'],
  [['mail', 'a b@'], {}, '"b@" is not an email address'],
  [['program', '/bin/page', 'me'], {}, 'a program cannot have arguments'],
])('notify add %j %j is refused', async (args, options, message) => {
  await expect(gather(args, options)).rejects.toThrow(message);
});

test('init asks for an address, except in unattended use', async () => {
  expect(await gatherAlertMail({}, dialog(['Email', 'a@'], ['Email', 'a@b, root']))).toBe('a@b root');
  expect(await gatherAlertMail({}, dialog(['Email', '']))).toBeUndefined();
  expect(await gatherAlertMail({}, undefined)).toBeUndefined();
  expect(await gatherAlertMail({ alertMail: ['a@b', 'root'] }, dialog())).toBe('a@b root');
  await expect(gatherAlertMail({ alertMail: ['|x'] }, undefined)).rejects.toThrow(
    '--alert-mail: "|x" is not',
  );
});
