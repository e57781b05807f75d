/** Checks that the users and groups of systemd units exist on this host. */
import { advise } from '#src/conditions/advise.ts';
import type { AskPorts } from './ask-host.ts';
import { exitOf } from './ask-outcome.ts';
import type { RequirementOf, UnmetRequirement } from './requirements.ts';

const KINDS = {
  user: { noun: 'user', database: 'passwd' },
  'user-group': { noun: 'group', database: 'group' },
};
/** The exit code of getent if at least one name was not found. */
const NOT_FOUND = 2;

/** Runs getent once per database. */
export async function accountFindings(
  ports: AskPorts,
  accounts: readonly RequirementOf<'user' | 'user-group'>[],
): Promise<readonly UnmetRequirement[]> {
  const lookups = [...Map.groupBy(accounts, ({ kind }) => KINDS[kind])].map(
    async ([{ noun, database }, all]) => {
      const missing = await missingNames(ports, database, [...new Set(all.map(({ name }) => name))]);
      const fix = advise`create the ${noun} on this host, with the same ID as on the other nodes`;
      return all
        .filter(({ name }) => missing.includes(name))
        .map((wanted) => ({ wanted, message: `${noun} ${wanted.name} does not exist`, fix }));
    },
  );
  return (await Promise.all(lookups)).flat();
}

async function missingNames(
  ports: AskPorts,
  database: string,
  names: readonly string[],
): Promise<readonly string[]> {
  const outcome = await exitOf(ports, 'getent', [database, ...names]);
  if (outcome?.code !== NOT_FOUND) return [];
  const found = outcome.stdout.match(/^[^:\n]+/gm) ?? ([] as string[]);
  // A directory service may return an entry under another spelling, which makes the result inconclusive.
  return found.every((name) => names.includes(name)) ? names.filter((name) => !found.includes(name)) : [];
}
