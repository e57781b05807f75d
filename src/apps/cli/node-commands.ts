/** `picket fence` and `picket confirm-down`: the two commands that can destroy something, so they ask first. */
import { createInterface } from 'node:readline';
import type { ControlClient } from '#src/api/client.ts';
import { confirmDownWarning, fenceWarning } from './at-stake.ts';
import { requireNode } from './given-node.ts';
import { withProgress } from './progress.ts';
import { CliError } from './run.ts';
import { type OrderOptions, report } from './service-command.ts';
import { printError } from './terminal.ts';
import { user } from './user.ts';

export interface AskOptions extends OrderOptions {
  readonly yes?: boolean;
}

/** Exit code 0 when the node is confirmed off. */
export async function fenceCommand(
  client: ControlClient,
  wanted: string,
  action: 'off' | 'reboot',
  options: AskOptions,
): Promise<number> {
  const status = await client.status();
  const node = requireNode(status, wanted);
  await askForName(node, options, fenceWarning(status, node, action));
  const order = (): ReturnType<ControlClient['fence']> => client.fence({ node, action });
  const silent = options.json === true || options.quiet === true;
  const result = silent ? await order() : await withProgress(client, (event) => event.node === node, order);
  return report(result, node, 'fence', options.json === true);
}

/** Exit code 0 when the confirmation is recorded. The record names the user, also behind sudo. */
export async function confirmDownCommand(
  client: ControlClient,
  wanted: string,
  options: AskOptions & { readonly althoughPowerIsOn?: boolean },
): Promise<number> {
  const status = await client.status();
  const node = requireNode(status, wanted);
  await askForName(node, options, confirmDownWarning(status, node));
  const word = options.althoughPowerIsOn === true ? { althoughPowerIsOn: true } : {};
  const result = await client.confirmDown({ node, who: user(), ...word });
  return report(result, node, 'confirm-down', options.json === true);
}

/** Shows the warning, and goes on only when somebody types the node's name, or has said so in advance. */
export async function askForName(node: string, { yes }: AskOptions, warning: string): Promise<void> {
  if (yes === true) return;
  if (!process.stdin.isTTY) {
    printError(warning);
    throw new CliError('there is no terminal to ask at; --yes goes on without asking', 2);
  }
  printError(warning);
  const answer = await question(`Type the node's name to go on: `);
  if (answer.trim() !== node) throw new CliError('nothing was done');
}

export function question(text: string): Promise<string> {
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  return new Promise((resolve) => {
    terminal.on('close', () => resolve(''));
    terminal.question(text, (answer) => {
      resolve(answer);
      terminal.close();
    });
  });
}
