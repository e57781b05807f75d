/** `picket drbd use-data`: lets an operator choose which copy of a replicated disk to use. */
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
    .description('recover DRBD replicated disks, or change their link')
    .addHelpText('after', '\nExample:\n  picket drbd use-data r0 node2')
    .command('use-data <resource> <node>')
    .description("use a node's copy of the data when its peer does not return after a power failure")
    .option('-y, --yes', 'do not ask for confirmation')
    .option('--json', 'print JSON')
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
