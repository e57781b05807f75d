/** Prepares cluster.xml for a backup. This is stricter than `picket config show`, because a backup leaves the hosts. */
import { isSecretName, MASK } from '#src/base/secrets/secret-parts.ts';
import { heldGuests } from '#src/config/edit/held-guests.ts';
import { createCleaner } from '#src/config/secrets/cleaner.ts';

const COMMENT = /(?:\n[ \t]*)?<!--.*?-->/gs;
const VALUE = /(=\s*)(["'])(.*?)\2/gs;
/** A command may call a webhook, whose path or user name acts as its password. */
const URL_PATH = /(https?:\/\/[^\s/?]+[/?])(?:(?!&quot;|&apos;)[^\s"'])+/gi;
const URL_USER = /(https?:\/\/)[^\s/:@]+(?=@)/gi;
/** mount.cifs accepts `user=NAME%PASSWORD`. */
const CIFS_PASSWORD = /(\buser(?:name)?=[^,%]*%)[^,]+/g;
/** The arguments of such a script may be the password itself. */
const SCRIPT_ARGUMENTS = /(\bpassw(?:or)?d_script\s*=\s*(["'])\s*[^\s"']+\s).*?\2/gs;

/** Comments are removed, because no rule finds every secret in free text. The exception is a guest during its rollback. */
export function savedConfig(clusterXml: string): string {
  const clean = createCleaner([], isSecretName);
  return clean
    .xml(clusterXml.replaceAll(COMMENT, (comment) => (heldGuests(comment).length > 0 ? comment : '')))
    .replaceAll(SCRIPT_ARGUMENTS, `$1${MASK}$2`)
    .replaceAll(VALUE, (_, equals: string, quote: string, value: string) => {
      const masked = [URL_PATH, URL_USER, CIFS_PASSWORD].reduce(
        (text, pattern) => text.replaceAll(pattern, `$1${MASK}`),
        clean.text(value),
      );
      return `${equals}${quote}${masked}${quote}`;
    });
}
