/** Adds several guests with one inspection of the nodes, whose trial starts they share, and one change of cluster.xml. */
import type { GuestAddCommand, SeveralGuestsCommand } from '#src/api/types/guest-commands.ts';
import type { GuestAddResult, GuestsResult, SeveralGuestsResult } from '#src/api/types/guest-results.ts';
import { firstOf } from '#src/conditions/format.ts';
import { addGuests } from '#src/config/edit/add-guest.ts';
import { parseFlag } from '#src/config/reading/attribute-values.ts';
import { type AddingDeps, CHANGED, edit, errorsIn, hostChecks, planGuest } from './add.ts';

/** A guest that is refused does not affect the others, but an unknown name prevents any change. Never rejects. */
export async function addSeveralToCluster(
  deps: Omit<AddingDeps, 'inspect'>,
  { names: given, expect, ...options }: SeveralGuestsCommand,
  inspect: (shared: GuestAddCommand) => Promise<GuestsResult>,
): Promise<SeveralGuestsResult> {
  const { configText: before, configDigest: digest } = deps.state;
  const refuse = (message: string, problems: readonly string[] = []): SeveralGuestsResult => ({
    ok: false,
    message,
    problems,
    digest,
    results: [],
  });
  if (expect !== undefined && expect !== digest) return refuse(CHANGED);
  const shared = { ...options, name: '', drbd: [] };
  const { nodes, guests } = await inspect(shared);
  const silent = nodes.find(({ problem }) => problem !== '');
  if (given.length === 0 && silent !== undefined)
    return refuse(`cannot list the guests of ${silent.node}: ${silent.problem}. Specify the guests by name`);
  // A guest with its own definition file does not have to be defined in any libvirt yet.
  const unknown =
    options.attributes?.['path'] === undefined
      ? guests.filter(({ on, service }) => on.length === 0 && service === null)
      : [];
  if (unknown.length > 0)
    return refuse(
      `unknown guest ${unknown.map(({ name }) => name).join(', ')}; nothing was changed`,
      unknown.flatMap((report) => errorsIn(report, [])),
    );

  // A guest that is shut off may be a template, and starting it would damage the images that are based on its disk.
  const skipsOff = given.length === 0 && parseFlag(options.attributes?.['autostart'] ?? '') !== false;
  const skipped = guests.flatMap(({ name, on }) =>
    skipsOff && on.every(({ state }) => state === 'off') ? name : [],
  );
  const names = given.length > 0 ? given : guests.flatMap(({ name }) => (skipped.includes(name) ? [] : name));
  // The core limits the rate of a part's requests.
  const hasEditedFile = await deps.core.hasEditedFile();
  const results: { readonly name: string; readonly result: GuestAddResult }[] = [];
  for (const name of new Set(names)) {
    const report = guests.find((guest) => guest.name === name);
    // Without a report, the name is a service ID, and `force` must not add it unchecked.
    const command = { ...shared, name, force: report !== undefined && options.force === true };
    const { result } = await planGuest({ ...deps, inspect: async () => report }, command, hasEditedFile);
    results.push({ name, result });
  }
  const added = results.filter(({ result }) => result.ok).map(({ name }) => name);
  const subject = added.length === 1 ? '1 guest' : `${added.length} guests`;
  const found = { ok: added.length === results.length, problems: [], digest, results, skipped };
  if (results.length === 0) return { ...found, message: 'There are no guests to add' };
  if (added.length === 0) return { ...found, message: 'no guest can be added' };
  const edited = addGuests(
    before,
    added.map((name) => edit({ ...shared, name })),
  );
  if ('problem' in edited) return refuse(`cannot add the guests to cluster.xml: ${edited.problem}`);
  const { text } = edited;
  if (options.dryRun)
    return { ...found, message: `${subject} can be added`, hosts: await hostChecks(deps, text) };
  // The text would undo a change that was applied during the inspection.
  if (deps.state.configDigest !== digest) return refuse(CHANGED);
  const why = `${added.length === 1 ? 'guest' : 'guests'} ${firstOf(added, 3)} added`;
  const pushed = await deps.core.applyConfig({ text, who: options.who, why });
  if (!pushed.ok) return refuse(pushed.message, pushed.problems);
  return {
    ...found,
    message: `${subject} added; ${pushed.message}`,
    problems: pushed.problems,
    results: results.map(({ name, result }) => ({
      name,
      result: result.ok ? { ...result, message: `${name} was added` } : result,
    })),
  };
}
