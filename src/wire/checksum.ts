/** SHA-256 in hex, for verifying file integrity. */
import { hash } from 'node:crypto';
import { checkpoint } from '#src/base/checkpoint.ts';

export function checksum(text: string): string {
  checkpoint(text.length);
  const sum = hash('sha256', text);
  checkpoint(text.length);
  return sum;
}
