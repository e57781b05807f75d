/** `picket guest add` for one guest. */

import type { ControlClient } from '#src/api/client.ts';
import type { GuestAddCommand } from '#src/api/types/guest-commands.ts';
import type { GuestAddResult } from '#src/api/types/guest-results.ts';
import { isConfirmed } from '#src/apps/cli/shared/confirm.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { guestsOf } from '#src/config/guests.ts';
import { differingSettings } from '#src/config/services/guest-settings.ts';
import { previewLines } from '../rolling/preview-text.ts';
import { requireSame, unchanged } from '../shared/if-needed.ts';
import { CliError, canceled } from '../shared/run.ts';
import type { ChangeOptions } from '../shared/subcommand.ts';
import { palette, print, printError, printJson } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';
import { findingLines } from './findings.ts';

export interface GuestAddOptions extends ChangeOptions {
  readonly all?: boolean;
  readonly domain?: string;
  readonly diskDrbd?: readonly string[];
  readonly alive?: string;
  readonly set?: readonly string[];
  readonly force?: boolean;
}

/** Returns exit code 0 if the guest is now managed. */
export async function guestAddCommand(
  client: ControlClient,
  name: string,
  options: GuestAddOptions,
): Promise<number> {
  const { json, dryRun = false, yes = false } = options;
  if ((await stillNeeded(client, [name], options)).length === 0)
    return unchanged(`${name} is already in cluster.xml`, options);
  const wanted = { name, ...(await guestAddRequest(client, options)) };
  const plan = await client.guests.add({ ...wanted, dryRun: true });
  // Failed checks are printed only once, below.
  if (json !== true && plan.ok) {
    showFindings(plan);
    if (plan.diff.length > 0) print(['cluster.xml:', ...plan.diff].map(oneLine).join('\n'));
  }
  const shouldApply = plan.ok && !dryRun && (yes || (await isConfirmed('Apply this change?')));
  const result = shouldApply
    ? await client.guests.add({ ...wanted, dryRun: false, expect: plan.digest })
    : plan;
  if (json === true) return printJson({ ...result, changed: shouldApply && result.ok }, result.ok);
  if (!result.ok) {
    for (const problem of result.problems) printError(oneLine(problem));
    throw new CliError(result.message);
  }
  if (!shouldApply && !dryRun) throw canceled();
  print(result.message);
  return 0;
}

/** With `--if-needed`, omits the guests that are already as requested. Throws if one has other settings. */
export async function stillNeeded(
  client: ControlClient,
  names: readonly string[],
  options: GuestAddOptions,
): Promise<readonly string[]> {
  if (options.ifNeeded !== true) return names;
  // Other uses of this module do not need the parser.
  const { currentConfig } = await import('../setup/change.ts');
  const { text, config } = await currentConfig(client);
  const wanted = { domain: options.domain, attributes: guestAttributes(options), drbd: options.diskDrbd };
  return names.filter((name) => {
    const guest = guestsOf(config).get(name);
    if (guest !== undefined) requireSame(`guest ${name}`, differingSettings(text, guest, wanted));
    return guest === undefined;
  });
}

export async function guestAddRequest(
  client: ControlClient,
  options: GuestAddOptions,
): Promise<Omit<GuestAddCommand, 'name' | 'dryRun'>> {
  const { domain, diskDrbd = [], force = false } = options;
  const { node } = await client.status();
  const who = `${user()} on ${node}`;
  return {
    drbd: diskDrbd,
    attributes: guestAttributes(options),
    force,
    who,
    ...(domain !== undefined && { domain }),
  };
}

export function guestAttributes({ set = [], alive }: GuestAddOptions): Record<string, string> {
  return { ...Object.fromEntries(set.map(pair)), ...(alive !== undefined && { alive }) };
}

function pair(text: string): readonly [string, string] {
  const at = text.indexOf('=');
  if (at < 1) throw new CliError(`--set requires NAME=VALUE, not ${text}`, 2);
  return [text.slice(0, at), text.slice(at + 1)];
}

export function showFindings({ report, hosts = [] }: Pick<GuestAddResult, 'report' | 'hosts'>): void {
  if (report !== null) {
    const running = report.on.find(({ state }) => state !== 'off');
    print(`${report.name} ${running === undefined ? 'is not running' : `is running on ${running.node}`}`);
    for (const line of findingLines(report, palette())) print(line);
  }
  // The report already names the nodes that did not respond.
  for (const line of previewLines({ hosts: hosts.filter(({ problems }) => problems) })) print(line);
}
