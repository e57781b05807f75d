/** Decodes a text file in any common encoding. No other module handles encodings. */

const UTF16 = { little: 'utf-16le', big: 'utf-16be' } as const;
/** The maximum length of `<?xml ...?>` that is examined. */
const LONGEST_DECLARATION = 200;
const DECLARED = /^(?:\xEF\xBB\xBF)?\s*<\?xml[^>]*\bencoding\s*=\s*["']([\w.:-]+)["']/;

/**
 * Detects the encoding from a byte order mark, from the byte pattern of UTF-16, or from `<?xml ...?>`. Anything else is
 * UTF-8. Invalid bytes become U+FFFD, and values that contain it are rejected later. A UTF-8 byte order mark is kept,
 * because it is part of the cluster.xml digest.
 */
export function decodeText(bytes: Uint8Array): string {
  const wide = utf16Of(bytes);
  if (wide !== undefined) return asUtf8(new TextDecoder(wide).decode(bytes));
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    const declared = declaredEncoding(bytes);
    if (declared !== undefined) return asUtf8(declared.decode(bytes));
    return new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
  }
}

function utf16Of([first, second, third, fourth]: Uint8Array): string | undefined {
  if (first === 0xff && second === 0xfe) return UTF16.little;
  if (first === 0xfe && second === 0xff) return UTF16.big;
  // UTF-16 without a mark is recognizable from the first two characters, which are ASCII in these files.
  if (first !== 0 && second === 0 && third !== 0 && fourth === 0) return UTF16.little;
  if (first === 0 && second !== 0 && third === 0 && fourth !== 0) return UTF16.big;
  return undefined;
}

/** Returns a decoder for the encoding in `<?xml ...?>`, or undefined if it is missing or unknown. */
function declaredEncoding(bytes: Uint8Array): InstanceType<typeof TextDecoder> | undefined {
  const head = Buffer.from(bytes.subarray(0, LONGEST_DECLARATION)).toString('latin1');
  const name = DECLARED.exec(head)?.[1];
  if (name === undefined || /^utf-?8$/i.test(name)) return undefined;
  try {
    return new TextDecoder(name);
  } catch {
    return undefined;
  }
}

/** Changes the declared encoding to UTF-8, in which the text is sent to other nodes and written to files. */
function asUtf8(text: string): string {
  const head = text.slice(0, LONGEST_DECLARATION);
  const updated = head.replace(/^(\s*<\?xml[^>]*\bencoding\s*=\s*["'])[\w.:-]+/, '$1UTF-8');
  return updated + text.slice(LONGEST_DECLARATION);
}
