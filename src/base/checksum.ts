/** SHA-256 in hex, for verifying file integrity. */
import { hash } from 'node:crypto';

export function checksum(text: string | Uint8Array): string {
  return hash('sha256', text);
}
