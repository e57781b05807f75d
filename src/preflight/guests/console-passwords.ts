/** Handles a guest's console passwords (VNC, SPICE), which libvirt shows only with `--security-info`. */

const GRAPHICS = /<graphics type='(\w+)'[^>]*/g;

/** Returns the console types that have a password, such as `vnc` or `spice`. */
export function guardedConsoles(own: string): readonly string[] {
  return [...own.matchAll(GRAPHICS)].flatMap(([tag, type = '']) => (tag.includes(' passwd=') ? [type] : []));
}

/** Adds the passwords from `own` to consoles in `definition` that have none. Both must be in libvirt's formatting. */
export function withPasswordsOf(own: string, definition: string): string {
  const passwords = new Map(
    [...own.matchAll(GRAPHICS)].map(([tag, type]) => [
      type,
      (tag.match(/ passwd\w*='[^']*'/g) ?? []).join(''),
    ]),
  );
  return definition.replace(GRAPHICS, (tag: string, type: string) =>
    tag.includes(' passwd=') ? tag : tag.replace(/\/?$/, (end) => `${passwords.get(type) ?? ''}${end}`),
  );
}
