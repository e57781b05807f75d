/** `picket drbd use-data`: lets an operator choose which copy of a replicated disk to use. */
import type { ControlClient } from '#src/api/client.ts';
import { useDataWarning } from '../fencing/at-stake.ts';
import { type AskOptions, askForName } from '../fencing/commands.ts';
import { report } from '../services/command.ts';
import { requireNode } from '../shared/given-node.ts';
import { CliError } from '../shared/run.ts';
import { type CliCommand, withClient } from '../shared/subcommand.ts';
import { printError } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';

const UNCHECKED =
  'Continue only if you have verified that every node named above has no power. If one is still running, its services will run twice.';

export function declareDrbd(program: CliCommand): CliCommand {
  const drbd = program
    .command('drbd')
    .description('recover DRBD replicated disks, or change their link')
    .example('drbd use-data r0 node2');
  drbd
    .command('use-data [resource] [node]')
    .usage('[options] <resource> <node> | --all <node>')
    .description("use a node's copy of the data when its peer does not return")
    .option('--all', 'power off the missing peer, and use the copies of all disks that are waiting for it')
    .option(
      '--confirm-down',
      'with --all: confirm that the missing nodes are off, if a fence device or the witness does not respond',
    )
    .option('-y, --yes', 'do not ask for confirmation')
    .option('--json', 'print JSON')
    .example('drbd use-data --all node2', 'drbd use-data r0 node2')
    .handle((first, second, options, command) => {
      if (options.all === true && first !== undefined && second === undefined)
        return withClient(command, (client) => useAllData(client, first, options));
      if (options.all === true)
        return command.error('error: --all takes only a node: picket drbd use-data --all NODE');
      if (options.confirmDown === true) return command.error('error: --confirm-down requires --all');
      if (first === undefined || second === undefined)
        return command.error(
          `error: missing required argument '${first === undefined ? 'resource' : 'node'}'`,
        );
      return withClient(command, (client) => useData(client, first, second, options));
    });
  return drbd;
}

interface UseDataOptions extends AskOptions {
  readonly all?: boolean;
  readonly confirmDown?: boolean;
}

async function useAllData(client: ControlClient, wanted: string, options: UseDataOptions): Promise<number> {
  const node = requireNode(await client.status(), wanted);
  const confirmDown = options.confirmDown === true;
  const decision = { node, who: user(), confirmDown };
  const { code, message } = await client.drbd.useAllData({ ...decision, dryRun: true });
  if (code !== 'SUCCESS') throw new CliError(message);
  const check = confirmDown ? `\n${UNCHECKED}` : '';
  await askForName(node, options, `${useDataWarning(message)}${check}`);
  if (confirmDown && options.json !== true)
    printError('This can take a minute, because Picket waits for each fence device that does not respond.');
  return report(await client.drbd.useAllData(decision), '', 'use-data', options.json === true);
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
