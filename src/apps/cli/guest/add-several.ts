/** `picket guest add` for several guests. */
import type { ControlClient } from '#src/api/client.ts';
import type { GuestAddResult, SeveralGuestsResult } from '#src/api/types/guest-results.ts';
import { isConfirmed } from '#src/apps/cli/shared/confirm.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { parseFlag } from '#src/config/reading/attribute-values.ts';
import { unchanged } from '../shared/if-needed.ts';
import { CliError, canceled } from '../shared/run.ts';
import { print, printError, printJson } from '../shared/terminal.ts';
import { type GuestAddOptions, guestAddRequest, guestAttributes, showFindings, stillNeeded } from './add.ts';

/** Without names, adds every guest that is not managed yet. Returns exit code 0 if all of them were added. */
export async function addSeveralGuests(
  client: ControlClient,
  given: readonly string[],
  options: GuestAddOptions,
): Promise<number> {
  const { json = false, dryRun = false, yes = false } = options;
  refuseIndividualOptions(options);
  const names = await stillNeeded(client, given, options);
  if (given.length > 0 && names.length === 0)
    return unchanged('These guests are already in cluster.xml', options);
  const { drbd: _, ...request } = await guestAddRequest(client, options);
  if (!json) printError('Checking the guests on all nodes...');
  let outcome = await client.guests.addSeveral({ ...request, names, dryRun: dryRun || !yes });
  if (!json) show(outcome, parseFlag(request.attributes?.['autostart'] ?? '') !== false);
  const accepted = outcome.results.filter(({ result }) => result.ok).map(({ name }) => name);
  if (!dryRun && !yes && accepted.length > 0) {
    if (!(await isConfirmed(`Add ${accepted.join(', ')}?`))) throw canceled();
    const applied = await client.guests.addSeveral({
      ...request,
      names: accepted,
      dryRun: false,
      expect: outcome.digest,
    });
    if (!json) for (const { name, result } of applied.results) if (!result.ok) showRefusal(name, result);
    const refused = outcome.results.filter(({ result }) => !result.ok);
    outcome = {
      ...applied,
      skipped: outcome.skipped ?? [],
      ok: applied.ok && outcome.ok,
      results: [...applied.results, ...refused],
    };
  }
  const changed = !dryRun && outcome.results.some(({ result }) => result.ok);
  if (json) return printJson({ ...outcome, changed }, outcome.ok);
  for (const problem of outcome.problems) printError(oneLine(problem));
  const failed = outcome.results.filter(({ result }) => !result.ok).map(({ name }) => name);
  if (!outcome.ok)
    throw new CliError(
      failed.length === 0 ? outcome.message : `${outcome.message}. Not added: ${failed.join(', ')}`,
    );
  print(outcome.message);
  return 0;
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

function show({ results, hosts = [], skipped = [] }: SeveralGuestsResult, autostart: boolean): void {
  // A warning about a host is the same for every guest, so it is printed once.
  let areHostsShown = false;
  const off: string[] = [];
  for (const { name, result } of results) {
    const { ok, report, diff } = result;
    if (!ok || report === null) continue;
    const findings = report.findings.filter(({ node }) => node === undefined || !areHostsShown);
    showFindings({ report: { ...report, findings } });
    areHostsShown = true;
    for (const line of diff)
      if (line.startsWith('+') && !line.includes('config_version=')) print(`  ${oneLine(line)}`);
    if (report.on.every(({ state }) => state === 'off')) off.push(name);
  }
  showFindings({ report: null, hosts });
  for (const { name, result } of results) if (!result.ok) showRefusal(name, result);
  if (skipped.length > 0)
    print(oneLine(`These guests are shut off, so they are added only by name: ${skipped.join(', ')}`));
  if (autostart && off.length > 0)
    print(oneLine(`These guests are shut off, and start when they are added: ${off.join(', ')}`));
}

function showRefusal(name: string, { message, problems }: GuestAddResult): void {
  printError(oneLine(message.startsWith(`${name} `) ? message : `${name}: ${message}`));
  for (const problem of problems) printError(`  ${oneLine(problem)}`);
}
