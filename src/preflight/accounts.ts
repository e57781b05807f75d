/** Checks that the users and groups of systemd units exist on this host. */
import { type Advice, advise } from '#src/conditions/advise.ts';
import { type AskPorts, exitOf } from './ask-host.ts';

export type Account =
  | { readonly kind: 'user'; readonly name: string }
  | { readonly kind: 'user-group'; readonly name: string };

const KINDS = {
  user: { noun: 'user', database: 'passwd' },
  'user-group': { noun: 'group', database: 'group' },
};
/** The exit code of getent if at least one name was not found. */
const NOT_FOUND = 2;

export function isAccount(thing: { readonly kind: string }): thing is Account {
  return thing.kind in KINDS;
}

/** Runs getent once per database, and returns a function that reports an account's fault. Never rejects. */
export async function inspectAccounts(
  ports: AskPorts,
  accounts: readonly Account[],
): Promise<(account: Account) => { readonly cause: string; readonly fix: Advice } | undefined> {
  const lookups = [...Map.groupBy(accounts, ({ kind }) => kind)].map(async ([kind, all]) => {
    const names = [...new Set(all.map(({ name }) => name))];
    return [kind, await missingNames(ports, KINDS[kind].database, names)] as const;
  });
  const missing = new Map(await Promise.all(lookups));
  return ({ kind, name }) => {
    if (missing.get(kind)?.includes(name) !== true) return undefined;
    const { noun } = KINDS[kind];
    return {
      cause: `${noun} ${name} does not exist`,
      fix: advise`create the ${noun} on this host, with the same ID as on the other nodes`,
    };
  };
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
