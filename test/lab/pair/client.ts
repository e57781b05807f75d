/** Runs the client of a guest (client-main.ts), and evaluates what it has seen. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';

export interface Acknowledgment {
  readonly record: string;
  /** Identifies the boot of the guest that acknowledged the record. */
  readonly boot: string;
  /** ms since 1970. */
  readonly at: number;
}

export type ClientMessage =
  { readonly acknowledged: Acknowledgment } | { readonly stored: readonly string[] };

export interface Client {
  /** Oldest first. */
  readonly acknowledged: readonly Acknowledgment[];
  /** Stops writing, and asks the guest to read all records from its disk. */
  readBack(): void;
  /** The acknowledged records that the guest's disk lacks. Undefined until the guest has replied to `readBack`. */
  lost(): readonly string[] | undefined;
  close(): void;
}

export function startClient(namespace: string, address: string): Client {
  // The tag distinguishes these records from those of an earlier client in the same sectors.
  const program = [process.execPath, join(import.meta.dirname, 'client-main.ts'), address, randomUUID()];
  const child = spawn('ip', ['netns', 'exec', namespace, ...program], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  const acknowledged: Acknowledgment[] = [];
  let lost: readonly string[] | undefined;
  child.on('message', (message: ClientMessage) => {
    if ('acknowledged' in message) acknowledged.push(message.acknowledged);
    else lost = acknowledged.flatMap(({ record }, index) => (message.stored[index] === record ? [] : record));
  });
  return {
    acknowledged,
    readBack: () => void child.send('read'),
    lost: () => lost,
    close: () => child.kill(),
  };
}

/** The longest time between two acknowledgments, in ms. */
export function longestGap(acknowledged: readonly Acknowledgment[]): number {
  return Math.max(0, ...acknowledged.map(({ at }, index) => at - (acknowledged[index - 1]?.at ?? at)));
}

/** How often another boot of the guest took over. Two copies that reply in turns are counted at every turn. */
export function bootsDuring(acknowledged: readonly Acknowledgment[]): number {
  return acknowledged.filter(({ boot }, index) => boot !== (acknowledged[index - 1]?.boot ?? boot)).length;
}
