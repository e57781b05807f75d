/** The texts about a running guest whose image was deleted, which status and the refused commands share. */
import { type Advice, advise } from './advise.ts';
import { picket } from './picket.ts';

export function onlyCopyText({
  guest,
  node,
  path,
}: Readonly<Record<'guest' | 'node' | 'path', string>>): string {
  return `${path} was deleted or replaced while ${guest} runs on ${node}, so stopping or moving the guest would lose the only copy of that disk`;
}

/** A block copy also works if the backup is refused, as with an I/O thread before QEMU 8.2. */
export function rescueAdvice(guest: string, service: string): Advice {
  return advise`back it up now: picket guest backup ${guest} --to DIRECTORY. Then stop it with ${picket('disable', service, '--force')}, and restore it: picket guest restore DIRECTORY/${guest}. If the backup is refused, copy the disk on the guest's node instead: virsh blockcopy ${guest} DISK NEWFILE --transient-job --wait --finish. Then stop the guest in the same way, move NEWFILE to the disk's path, and run: picket enable ${service}`;
}
