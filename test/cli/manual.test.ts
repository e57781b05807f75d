/** docs/commands.md is generated from the command declarations. */
import { expect, it } from 'vitest';
import { commandFacts } from '../../tools/manual/commands.ts';
import { referencePage } from '../../tools/manual/reference.ts';

it('docs/commands.md has the commands and options of the program (vitest run test/cli/manual.test.ts -u)', async () => {
  await expect(referencePage(commandFacts())).toMatchFileSnapshot('../../docs/commands.md');
});
