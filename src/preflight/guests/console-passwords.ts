/** Passwords of a guest's consoles (VNC, SPICE), which libvirt shows only when asked for secrets. Pure. */

const GRAPHICS = /<graphics type='(\w+)'[^>]*/g;

/** Kinds of consoles that have a password: `vnc`, `spice`. */
export function guardedConsoles(own: string): readonly string[] {
  return [...own.matchAll(GRAPHICS)].flatMap(([tag, type = '']) => (tag.includes(' passwd=') ? [type] : []));
}

/** `definition` with the passwords of `own`, where it has none itself. Both as libvirt writes them. */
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
