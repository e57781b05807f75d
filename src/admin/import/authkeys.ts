/** Reads Heartbeat's authkeys only to explain why it is replaced. Its keys are never imported or shown. */
import type { Remark } from './findings.ts';
import { readGroups, type SourceText } from './ha-cf-lines.ts';

/** Explains why Picket generates a new key instead of reusing Heartbeat's signing key. */
export function explainAuthkeys(source: SourceText): Remark {
  const groups = readGroups(source);
  const auth = groups.find(({ args }) => args[0] === 'auth');
  const used = groups.find(({ args }) => args[0] === auth?.args[1]);
  const method = used?.args[1]?.toLowerCase();
  const why =
    method === 'crc'
      ? 'crc does not use a key'
      : `the ${method === 'md5' || method === 'sha1' ? `${method} ` : ''}key is a signing passphrase, which is too weak for Picket's encryption`;
  return {
    file: source.file,
    line: used?.place.line,
    message: `this key is replaced with a new random key: ${why}`,
  };
}
