/** `picket enable|disable|move`, which accept several services. */
import type { ControlClient } from '#src/api/client.ts';
import type { CommandResult, ServiceCommand } from '#src/api/types/commands.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { createClock } from '#src/host/clock.ts';
import {
  isGood,
  moveCommand,
  moveOf,
  resultLine,
  type ServiceOptions,
  serviceCommand,
} from '../services/command.ts';
import { reportMovePlan } from '../services/move-plans.ts';
import { whenInterrupted, withProgress } from '../shared/progress.ts';
import { CliError } from '../shared/run.ts';
import { print, printError, printJson } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';
import { inDependencyOrder } from './dependencies.ts';
import { isServiceAndNode, readNames } from './names.ts';
import { runSelection, type Selection } from './run.ts';

interface SelectionOptions extends ServiceOptions {
  readonly to?: string;
  readonly dryRun?: boolean;
}

const PROGRESS = ['service.starting', 'service.stopping', 'service.migrating'];

/** Returns exit code 0 if every service is in the requested state. */
export async function selectionCommand(
  client: ControlClient,
  verb: 'enable' | 'disable' | 'move',
  names: readonly string[],
  options: SelectionOptions,
): Promise<number> {
  const { to, althoughUnclear, force } = options;
  if (options.dryRun === true) {
    const { services, node } = readNames(await client.status(), names, to, true);
    const plan = await client.plans.move({ services, ...(node !== undefined && { node }) });
    return reportMovePlan(plan, options.json === true);
  }
  const takesNode = verb !== 'disable';
  const [name = '', second] = names;
  const single = (node: string | undefined): Promise<number> =>
    verb === 'move'
      ? moveCommand(client, name, node, options)
      : serviceCommand(client, { verb, service: name, ...(node !== undefined && { node }) }, options);
  if (second === undefined) return single(to);
  const status = await client.status();
  if (takesNode && to === undefined && names.length === 2 && isServiceAndNode(status, names))
    return single(second);

  const { services: ids, node } = readNames(status, names, to, takesNode);
  const commands = ids.map(
    (service): ServiceCommand => ({
      ...(verb === 'move' ? moveOf(status, service, node) : { verb, service }),
      ...(node !== undefined && { node }),
      ...(althoughUnclear === true && { althoughUnclear }),
      ...(force === true && { force }),
      who: user(),
    }),
  );
  // The parser is slow to load, and a command for one service does not need it.
  const { activeConfig } = await import('../shared/active-config.ts');
  const config = await activeConfig(client);
  if (config === undefined)
    throw new CliError(
      'cannot read the dependencies in the active cluster.xml. Specify one service at a time',
    );
  const queue = inDependencyOrder(commands, (command) => command, config.services);
  return runAndReport(client, { queue, services: config.services, status }, options);
}

async function runAndReport(
  client: ControlClient,
  selection: Selection,
  { json, quiet }: SelectionOptions,
): Promise<number> {
  const ids = selection.queue.map(({ service }) => service);
  const results: (CommandResult & { readonly service: string })[] = [];
  const run = (): Promise<void> =>
    runSelection(client, createClock(), selection, ({ service, verb }, result) => {
      results.push({ service, ...result });
      if (json !== true) (isGood(result) ? print : printError)(oneLine(resultLine(result, service, verb)));
    });
  const concerns = ({ name, service = '' }: ClusterEvent): boolean =>
    PROGRESS.includes(name) && ids.includes(service);
  await whenInterrupted('Operations in progress continue, and the rest are skipped; see picket status', () =>
    withProgress(client, concerns, run, { isSilent: json || quiet }),
  );
  results.sort((a, b) => ids.indexOf(a.service) - ids.indexOf(b.service));
  const failed = results.filter((result) => !isGood(result)).map(({ service }) => service);
  if (json === true) printJson({ ok: failed.length === 0, results });
  else if (failed.length > 0)
    throw new CliError(`the command failed for ${failed.length} of ${ids.length}: ${failed.join(', ')}`);
  return failed.length === 0 ? 0 : 1;
}
