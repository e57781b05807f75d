/** The commands of a group can be found from the top level. */
import { expect, test } from 'vitest';
import { createProgram } from '#src/apps/cli/program.ts';

async function errorOf(...args: string[]): Promise<string> {
  let text = '';
  const program = createProgram();
  program.configureOutput({ writeErr: (more) => (text += more) });
  await expect(program.parseAsync(args, { from: 'user' })).rejects.toMatchObject({
    code: 'commander.unknownCommand',
  });
  return text;
}

test.each(['backup', 'restore', 'console'])('the help mentions %s', (word) => {
  expect(createProgram().helpInformation()).toContain(word);
});

test.each([
  ['backup web0 --to /mnt', 'picket guest backup'],
  ['restore', 'picket config restore or picket guest restore'],
  ['console web0', 'picket guest console'],
  ['backups', 'picket guest list-backups or picket guest verify-backups'],
  ['statsu', 'status'],
])('picket %s suggests %s', async (line, suggestion) => {
  expect(await errorOf(...line.split(' '))).toContain(`(Did you mean ${suggestion}?)`);
});
