/** `picket enable|disable|stop|restart|move|relocate|migrate|repair|freeze|thaw`: commands for a single service. */

import type { ControlClient } from '#src/api/client.ts';
import type { CommandResult, ServiceCommand } from '#src/api/types/commands.ts';
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import { candidateIds, serviceId } from '#src/config/services/no-service.ts';
import { nodeAsNamed } from '../shared/given-node.ts';
import { withProgress } from '../shared/progress.ts';
import { CliError } from '../shared/run.ts';
import { type OutputOptions, print, printJson } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';

export interface ServiceOptions extends OutputOptions {
  readonly althoughUnclear?: boolean;
  readonly force?: boolean;
  readonly cancel?: boolean;
}

export async function moveCommand(
  client: ControlClient,
  name: string,
  node: string | undefined,
  options: OutputOptions,
): Promise<number> {
  return serviceCommand(client, moveOf(await client.status(), name, node), options);
}

/** Selects a migration for a guest and a relocation for any other service. It never stops a guest. Throws CliError. */
export function moveOf(
  { services, view }: StatusDocument,
  name: string,
  node: string | undefined,
): ServiceCommand {
  const ids = candidateIds(name);
  const [found] = ids.flatMap((id) => services.filter((service) => service.id === id));
  const service = found?.id ?? ids[0] ?? name;
  const verb = found?.hasGuest || service.startsWith('vm:') ? 'migrate' : 'relocate';
  if (node !== undefined) return { verb, service, node };
  if (verb === 'relocate' || found === undefined) return { verb, service };
  const [target, ...others] = (view?.members ?? []).filter((member) => member !== found.owner);
  if (target === undefined) throw new CliError(`cannot move ${service}: no other node is online`);
  // The only possible target is named, so that a refusal is about that node.
  return { verb, service, ...(others.length === 0 && { node: target }) };
}

/** Returns exit code 0 if the service is in the requested state, even if it already was, and 1 otherwise. */
export async function serviceCommand(
  client: ControlClient,
  command: ServiceCommand,
  { json, quiet, althoughUnclear, force, cancel }: ServiceOptions,
): Promise<number> {
  if (cancel === true && command.node !== undefined)
    throw new CliError(`--cancel does not take a node: picket migrate --cancel ${command.service}`, 2);
  const override = { ...(althoughUnclear === true && { althoughUnclear }), ...(force === true && { force }) };
  const place = command.node === undefined ? {} : { node: await nodeAsNamed(client, command.node) };
  const request = (service: string): Promise<CommandResult> =>
    cancel === true
      ? client.cancelMigration({ service, who: user() })
      : execute(
          client,
          { ...command, ...place, ...override, service, who: user() },
          json === true || quiet === true,
        );
  const { service: name, verb } = command;
  const id = serviceId(name);
  const result = await request(id);
  // A name without a prefix refers to a guest if no service has that name.
  const ofGuest = result.code === 'NOSERVICE' && id !== name ? await request(`vm:${name}`) : result;
  const isGuest = ofGuest !== result && ofGuest.code !== 'NOSERVICE';
  return report(isGuest ? ofGuest : result, isGuest ? `vm:${name}` : id, verb, json === true);
}

function execute(client: ControlClient, command: ServiceCommand, isSilent: boolean): Promise<CommandResult> {
  let hasMoved = false;
  const concerns = ({ service, name }: ClusterEvent): boolean => {
    // The command also waits for the rest of a keep_together group.
    if (command.verb === 'migrate' && name === 'service.migrating') return true;
    // Events after a migration are hidden, because the cleanup on the source would suggest that the guest has stopped.
    if (service !== command.service || hasMoved) return false;
    hasMoved = command.verb === 'migrate' && name === 'service.started';
    return true;
  };
  return withProgress(client, concerns, () => client.service(command), { isSilent });
}

/** Prints the result. Without `json`, a failure is thrown as a CliError. */
export function report(result: CommandResult, subject: string, verb: string, json: boolean): number {
  const good = isGood(result);
  if (json) return printJson(result, good);
  const line = resultLine(result, subject, verb);
  if (!good) throw new CliError(line);
  print(line);
  return 0;
}

/** Starting a service that is already running is treated as success. */
export function isGood({ code }: Pick<CommandResult, 'code'>): boolean {
  return code === 'SUCCESS' || code === 'RUN';
}

/** The result of a command, in one line that names its subject. */
export function resultLine(result: CommandResult, subject: string, verb: string): string {
  const { code, message } = result;
  const line = message === '' ? `${verb}: ${isGood(result) ? 'done' : 'failed'} (${code})` : message;
  return line.startsWith(subject) || code === 'NOSERVICE' ? line : `${subject}: ${line}`;
}
