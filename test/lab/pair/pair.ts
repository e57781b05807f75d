/** The reference pair: two hosts that are wired as in examples/guest-per-drbd, with the guests of guest.ts on DRBD. */
import type { StatusDocument } from '#src/api/types/status.ts';
import { GUESTS } from './guest.ts';

export const HOSTS: readonly string[] = ['n1', 'n2'];

/** Namespace hosts and virtual hosts both provide this. */
export interface Pair {
  /** The prefix of the lab's network namespaces. */
  readonly prefix: string;
  /** The deadline of each wait, in ms. */
  readonly deadline: number;
  /** The interval between status requests, which are expensive on an emulated host. The default is 2 s. */
  readonly pollMs?: number;
  /** Runs a script on the host, even if its cables are pulled. Rejects if the script fails. */
  shell(host: string, script: string): Promise<string>;
  /** Undefined if the daemon does not respond. */
  status(host: string): Promise<StatusDocument | undefined>;
  /** Changes the carrier of one network card. lan0 leads to the switch, and lan1 to the peer. */
  setLink(host: string, network: 'lan0' | 'lan1', state: 'up' | 'down'): Promise<void>;
  powerOff(host: string): Promise<unknown>;
  /** Resolves when the host has booted. It may already be on. */
  powerOn(host: string): Promise<unknown>;
  /** The power commands that the host's BMC has received, oldest first. */
  orders(host: string): Promise<readonly { readonly order: string }[]>;
  /** The files that hold the copies of the guests' disks. */
  readonly replicas: (guest: string) => readonly string[];
  /** The end of each host's log, for failure messages. */
  logs(): Promise<string>;
  destroy(): Promise<void>;
}

export const peerOf = (host: string): string => HOSTS.find((other) => other !== host) ?? host;

/** The guests for which libvirt has a QEMU process on the host. The stand-in of a trial start is omitted. */
export async function guestsOn(pair: Pair, host: string): Promise<readonly string[]> {
  const files = await pair.shell(host, 'ls /run/libvirt/qemu');
  return (files.match(/^\S+(?=\.pid$)/gm) ?? []).filter((name) => name in GUESTS);
}
