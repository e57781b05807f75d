/** Formats lists and counts consistently for all commands. */

/** `n1`, `n1 and n2`, `n1, n2 and n3`. */
export function listed(names: readonly string[]): string {
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

/** `a, b and 3 more`: at most `most` names. */
export function firstOf(names: readonly string[], most: number): string {
  const more = names.length > most ? ` and ${names.length - most} more` : '';
  return `${names.slice(0, most).join(', ')}${more}`;
}

/** `once`, `twice`, `3 times`. */
export function times(count: number): string {
  return count === 1 ? 'once' : count === 2 ? 'twice' : `${count} times`;
}

/** Whether a message already names the node or service, in which case a prefix with the name would be redundant. */
export function mentions(message: string, name: string): boolean {
  return message.split(/[\s,;()]+/).some((word) => word.replace(/[.:]$/, '') === name);
}

/** ` by root`, or nothing if the operator is unknown. */
export function by(who: string): string {
  return who === '' ? '' : ` by ${who}`;
}

const STATE_PHRASES: Readonly<Record<string, string>> = {
  failed: 'has failed',
  error: 'is in the error state',
  checking: 'is being checked',
};

/** The state of a service as a predicate, such as `is started` or `has failed`. */
export function inState(state: string): string {
  return STATE_PHRASES[state] ?? `is ${state}`;
}

/** Formats a size as `512 MiB`, `1.5 GiB` or `22 GiB`. */
export function memoryText(mib: number): string {
  return mib < 1024 ? `${mib} MiB` : `${Number((mib / 1024).toFixed(1))} GiB`;
}

/** `0.2.0 (commit fe60613f)`, or only the version number if the commit is unknown. */
export function buildText(version: string, commit = ''): string {
  return commit === '' ? version : `${version} (commit ${commit})`;
}

/** Formats a size in MiB or GiB. */
export function bytes(count: number): string {
  const [unit, name] = count < 1024 ** 3 ? [1024 ** 2, 'MiB'] : [1024 ** 3, 'GiB'];
  return `${Math.floor(count / unit)} ${name}`;
}
