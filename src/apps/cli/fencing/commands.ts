/** `picket fence` and `picket confirm-down`. Both can destroy data, so they ask for confirmation. */
import type { ControlClient } from '#src/api/client.ts';
import { confirm } from '#src/apps/cli/shared/confirm.ts';
import { report } from '../services/command.ts';
import { requireNode } from '../shared/given-node.ts';
import { withProgress } from '../shared/progress.ts';
import type { OutputOptions } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';
import { confirmDownWarning, fenceWarning } from './at-stake.ts';

export interface AskOptions extends OutputOptions {
  readonly yes?: boolean;
}

/** Returns exit code 0 if the node is confirmed off. */
export async function fenceCommand(
  client: ControlClient,
  wanted: string,
  action: 'off' | 'reboot',
  options: AskOptions,
): Promise<number> {
  const status = await client.status();
  const node = requireNode(status, wanted);
  await askForName(node, options, fenceWarning(status, node, action));
  const request = (): ReturnType<ControlClient['fence']> => client.fence({ node, action });
  const isSilent = options.json || options.quiet;
  const result = await withProgress(client, (event) => event.node === node, request, { isSilent });
  return report(result, node, 'fence', options.json === true);
}

/** Returns exit code 0 once the confirmation is recorded. The record names the real user, even under sudo. */
export async function confirmDownCommand(
  client: ControlClient,
  wanted: string,
  options: AskOptions & { readonly althoughPowerIsOn?: boolean },
): Promise<number> {
  const status = await client.status();
  const node = requireNode(status, wanted);
  await askForName(node, options, confirmDownWarning(status, node));
  const override = options.althoughPowerIsOn === true ? { althoughPowerIsOn: true } : {};
  const result = await client.confirmDown({ node, who: user(), ...override });
  return report(result, node, 'confirm-down', options.json === true);
}

/** Shows the warning and requires the operator to type the node name, unless --yes was given. */
export async function askForName(node: string, { yes }: AskOptions, warning: string): Promise<void> {
  if (yes === true) return;
  await confirm(warning, 'Type the node name to continue: ', (answer) => answer === node);
}
