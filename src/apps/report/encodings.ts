/** The forms in which a secret may stand in a log besides its own: quoted for a shell, in a URL, in base64 or hex. Pure. */

/** A shorter part of base64 is in texts by chance. */
const SHORTEST = 8;

export function encodingsOf(secret: string): readonly string[] {
  const bytes = Buffer.from(secret);
  const hex = bytes.toString('hex');
  const forms = [...inUrls(secret), ...inShells(secret), ...inBase64(bytes), ...inMarkup(secret)];
  if (hex.length >= SHORTEST) forms.push(hex, hex.toUpperCase());
  return [...new Set(forms)].filter((form) => form !== secret);
}

function inUrls(secret: string): readonly string[] {
  // A secret may hold half a character where a program has cut it.
  const usual = encodeURIComponent(secret.toWellFormed());
  const strict = usual.replaceAll(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`);
  const forms = [usual, strict].flatMap((form) => [form, form.replaceAll('%20', '+')]);
  return forms.flatMap((form) => [form, form.replaceAll(/%../g, (code) => code.toLowerCase())]);
}

function inShells(secret: string): readonly string[] {
  return [secret.replaceAll(/[^\w@%+=:,./-]/g, String.raw`\$&`), secret.replaceAll("'", String.raw`'\''`)];
}

function inMarkup(secret: string): readonly string[] {
  const json = JSON.stringify(secret).slice(1, -1);
  const markup = secret.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
  return [
    // JSON within JSON.
    JSON.stringify(json).slice(1, -1),
    markup.replaceAll('"', '&#34;').replaceAll("'", '&#39;'),
    markup.replaceAll('"', '&quot;').replaceAll("'", '&#x27;'),
  ];
}

/** Base64 of a longer text that holds the secret, as `user:password`: what it looks like depends on where that begins. */
function inBase64(bytes: Uint8Array): readonly string[] {
  const forms = [0, 1, 2].flatMap((before) => {
    const whole = Buffer.concat([Buffer.alloc(before), bytes]);
    const text = whole.toString('base64').replaceAll('=', '');
    const from = Math.ceil((before * 8) / 6);
    // The last character may hold bits of what follows.
    return [text.slice(from, Math.floor((whole.length * 8) / 6)), text.slice(from)];
  });
  return forms
    .filter((form) => form.length >= SHORTEST)
    .flatMap((form) => [form, form.replaceAll('+', '-').replaceAll('/', '_')]);
}
