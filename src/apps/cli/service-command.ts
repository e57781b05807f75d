/** `picket enable|disable|stop|restart|relocate|migrate|convalesce|freeze|thaw`: one command for one service. */

import type { ControlClient } from '#src/api/client.ts';
import type { CommandResult, ServiceCommand } from '#src/api/types/commands.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { nodeAsNamed } from './given-node.ts';
import { withProgress } from './progress.ts';
import { CliError } from './run.ts';
import { print } from './terminal.ts';
import { user } from './user.ts';

export interface OrderOptions {
  readonly json?: boolean;
  readonly quiet?: boolean;
}

/** Exit code 0 when the service is as wanted now (also: it ran already), else 1. */
export async function serviceCommand(
  client: ControlClient,
  command: ServiceCommand,
  { json, quiet, althoughUnclear }: OrderOptions & { readonly althoughUnclear?: boolean },
): Promise<number> {
  const word = althoughUnclear === true ? { althoughUnclear } : {};
  const place = command.node === undefined ? {} : { node: await nodeAsNamed(client, command.node) };
  const give = (service: string): Promise<CommandResult> =>
    order(client, { ...command, ...place, ...word, service, who: user() }, json === true || quiet === true);
  const { service: name, verb } = command;
  const id = name.includes(':') ? name : `service:${name}`;
  const result = await give(id);
  // A name alone means a guest where no service has it.
  const ofGuest = result.code === 'NOSERVICE' && id !== name ? await give(`vm:${name}`) : result;
  const isGuest = ofGuest !== result && ofGuest.code !== 'NOSERVICE';
  return report(isGuest ? ofGuest : result, isGuest ? `vm:${name}` : id, verb, json === true);
}

function order(client: ControlClient, command: ServiceCommand, isSilent: boolean): Promise<CommandResult> {
  let hasMoved = false;
  const concerns = ({ service, name }: ClusterEvent): boolean => {
    // What the guest has left behind is cleaned up after that, and reads as if it were stopped.
    if (service !== command.service || hasMoved) return false;
    hasMoved = command.verb === 'migrate' && name === 'service.started';
    return true;
  };
  const send = (): Promise<CommandResult> => client.service(command);
  return isSilent ? send() : withProgress(client, concerns, send);
}

/** Prints the result; throws CliError for a failure that is to be told as text. */
export function report(result: CommandResult, subject: string, verb: string, json: boolean): number {
  const good = isGood(result);
  if (json) {
    print(JSON.stringify(result));
    return good ? 0 : 1;
  }
  const line = resultLine(result, subject, verb);
  if (!good) throw new CliError(line);
  print(line);
  return 0;
}

/** Whether the subject is as it was wanted: what runs already needs no start. */
export function isGood({ code }: Pick<CommandResult, 'code'>): boolean {
  return code === 'SUCCESS' || code === 'RUN';
}

/** What came of a command, in one line that names its subject. */
export function resultLine(result: CommandResult, subject: string, verb: string): string {
  const { code, message } = result;
  const said = message === '' ? `${verb}: ${isGood(result) ? 'done' : 'failed'} (${code})` : message;
  return said.startsWith(subject) || code === 'NOSERVICE' ? said : `${subject}: ${said}`;
}
