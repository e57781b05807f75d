/** `picket drbd use-data`: an operator decides whose copy of a replicated disk counts. */
import type { Command } from 'commander';
import type { ControlClient } from '#src/api/client.ts';
import { useDataWarning } from './at-stake.ts';
import { requireNode } from './given-node.ts';
import { type AskOptions, askForName } from './node-commands.ts';
import { CliError } from './run.ts';
import { report } from './service-command.ts';
import type { End } from './subcommand.ts';
import { user } from './user.ts';

export function declareDrbd(program: Command, end: End): void {
  program
    .command('drbd')
    .description('replicated disks')
    .command('use-data <resource> <node>')
    .description("after a loss of power: the node's copy counts, though its peer does not come back")
    .option('-y, --yes', "don't ask")
    .option('--json', 'print the answer as one JSON object')
    .addHelpText('after', '\nExample:\n  picket drbd use-data r0 node2')
    .action((resource: string, node: string, _options: unknown, command: Command) =>
      end(command, (client) => useData(client, resource, node, command.opts())),
    );
}

async function useData(
  client: ControlClient,
  resource: string,
  wanted: string,
  options: AskOptions,
): Promise<number> {
  const node = requireNode(await client.status(), wanted);
  const decision = { resource, node, who: user() };
  const { code, message } = await client.drbd.useData({ ...decision, dryRun: true });
  if (code !== 'SUCCESS') throw new CliError(message);
  await askForName(node, options, useDataWarning(message));
  return report(await client.drbd.useData(decision), resource, 'use-data', options.json === true);
}
