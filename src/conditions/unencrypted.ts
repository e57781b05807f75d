/** The warning about an unencrypted migration, which the event, the plans and doctor share. */
import { firstOf } from './format.ts';

interface Facts {
  readonly services: readonly string[];
  readonly from: string;
  readonly to: string;
  readonly network: string;
  readonly remedy: string;
}

export function unencryptedText({ services, from, to, network, remedy }: Facts): string {
  return `Migrating ${firstOf(services, 3)} from ${from} to ${to} sends guest memory unencrypted over ${network}. ${remedy}`;
}
