/** Turns the IDs of a CIB into names that are valid in cluster.xml. */

/** Leaves room for a number, and for the `@NODE` of an instance. */
const LONGEST = 56;

/** Returns a function that gives each key a unique name, and always the same one. */
export function createNames<Key>(): (key: Key, preferred: string) => string {
  const names = new Map<Key, string>();
  const taken = new Set<string>();
  return (key, preferred) =>
    names.getOrInsertComputed(key, () => {
      const base = preferred.replaceAll(/[^\w.-]|^[.-]/g, '_').slice(0, LONGEST);
      let name = base;
      for (let count = 2; taken.has(name.toLowerCase()); count++) name = `${base}-${count}`;
      taken.add(name.toLowerCase());
      return name;
    });
}
