/** `picket guest add` for several guests. Each guest is a separate change of cluster.xml, so one failure stops no other. */

import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { GuestAddCommand, GuestAddResult } from '#src/api/types/guest-commands.ts';
import { parseFlag } from '#src/config/attribute-values.ts';
import { oneLine } from '#src/config/safe-text.ts';
import { type GuestAddOptions, guestAddRequest, guestAttributes, showFindings } from './guest-add.ts';
import { isConfirmed } from './node-commands.ts';
import { whenInterrupted } from './progress.ts';
import { CliError, canceled } from './run.ts';
import { print, printError } from './terminal.ts';

type Results = Map<string, GuestAddResult>;

/** Without names, adds every guest that is not managed yet. Returns exit code 0 if all of them were added. */
export async function addSeveralGuests(
  client: ControlClient,
  given: readonly string[],
  options: GuestAddOptions,
): Promise<number> {
  const { json = false, dryRun = false, yes = false } = options;
  refuseIndividualOptions(options);
  const names = given.length > 0 ? [...new Set(given)] : await unmanagedGuests(client);
  const request = await guestAddRequest(client, options);
  const results: Results = new Map();
  const accepted = (): readonly string[] => names.filter((name) => results.get(name)?.ok === true);
  // The disks of a guest that was added a moment ago may not be recorded yet.
  const add = (name: string, isPlan: boolean): Promise<GuestAddResult> =>
    attempt(client, {
      ...request,
      name,
      dryRun: isPlan,
      alongside: accepted().filter((other) => other !== name),
    });

  for (const name of names) {
    const plan = await add(name, true);
    results.set(name, plan);
    if (!json) showPlan(name, plan);
  }
  const unknown = names.filter(
    (name) => results.get(name)?.ok === false && results.get(name)?.report?.on.length === 0,
  );
  if (unknown.length > 0) throw new CliError(`unknown guest ${unknown.join(', ')}; nothing was changed`);

  const planned = accepted();
  const off = planned.filter((name) => results.get(name)?.report?.on.every(({ state }) => state === 'off'));
  if (!json && off.length > 0 && parseFlag(request.attributes?.['autostart'] ?? '') !== false)
    print(oneLine(`These guests are shut off and will be started: ${off.join(', ')}`));
  if (planned.length > 0 && !dryRun) {
    if (!yes && !(await isConfirmed(`Add ${planned.join(', ')}?`))) throw canceled();
    await whenInterrupted('The remaining guests are skipped; see picket guest list', async () => {
      for (const name of planned) {
        const result = await add(name, false);
        results.set(name, result);
        if (json) continue;
        if (result.ok) print(oneLine(`${name}: ${result.message}`));
        else showRefusal(name, result);
      }
    });
  }
  return report(results, options);
}

function refuseIndividualOptions(options: GuestAddOptions): void {
  const { xmlfile, name, alive = '' } = guestAttributes(options);
  const [option] = [
    ...(options.diskDrbd === undefined ? [] : ['--disk-drbd']),
    ...(xmlfile === undefined ? [] : ['--set xmlfile']),
    ...(name === undefined ? [] : ['--set name']),
    ...(alive.includes(':') ? ['--alive with an address'] : []),
  ];
  if (option !== undefined)
    throw new CliError(`${option} applies to one guest. Add each guest separately`, 2);
}

async function unmanagedGuests(client: ControlClient): Promise<readonly string[]> {
  const { nodes, guests } = await client.guests.look([]);
  const silent = nodes.find(({ problem }) => problem !== '');
  if (silent !== undefined)
    throw new CliError(
      `cannot list the guests of ${silent.node}: ${silent.problem}. Specify the guests by name`,
    );
  return guests.filter(({ service }) => service === null).map(({ name }) => name);
}

async function attempt(client: ControlClient, command: GuestAddCommand): Promise<GuestAddResult> {
  try {
    return await client.guests.add(command);
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    return {
      ok: false,
      code: 'FAIL',
      message: error.message,
      problems: [],
      report: null,
      diff: [],
      digest: '',
    };
  }
}

function showPlan(name: string, plan: GuestAddResult): void {
  if (!plan.ok) {
    showRefusal(name, plan);
    return;
  }
  showFindings(plan);
  for (const line of plan.diff)
    if (line.startsWith('+') && !line.includes('config_version=')) print(`  ${oneLine(line)}`);
}

function showRefusal(name: string, { message, problems }: GuestAddResult): void {
  printError(oneLine(message.startsWith(`${name} `) ? message : `${name}: ${message}`));
  for (const problem of problems) printError(`  ${oneLine(problem)}`);
}

function report(results: Results, { json, dryRun }: GuestAddOptions): number {
  const all = [...results].map(([name, result]) => ({ name, ...result }));
  const failed = all.filter(({ ok }) => !ok).map(({ name }) => name);
  const summary = `${all.length - failed.length} of ${all.length} guests ${dryRun === true ? 'can be' : 'were'} added`;
  if (json === true) print(JSON.stringify({ ok: failed.length === 0, results: all }));
  else if (failed.length > 0) throw new CliError(`${summary}, but not ${failed.join(', ')}`);
  else print(all.length === 0 ? 'There are no unmanaged guests.' : summary);
  return failed.length === 0 ? 0 : 1;
}
