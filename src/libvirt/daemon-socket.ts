/**
 * Asks the libvirt of this host without virsh: a call costs a millisecond of processor time, a virsh process seventy,
 * which counts when a host takes over thirty guests. Each call has its own connection, so a guest that hangs holds up
 * no other.
 */
import {
  type Clock,
  type CommandOutcome,
  type Commands,
  errorMessage,
  type Millis,
} from '#src/host/ports.ts';
import { QEMU_URI, XEN_URI } from './host-uri.ts';
import type { Reading } from './readings.ts';
import { REFUSAL } from './refusal.ts';
import { type Request, requestFor } from './requests.ts';
import { openRpc, type Rpc, RpcRefused } from './rpc.ts';
import { createXdrReader, text } from './xdr.ts';

export interface DaemonPorts {
  readonly clock: Pick<Clock, 'after'>;
  readonly commands: Pick<Commands, 'dial'>;
}

const EVERYTHING = '/run/libvirt/libvirt-sock';
/** By URI: the daemon for that hypervisor alone, and the one for everything. */
const SOCKETS: Readonly<Record<string, readonly string[]>> = {
  [QEMU_URI]: ['/run/libvirt/virtqemud-sock', EVERYTHING],
  [XEN_URI]: ['/run/libvirt/virtxend-sock', EVERYTHING],
};
const LOOKUP_BY_NAME = 23;
const SILENT = { stdout: '', stderr: '' } as const;

/** Outcome as virsh would end; `reading`: values that virsh would print; `refusal`: libvirt's number, which it doesn't tell. */
export type DaemonOutcome = CommandOutcome & { readonly reading?: Reading; readonly refusal?: number };

/**
 * Does what `Commands.run` of virsh would do with these arguments behind its URI, and `input` on its standard input.
 * Undefined when virsh has to be started instead: nothing was asked of the guest then. Never rejects.
 */
export async function askDaemon(
  { clock, commands }: DaemonPorts,
  uri: string,
  args: readonly string[],
  timeout: Millis,
  cancel?: AbortSignal,
  input?: string,
): Promise<DaemonOutcome | undefined> {
  const sockets = SOCKETS[uri] ?? [];
  const request = sockets.length > 0 ? requestFor(args, input) : undefined;
  if (request === undefined || cancel?.aborted === true) return undefined;
  let rpc: Rpc | undefined;
  let asked = false;
  let over = false;

  async function connect(): Promise<Rpc | undefined> {
    for (const path of sockets) {
      if (over) break;
      rpc = openRpc(commands.dial, clock, path);
      if (await rpc.greet(uri)) return rpc;
      rpc.close();
    }
    return undefined;
  }

  async function ask(it: Request): Promise<DaemonOutcome | undefined> {
    const { guest, inactiveOnly, procedure, content, answer } = it;
    const libvirt = await connect();
    if (libvirt === undefined) return undefined;
    try {
      const domain = guest === undefined ? new Uint8Array() : await libvirt.call(LOOKUP_BY_NAME, text(guest));
      // The reply ends with the domain id, -1 for a domain that is off.
      if (inactiveOnly && createXdrReader(domain.subarray(-4)).word() !== -1)
        return refused(ACTIVE, REFUSAL.invalid);
      asked = true;
      const told = answer(await libvirt.call(procedure, content(domain)));
      const done = { kind: 'exited', code: 0, stderr: '' } as const;
      return typeof told === 'string' ? { ...done, stdout: told } : { ...done, stdout: '', reading: told };
    } catch (error) {
      if (error instanceof RpcRefused) return refused(error.message, error.code);
      return asked ? refused(`Disconnected from ${uri} due to ${errorMessage(error)}`) : undefined;
    }
  }

  const cut = Promise.withResolvers<DaemonOutcome>();
  const late = clock.after(timeout, () => cut.resolve({ kind: 'timed-out', ...SILENT }));
  const cancelled = (): void => cut.resolve({ kind: 'cancelled', ...SILENT });
  cancel?.addEventListener('abort', cancelled);
  try {
    return await Promise.race([ask(request), cut.promise]);
  } finally {
    over = true;
    late();
    cancel?.removeEventListener('abort', cancelled);
    rpc?.close();
  }
}

const ACTIVE = 'Domain is already active';

function refused(words: string, refusal?: number): DaemonOutcome {
  const outcome = { kind: 'exited', code: 1, stdout: '', stderr: `error: ${words}\n` } as const;
  return refusal === undefined ? outcome : { ...outcome, refusal };
}
